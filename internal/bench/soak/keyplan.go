package soak

import (
	"bytes"
	"fmt"
)

// A writer of keys goes round a generation of keys until each key has had all its versions, and then
// begins the next generation. Every third version is a delete. So a third of the keys end deleted,
// and stay so through tombstone GC and all later faults. These numbers are part of the ledger's format.
const (
	keyWriters          = 4
	keysPerGeneration   = 16
	versionsPerKey      = 24
	writesPerGeneration = keysPerGeneration * versionsPerKey
)

// keyProgress counts the writes of one writer. Those from Acknowledged up to Sent may have been applied.
type keyProgress struct {
	Acknowledged int64 `json:"acknowledged"`
	Sent         int64 `json:"sent"`
}

// keys counts the keys that the writer may have written.
func (p keyProgress) keys() int64 {
	return p.Sent/writesPerGeneration*keysPerGeneration + min(p.Sent%writesPerGeneration, keysPerGeneration)
}

type key struct{ writer, number int64 }

// keyOf is the key that a writer changes after so many earlier writes.
func keyOf(writer, writes int64) key {
	return key{writer, writes/writesPerGeneration*keysPerGeneration + writes%keysPerGeneration}
}

func (k key) String() string { return fmt.Sprintf("%d-%d", k.writer, k.number) }

// versionAfter is the key's version after so many writes of its writer; 0: it was never written.
func (k key) versionAfter(writes int64) int64 {
	first := k.number/keysPerGeneration*writesPerGeneration + k.number%keysPerGeneration
	return min(ceilDiv(max(writes-first, 0), keysPerGeneration), versionsPerKey)
}

// value is nil for a version in which the key does not exist.
func (k key) value(version int64) []byte {
	if version == 0 || (version+k.number)%3 == 0 {
		return nil
	}
	return fmt.Appendf(nil, "version %d of key %s", version, k)
}

// isAmong reports whether a read matches one of the key's versions, from and to included.
func (k key) isAmong(got []byte, from, to int64) bool {
	for version := from; version <= to; version++ {
		want := k.value(version)
		if (got == nil) == (want == nil) && bytes.Equal(got, want) {
			return true
		}
	}
	return false
}

// judge compares a read with the writer's progress. got is nil if the key was not found.
func (k key) judge(got []byte, p keyProgress) defect {
	switch acknowledged := k.versionAfter(p.Acknowledged); {
	case k.isAmong(got, acknowledged, k.versionAfter(p.Sent)):
		return intact
	case got == nil:
		return missing
	case !k.isAmong(got, 1, acknowledged):
		return altered
	case k.value(acknowledged) == nil:
		return resurrected
	}
	return stale
}
