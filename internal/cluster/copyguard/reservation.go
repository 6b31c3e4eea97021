package copyguard

import (
	"bytes"
	"time"

	"github.com/google/uuid"
)

// candidate is a process that asks to be admitted as a member.
type candidate struct {
	start   uuid.UUID
	address string
	// home: the catalog has the member at this address.
	home bool
}

// precedes orders two processes of one member that start at once. Everybody finds the same order.
func (c candidate) precedes(other candidate) bool {
	if c.home != other.home {
		return c.home
	}
	return bytes.Compare(c.start[:], other.start[:]) < 0
}

// reserveFor covers the time from a witness's response to the candidate's first hello.
const reserveFor = inquiryTimeout + 2*time.Second

// reservation lets a witness accept one candidate at a time. Without it two equal copies that
// start together would both be accepted, and some peers would follow each.
type reservation struct {
	holder candidate
	// from is when the reservation of the holder before ends: that one may have been accepted
	// by all, and be about to connect.
	from  time.Time
	until time.Time
}

// claim reports whether a candidate holds the reservation now.
func (r *reservation) claim(c candidate, now time.Time) bool {
	switch {
	case c.start == r.holder.start:
	case now.After(r.until) || c.address == r.holder.address: // the holder has ended
		*r = reservation{holder: c}
	case c.precedes(r.holder):
		*r = reservation{holder: c, from: r.until}
	default:
		return false
	}
	r.until = now.Add(reserveFor)
	return !now.Before(r.from)
}
