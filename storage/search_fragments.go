package storage

// showFragments calls SearchRequest.OnFragment for the row at the cursor.
func (s *search) showFragments(key, merged []byte) error {
	if s.q.OnFragment == nil || !s.rows.Scattered() {
		return nil
	}
	err := s.rows.iter.EachFragment(func(fragment []byte) error {
		if s.words != nil && !s.words.MayOccurIn(fragment) {
			return nil
		}
		return s.q.OnFragment(key, fragment, merged)
	})
	return corruptedAt("storage: search", key, err)
}
