package quorum

// Equals follows which replicas are equal to what a read has merged, while a read
// repair brings it to those that lack some. Its caller guards it.
type Equals struct {
	sets    Sets
	equal   Replicas // have all that was merged, from the page's beginning
	lacking Replicas // have not acknowledged everything
	whole   Replicas // will be equal when they have
	open    []int    // by replica: groups without a verdict; negative: one failed
}

// NewEquals awaits a quorum of equal ones among so many replicas.
func NewEquals(sets Sets, replicas int) Equals {
	return Equals{sets: sets, open: make([]int, replicas)}
}

// Has says that a replica lacks nothing.
func (e *Equals) Has(i int) { e.equal.Add(i) }

// Lacks says that a replica lacks so many groups, and whether it will be equal when
// it has acknowledged them: its response may have covered less than the page.
func (e *Equals) Lacks(i, groups int, whole bool) {
	e.lacking.Add(i)
	e.open[i] = groups
	if whole {
		e.whole.Add(i)
	}
}

// Hear notes a replica's verdict on one of its groups.
func (e *Equals) Hear(i int, ok bool) {
	switch {
	case !ok:
		e.open[i] = -1
	case e.open[i] > 0:
		e.open[i]--
		if e.open[i] == 0 {
			e.lacking.Remove(i)
			e.equal |= e.whole & (1 << i)
		}
	}
}

// Enough reports whether a later read at the same level sees what this one
// returns: a quorum has all of it, or each that was merged has.
func (e *Equals) Enough() bool {
	return e.sets.Reached(e.equal) || e.lacking == 0
}

// Decided reports whether further verdicts change nothing: there are enough, or none
// is awaited.
func (e *Equals) Decided() bool {
	if e.Enough() {
		return true
	}
	for _, n := range e.open {
		if n > 0 {
			return false
		}
	}
	return true
}

// Err is that too few replicas are equal by now.
func (e *Equals) Err() error { return e.sets.Timeout(e.equal, false) }
