package tree

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// byteCursor has sorted keys of one byte, and counts its seeks.
type byteCursor struct {
	keys      []byte
	at, seeks int
}

func (c *byteCursor) Seek(key []byte) bool {
	c.seeks++
	c.at, _ = slices.BinarySearch(c.keys, key[0])
	return c.at < len(c.keys)
}

func (c *byteCursor) Key() []byte { return []byte{c.keys[c.at]} }

func TestFinderFindsKeysInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOf(rapid.ByteRange(0, 15))
		cursor := &byteCursor{keys: keys.Draw(t, "stored")}
		slices.Sort(cursor.keys)
		f := finder{cursor: cursor}
		for _, key := range keys.Draw(t, "wanted") {
			found := f.find([]byte{key})
			if found != slices.Contains(cursor.keys, key) {
				t.Fatalf("key %d: found is %v", key, found)
			}
			if found && cursor.Key()[0] != key {
				t.Fatalf("key %d: the cursor is at %d", key, cursor.Key())
			}
		}
	})
}

func TestFinderSeeksOnceForEachGap(t *testing.T) {
	cursor := &byteCursor{keys: []byte{50, 100}}
	f := finder{cursor: cursor}
	for key := range byte(200) {
		f.find([]byte{key})
	}
	if cursor.seeks != 3 {
		t.Errorf("%d seeks for 200 ascending keys around two stored keys, want 3", cursor.seeks)
	}
}
