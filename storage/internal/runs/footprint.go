package runs

// Footprint divides the keys of a logical span by whether their bytes will stay on the disk. Transient
// keys are those of generations, whose rows a seal compresses, and those that a running merge has copied.
func (s *Store) Footprint(span Span) (lasting, transient []PhysicalSpan) {
	span = span.clamp()
	lasting = []PhysicalSpan{span.ordinary()}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, src := range s.list() {
		switch j := src.job; {
		case src.kind != run:
			transient = append(transient, src.span(span))
		case j == nil || src == j.output || j.reached == nil:
			lasting = append(lasting, src.stored(span)...)
		default:
			transient = append(transient, src.stored(span.intersect(Span{Upper: j.reached}))...)
			lasting = append(lasting, src.stored(span.intersect(Span{Lower: j.reached, Upper: span.Upper}))...)
		}
	}
	return lasting, transient
}

// stored returns where a run has the packs of a logical span, and their synopses.
func (s *source) stored(logical Span) []PhysicalSpan {
	packs := s.span(logical)
	if packs.empty() {
		return nil
	}
	return []PhysicalSpan{packs, s.synopses(logical)}
}
