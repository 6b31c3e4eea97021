package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
)

// EventErasure is the plan for erasing the matches of a query.
type EventErasure struct {
	EventSelection
	Began   int64 // a timestamp from before the search
	Matches []StoredMatch
	// Unsearched says where nodes may have further matches, such as in hints. Only EventsErased covers those:
	// without it, the erasure ends as ErasureIncomplete.
	Unsearched []Waiting
	// Warnings name what the query probably does not mean. Without matches, they are the likely causes.
	Warnings []ErasureWarning
}

// ErrTooManyMatches is the error of PlanEventErasure for a query that exceeds its limit.
var ErrTooManyMatches = errors.New("client: the query matches more events than the limit")

// A delete ends at either limit. JSON may need six bytes for each byte of a name.
const (
	deleteMatchesMax = 500
	deleteNameBytes  = 64 << 10
)

// erasureRequest is the body of a search, a finish or a check.
type erasureRequest struct {
	EventSelection
	Began  int64  `json:"began"`
	Cursor string `json:"cursor,omitempty"`
	At     int64  `json:"at,omitempty"`

	Unsearched bool `json:"unsearched,omitempty"`
}

// PlanEventErasure finds up to limit matches in the stores of all members, also in the copies that are
// kept for undo. It changes nothing, and fails unless all members respond. The node refuses a query
// with a mistake that widens it: see ReasonWideErasure.
func (c *Client) PlanEventErasure(ctx context.Context, s EventSelection, limit int) (EventErasure, error) {
	began, err := c.beginErasure(ctx, map[string]string{})
	if err != nil {
		return EventErasure{}, err
	}
	e := EventErasure{EventSelection: s, Began: began.At}
	type matchPage struct {
		Matches    []StoredMatch    `json:"matches"`
		Unsearched []Waiting        `json:"unsearched"`
		Next       string           `json:"next"`
		Warnings   []ErasureWarning `json:"warnings"`
	}
	found := matchSet{}
	for body := (erasureRequest{EventSelection: s, Began: e.Began}); ; {
		page, err := parsed[matchPage](c.postErasure(ctx, "search", s.Tenant, body))
		if err != nil {
			return EventErasure{}, err
		}
		found.add(page.Matches)
		if len(found) > limit {
			return EventErasure{}, ErrTooManyMatches
		}
		e.Unsearched = append(e.Unsearched, page.Unsearched...)
		if page.Next == "" {
			e.Matches = found.sorted()
			e.Warnings = page.Warnings
			return e, nil
		}
		body.Cursor = page.Next
	}
}

// matchSet keeps the newest matching version of each event, since each replica reports its own.
type matchSet map[matchKey]StoredMatch

type matchKey struct {
	table      uint32
	stream, id string
}

func (s matchSet) add(matches []StoredMatch) {
	for _, m := range matches {
		key := matchKey{m.Table, m.Stream, m.ID}
		known, ok := s[key]
		if !ok || m.Timestamp > known.Timestamp {
			m.Line = cmp.Or(m.Line, known.Line)
			s[key] = m
		} else if m.Timestamp == known.Timestamp && known.Error == "" { // a member of another release may know other errors
			known.Error = m.Error
			s[key] = known
		}
	}
}

func (s matchSet) sorted() []StoredMatch {
	return slices.SortedFunc(maps.Values(s), func(a, b StoredMatch) int {
		return cmp.Or(cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Table, b.Table))
	})
}

// EraseEvents deletes the matches of a plan, and returns when that was, for EventsErased. It also deletes
// their dead letters and refused records, which needs another search. The cluster then removes the bytes by
// itself, as after EraseStream. After an error some matches may be deleted; the call can be repeated.
func (c *Client) EraseEvents(ctx context.Context, e EventErasure) (at int64, err error) {
	type deletion struct {
		At int64 `json:"at"`
	}
	at = e.Began
	for left := e.Matches; len(left) > 0; {
		batch := nextDelete(left)
		done, err := parsed[deletion](c.postErasure(ctx, "delete", e.Tenant, map[string]any{"matches": batch}))
		if err != nil {
			return 0, err
		}
		if done.At == 0 {
			return 0, errForeignSuccess
		}
		at = max(at, done.At)
		left = left[len(batch):]
	}
	return at, c.finishErasure(ctx, e.Tenant, erasureRequest{EventSelection: e.EventSelection, Began: e.Began, At: at, Unsearched: len(e.Unsearched) > 0})
}

// nextDelete returns the first matches, without their lines.
func nextDelete(matches []StoredMatch) (batch []StoredMatch) {
	size := 0
	for _, m := range matches {
		m.Line = ""
		batch = append(batch, m)
		size += len(m.Stream)
		if len(batch) == deleteMatchesMax || size >= deleteNameBytes {
			break
		}
	}
	return batch
}

// EventsErased is Erased for all matches that were written up to EventErasure.Began, whether or not the
// plan has listed them, and for their overwritten and deleted versions.
func (c *Client) EventsErased(ctx context.Context, e EventErasure, at int64) ([]Waiting, error) {
	type erasure struct {
		Erased  bool      `json:"erased"`
		Waiting []Waiting `json:"waiting"`
	}
	state, err := parsed[erasure](c.postErasure(ctx, "check", e.Tenant, erasureRequest{EventSelection: e.EventSelection, Began: e.Began, At: at}))
	if err == nil && !state.Erased && len(state.Waiting) == 0 {
		return nil, errForeignSuccess
	}
	return state.Waiting, err
}

func (c *Client) postErasure(ctx context.Context, step, tenant string, body any) (*answer, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	header := map[string]string{"Content-Type": "application/json"}
	if tenant != "" {
		header["X-Scope-OrgID"] = tenant
	}
	return c.do(ctx, &request{method: http.MethodPost, path: "/v1/erasure/" + step, header: header, body: text})
}
