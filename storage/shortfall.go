package storage

// DiskShortfall is how many bytes have to be freed for writes to resume at once. It is 0 unless
// the disk is full.
func (e *Engine) DiskShortfall() uint64 {
	if !e.gate.enter() {
		return 0
	}
	defer e.gate.leave()
	s := e.disk.look()
	if s == nil || !s.full {
		return 0
	}
	return max(1, s.reserve+s.reserve/4-s.free) // see diskSettle
}
