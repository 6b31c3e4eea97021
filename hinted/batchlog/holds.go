package batchlog

import "github.com/dunlindb/dunlin/internal/process/hlc"

// HoldsUntil reports whether a batch is held that was born at or below a timestamp. Unlike Promise, it
// does not refuse such batches afterwards.
func (l *Log) HoldsUntil(born hlc.Timestamp) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := range l.held {
		if n.born <= born {
			return true
		}
	}
	return false
}
