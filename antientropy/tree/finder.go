package tree

import "bytes"

// seeker is the part of a storage.Cursor that a finder uses.
type seeker interface {
	Seek(key []byte) bool
	Key() []byte
}

// finder looks up the keys of a peer's rows, which ascend.
//
// A node that catches up lacks most of those keys, so a seek leaves the cursor beyond the next key too.
// Seeking that key would be a step back, which opens every run and logged generation again. But the
// earlier seek has the answer: if a seek of "b" ended at "x", then "c" is absent.
type finder struct {
	cursor seeker
	sought []byte // the key of the last seek; nil before the first
	atKey  bool   // that seek has ended at a key, and not at the end or with an error
}

// find reports whether the key is stored, and then leaves the cursor at it. False may mean an error of
// the cursor. The caller must not change the key afterwards. A key out of order only costs a seek.
func (f *finder) find(key []byte) bool {
	if !f.passed(key) {
		f.sought = key
		f.atKey = f.cursor.Seek(key)
	}
	return f.atKey && bytes.Equal(f.cursor.Key(), key)
}

// passed reports whether the last seek has gone over the key's place, or has ended there.
func (f *finder) passed(key []byte) bool {
	if f.sought == nil || bytes.Compare(key, f.sought) < 0 {
		return false
	}
	return !f.atKey || bytes.Compare(key, f.cursor.Key()) <= 0
}
