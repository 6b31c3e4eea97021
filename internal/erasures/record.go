package erasures

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// Subject identifies an erasure: that of a stream, of a prefix, or else of a query.
type Subject struct {
	Stream string `json:"stream,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	// At is the erasure's timestamp. It promises nothing about later writes.
	At hlc.Timestamp `json:"at"`

	// The fields below belong to an erasure by a query.
	User   string    `json:"user,omitempty"`
	Tenant string    `json:"tenant,omitempty"`
	From   time.Time `json:"from,omitzero"`
	To     time.Time `json:"to,omitzero"`
}

// ByQuery reports whether the subject is the matches of a query.
func (s Subject) ByQuery() bool { return s.Stream == "" && s.Prefix == "" }

type key [sha256.Size]byte

func (s Subject) key() key {
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %d %q %q %d %d", s.Stream, s.Prefix, s.At, s.User, s.Tenant, s.From.UnixMicro(), s.To.UnixMicro()))
}

// ID names the subject in a few characters.
func (s Subject) ID() string {
	k := s.key()
	return hex.EncodeToString(k[:8])
}

// Record is all that members know of an erasure.
type Record struct {
	Subject
	// Submitted is a time at which the deletes had been acknowledged.
	Submitted hlc.Timestamp `json:"submitted"`
	// Deleted is not before At, or before the last delete of a match or a copy. Tombstone GC must pass it.
	Deleted hlc.Timestamp `json:"deleted"`
	// Unsearched says that the query's search could not see some place, such as a hint, or that
	// the deletes may have been lost since: see lost.go.
	Unsearched bool `json:"unsearched,omitempty"`
	// Checked says that all members have run the query again, which makes up for that.
	Checked bool `json:"checked,omitempty"`
	// Restored says that a restore may have brought events back. No later check makes up for that.
	Restored bool `json:"restored,omitempty"`
	// Ended is when all members had wiped their files; 0: not yet.
	Ended hlc.Timestamp `json:"ended,omitempty"`

	// Waiting is what the erasure has waited for at the time Reported. Neither is stored.
	Waiting  []survey.Waiting `json:"waiting,omitempty"`
	Reported hlc.Timestamp    `json:"reported,omitempty"`
}

// State is how far an erasure is.
type State string

// The states.
const (
	// Running says that the events are deleted, and that files or copies may still have them.
	Running State = "running"
	// Erased says that no member's files have the events or a copy.
	Erased State = "erased"
	// Incomplete says that some events may have been missed, or restored. The erasure has to be repeated.
	Incomplete State = "incomplete"
)

// State never is Erased before that is proven.
func (r *Record) State() State {
	switch {
	case r.Ended == 0:
		return Running
	case r.Restored, r.Unsearched && !r.Checked:
		return Incomplete
	}
	return Erased
}

// merge combines two records of one subject. Their order does not matter.
func merge(a, b Record) Record {
	if b.Reported > a.Reported {
		a.Waiting, a.Reported = b.Waiting, b.Reported
	}
	a.Submitted = max(a.Submitted, b.Submitted)
	a.Deleted = max(a.Deleted, b.Deleted)
	a.Unsearched = a.Unsearched || b.Unsearched
	a.Checked = a.Checked || b.Checked
	a.Restored = a.Restored || b.Restored
	a.Ended = max(a.Ended, b.Ended)
	if a.Ended != 0 {
		a.Waiting, a.Reported = nil, 0
	}
	return a
}

// stored returns the JSON of the fields that outlast a restart.
func (r *Record) stored() []byte {
	lasting := *r
	lasting.Waiting, lasting.Reported = nil, 0
	text, _ := json.Marshal(lasting) // its times are those of events, and so can be written
	return text
}

func oldestFirst(a, b Record) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Prefix, b.Prefix), cmp.Compare(a.User, b.User))
}
