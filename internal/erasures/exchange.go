package erasures

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Call is the kind of the control calls.
const Call = "erasures"

// askTimeout bounds the wait for members that hang.
const askTimeout = 3 * time.Second

// request gives a member some records, or asks for a list.
type request struct {
	Records []Record `json:"records,omitempty"`
	// List asks for the records with this timestamp, or with 0 for all.
	List *hlc.Timestamp `json:"list,omitempty"`
}

// response has the member's own version of those records.
type response struct {
	Records []Record `json:"records"`
	Stored  bool     `json:"stored"` // they are on its disk
}

// Respond responds to a member.
func (f *Finisher) Respond(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("erasures: the request cannot be read: %w", err)
	}
	if q.List != nil {
		records, _ := f.journal.list(func(r *Record) bool { return r.At == *q.List || (*q.List == 0 && r.At != noteAt) })
		return json.Marshal(response{Records: records})
	}
	merged := f.mergeDoubting(q.Records)
	return json.Marshal(response{Records: merged, Stored: f.journal.sync(ctx) == nil})
}

func (f *Finisher) ask(ctx context.Context, q request) (members.Replies[response], error) {
	v := f.env.View()
	if v == nil {
		return nil, coordinator.ErrNoCatalog
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, fmt.Errorf("erasures: %w", err)
	}
	poll := members.Poll{Timeout: askTimeout, Panics: f.env.Panics}
	return members.Ask(ctx, poll, members.Of(v.Ring), func(ctx context.Context, id ring.NodeID) (response, error) {
		switch {
		case id != f.env.Self:
			return members.Decode[response](f.env.Call(ctx, id, Call, body))
		case q.List != nil:
			return members.Decode[response](f.Respond(ctx, body))
		}
		// No deadline ends a write to this node's disk, which may hang. So the next Step stores the records.
		return response{Records: f.mergeDoubting(q.Records)}, nil
	}), nil
}

// attendance is who has responded to an exchange.
type attendance struct {
	present, silent []ring.NodeID // in the order of the ring
	stored          bool          // another member has the records on disk
}

// exchange gives some records to all members, and learns what these know of them.
func (f *Finisher) exchange(ctx context.Context, records ...Record) (a attendance, err error) {
	replies, err := f.ask(ctx, request{Records: records})
	for _, r := range replies {
		reply, err := r.Get()
		if err != nil {
			a.silent = append(a.silent, r.Member)
			continue
		}
		a.present = append(a.present, r.Member)
		a.stored = a.stored || reply.Stored
		f.journal.merge(reply.Records...)
	}
	return a, err
}

// ErrNotStored says that an erasure was not recorded.
var ErrNotStored = errors.New(`no member could store the erasure: see "dunlin doctor"`)

// storeAll puts records on the disk of each other member that responds, or else on this node's.
func (f *Finisher) storeAll(ctx context.Context, records ...Record) error {
	a, err := f.exchange(ctx, records...)
	if err == nil && !a.stored && f.journal.sync(ctx) != nil {
		return ErrNotStored
	}
	return err
}

// store is storeAll for one record, and returns what is now known of it. Silent members get a running one later.
func (f *Finisher) store(ctx context.Context, r Record) (Record, error) {
	err := f.storeAll(ctx, r)
	if merged, known := f.journal.get(r.Subject); known {
		r = merged
	}
	return r, err
}

// List returns the erasures that the responding members know, oldest first: those with a timestamp, or with 0 all.
func (f *Finisher) List(ctx context.Context, at hlc.Timestamp) ([]Record, error) {
	replies, err := f.ask(ctx, request{List: &at})
	all := map[key]Record{}
	for _, reply := range replies {
		theirs, _ := reply.Get() // a silent member adds none
		for _, r := range theirs.Records {
			if known, ok := all[r.key()]; ok {
				r = merge(known, r)
			}
			all[r.key()] = r
		}
	}
	return slices.SortedFunc(maps.Values(all), oldestFirst), err
}

// Find returns the record of a subject, if any member that responds has one.
func (f *Finisher) Find(ctx context.Context, s Subject) (r Record, known bool, err error) {
	records, err := f.List(ctx, s.At)
	if i := slices.IndexFunc(records, func(r Record) bool { return r.key() == s.key() }); i >= 0 {
		return records[i], true, err
	}
	return r, false, err
}
