package antientropy

import (
	"bytes"
	"sort"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// keys is a list of this node's keys of a part, up to and with through, or to the part's end
// if that is nil.
type keys struct {
	through []byte
	keys    []message.KeyDigest
	names   []byte // the keys themselves, one after another
	ends    []int  // of each, in names
	bytes   int    // of their rows
}

func (k *keys) add(key, fragment []byte, sum record.Digest) {
	k.bytes += len(key) + len(fragment)
	k.keys = append(k.keys, message.DigestOf(key, sum))
	k.names = append(k.names, key...)
	k.ends = append(k.ends, len(k.names))
}

// name is the key at a place.
func (k *keys) name(i int) []byte {
	from := 0
	if i > 0 {
		from = k.ends[i-1]
	}
	return k.names[from:k.ends[i]]
}

// until is the place after the last key up to and with one; nil: after all.
func (k *keys) until(through []byte) int {
	if through == nil {
		return len(k.keys)
	}
	return sort.Search(len(k.keys), func(i int) bool { return bytes.Compare(k.name(i), through) > 0 })
}

// named are the names of some keys, which are in the order of the list.
func (k *keys) named(some []message.KeyDigest) (names [][]byte) {
	for i := range k.keys {
		if len(names) < len(some) && k.keys[i] == some[len(names)] {
			names = append(names, k.name(i))
		}
	}
	return names
}

// runs are keys that were cut into some for a question, as far as the peer has come.
type runs struct {
	keys []message.KeyDigest
	ends []int // of each run
}

// end is where the first runs end.
func (r *runs) end(count int) int {
	if count = min(count, len(r.ends)); count == 0 {
		return 0
	}
	return min(r.ends[count-1], len(r.keys))
}

// differing finds the keys that differ in each stretch. The peer's totals do not tell them of
// some, from the first up to the last; -1: there are none.
func (r *runs) differing(stretches []message.Stretch) (found []differing, first, last int) {
	first, last = -1, -1
	for i := range stretches {
		s := &stretches[i]
		wanted, offered, known := s.Differing(r.keys[r.end(s.From):r.end(s.To)])
		if found = append(found, differing{wanted, offered}); known {
			continue
		}
		if last = i; first < 0 {
			first = i
		}
	}
	return found, first, last
}
