package pattern

// MatchesAllNames reports whether a whole pattern is known to match every text that is not empty.
func (p *Pattern) MatchesAllNames() bool { return p.anyTail && len(p.prefix) == 0 }
