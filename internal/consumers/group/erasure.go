package group

import (
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/ring/token"
)

// A worker may have read an event before its erasure. That worker could still write the event's dead letter,
// and its stall may quote the event. A new token makes the worker drop what it has read, and read again.

// Erasure is some deleted events, as groups see them.
type Erasure struct {
	// Stream is the only stream. If it is empty, the events are in streams with Prefix, which may be empty too.
	Stream, Prefix string
	// Deleted is a time at which no read has returned the events any more.
	Deleted time.Time
	// Patient waits for a part that may pass the events by itself, so that its batch is not repeated.
	Patient bool
}

// erasureGrace is how long a patient erasure waits for a part that works.
const erasureGrace = time.Minute

// Release is what State.Release has found.
type Release struct {
	// Waits says that a part may still have the events.
	Waits bool
	// Changed says that the state must be stored.
	Changed bool
}

// Release takes the deleted events from the group's workers. It can be repeated.
func (s *State) Release(e Erasure, at Stamp) (r Release) {
	for i := range s.Parts {
		p := &s.Parts[i]
		if !e.reaches(s.Config.Prefix, cursor.Part{Number: i + 1, Of: len(s.Parts)}) || !p.mayHold(e.Deleted) {
			continue
		}
		if e.Patient && s.alive(p.Owner, at.Now) && p.mayPass(e.Deleted, at.Now) {
			r.Waits = true
			continue
		}
		p.regrant(at.Token)
		p.Stall = nil
		r.Changed = true
	}
	return r
}

// MayQuote reports whether the error of a stall may quote the deleted events.
func (s *State) MayQuote(e Erasure) bool {
	for i := range s.Parts {
		p := &s.Parts[i]
		if p.Stall != nil && p.Stall.Error != "" && e.reaches(s.Config.Prefix, cursor.Part{Number: i + 1, Of: len(s.Parts)}) && p.mayHold(e.Deleted) {
			return true
		}
	}
	return false
}

func (e Erasure) reaches(prefix string, part cursor.Part) bool {
	if e.Stream == "" {
		return strings.HasPrefix(e.Prefix, prefix) || strings.HasPrefix(prefix, e.Prefix)
	}
	ranges := part.Ranges()
	return strings.HasPrefix(e.Stream, prefix) && ranges.Has(token.Of([]byte(e.Stream)).Range())
}

// mayHold reports whether the part's worker or stall may have something that was read up to a time.
func (p *Part) mayHold(deleted time.Time) bool {
	oldGrant := p.Token <= deleted.UnixMicro()
	if p.complete().After(deleted) {
		return false
	}
	if p.Stall != nil { // a stall outlives its worker
		return oldGrant || !p.Stall.Since.After(deleted)
	}
	return oldGrant && p.Owner != ""
}

// mayPass reports whether the part is worth waiting for. A batch that was running at the deletion may always
// finish. Otherwise frequent erasures would keep a slow handler from ever committing.
func (p *Part) mayPass(deleted, now time.Time) bool {
	if p.Stall != nil && p.Stall.Reason != groupsync.StallRunning {
		return false
	}
	return now.Sub(deleted) < erasureGrace || (p.Stall != nil && !p.Stall.Since.After(deleted))
}
