package late

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// unreadMax is how many intervals are remembered. Forgetting one only causes needless notes.
const unreadMax = 8

// interval is the ingest times after one time, and up to another.
type interval struct{ after, to hlc.Timestamp }

func (i interval) overlaps(o interval) bool { return max(i.after, o.after) < min(i.to, o.to) }

// Past is the ingest times that a replica has answered for, or may have. It is immutable.
//
// These are not all that it has closed. While a replica is away, tails read the others, and on its
// return they ask it only for later times. The events that it gets for its absence need no notes.
type Past struct {
	closed hlc.Timestamp
	unread []interval // below closed
}

// UpTo is the past of a replica that may have answered for all times up to one.
func UpTo(closed hlc.Timestamp) Past { return Past{closed: closed} }

// Read returns the past once the replica has answered for the times after one, and up to another.
func (p Past) Read(after, to hlc.Timestamp) Past {
	next := Past{closed: max(p.closed, to)}
	for _, gap := range append(slices.Clip(p.unread), interval{p.closed, next.closed}) {
		rests := []interval{gap}
		if gap.overlaps(interval{after, to}) {
			rests = []interval{{gap.after, after}, {to, gap.to}}
		}
		next.unread = append(next.unread, slices.DeleteFunc(rests, func(i interval) bool { return i.to <= i.after })...)
	}
	for len(next.unread) > unreadMax {
		shortest := slices.MinFunc(next.unread, func(a, b interval) int { return cmp.Compare(a.to-a.after, b.to-b.after) })
		at := slices.Index(next.unread, shortest)
		next.unread = slices.Delete(next.unread, at, at+1)
	}
	return next
}

// Closed is up to when appends come too late.
func (p Past) Closed() hlc.Timestamp { return p.closed }

// Covers reports whether Read would change nothing.
func (p Past) Covers(after, to hlc.Timestamp) bool {
	return to <= p.closed && !slices.ContainsFunc(p.unread, interval{after, to}.overlaps)
}

// Has reports whether the replica may have answered for an ingest time.
func (p Past) Has(t hlc.Timestamp) bool { return p.Covers(t-1, t) }
