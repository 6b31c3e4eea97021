package report

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

type stalenessRequest struct {
	Keyspace string        `json:"keyspace"`
	Table    string        `json:"table"`
	Window   time.Duration `json:"window"`
	// AllTablesOf asks about all tables of that catalog instead. Release 0.8 refuses such a request.
	AllTablesOf *schema.Version `json:"all_tables_of,omitempty"`
}

// Staleness asks all members at once about a table ("keyspace.table") and the samples of a window.
// The error may be a *schema.NotFoundError.
func (r *Reporter) Staleness(ctx context.Context, table string, window time.Duration) (*staleness.Cluster, error) {
	v := r.env.View()
	if v == nil {
		return nil, errNoMember
	}
	keyspace, name, _ := strings.Cut(table, ".")
	t := v.TableNamed(keyspace, name)
	if t == nil {
		return nil, &schema.NotFoundError{Table: table}
	}
	c := r.askStaleness(ctx, v, stalenessRequest{Keyspace: keyspace, Table: name, Window: window})
	c.Table = t
	return c, nil
}

func (r *Reporter) askStaleness(ctx context.Context, v *schema.View, request stalenessRequest) *staleness.Cluster {
	body, _ := json.Marshal(request) // strings and numbers
	began := time.Now()
	replies := ask[staleness.MemberReport](ctx, r, v, reportTimeout, CallStaleness, body)
	c := &staleness.Cluster{View: v, Window: request.Window, Elapsed: time.Since(began)}
	for _, reply := range replies {
		c.Members = append(c.Members, stalenessMember(reply.Get()))
	}
	return c
}

// stalenessMember counts a member as up if it has sent any response, even a refusal.
func stalenessMember(report staleness.MemberReport, err error) staleness.Member {
	if err == nil {
		return staleness.Member{Up: true, Report: &report}
	}
	return staleness.Member{Up: wire.RefusalKind(err) != "" || errors.Is(err, members.ErrUnreadable), Err: err.Error()}
}

// localStaleness serves CallStaleness. It reads no rows, and calls no peer.
func (r *Reporter) localStaleness(body []byte) (*staleness.MemberReport, error) {
	var request stalenessRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, wire.Refuse("refused", "the request cannot be read: %v", err)
	}
	if request.AllTablesOf != nil {
		return r.localConvergence(*request.AllTablesOf)
	}
	unknown := wire.Refuse("refused", "it does not know the table yet")
	v := r.env.View()
	t := v.TableNamed(request.Keyspace, request.Table)
	if t == nil {
		return nil, unknown
	}
	out := r.env.Samples.Report(v.Ring.PlacementName(t.Placement), request.Window)
	out.DamagedRanges = len(r.env.Disk.Quarantined())
	r.addHintAges(out)
	if r.env.AntiEntropy == nil {
		out.AntiEntropyOff = true
		return out, nil
	}
	for _, status := range r.env.AntiEntropy.Status().Tables {
		if status.Keyspace == request.Keyspace && status.Table == request.Table {
			out.OldestUnverified = status.OldestUnverified
			out.NeverVerified = status.Never
			return out, nil
		}
	}
	return nil, unknown
}

func (r *Reporter) addHintAges(out *staleness.MemberReport) {
	out.SinceCountedReplay = time.Since(r.env.Started)
	if r.env.Hints == nil {
		return
	}
	add := func(target ring.NodeID, q hinted.QueueStatus, counted bool) {
		if q.Hints == 0 {
			return
		}
		h := staleness.Hints{Target: target, Count: q.Hints, Counted: counted}
		var born hlc.Timestamp
		if counted {
			if oldest, ok := r.env.Hints.Oldest(target); ok {
				born = oldest
			}
		}
		h.Age = hintAge(r.env.Now(), q.Oldest, born)
		out.Hints = append(out.Hints, h)
	}
	for _, t := range r.env.Hints.Status() {
		add(t.Target, t.Plain, false)
		add(t.Target, t.Counted, true)
		switch {
		case t.Counted.Replaying:
			out.SinceCountedReplay = 0
		case !t.Counted.LastReplay.IsZero():
			out.SinceCountedReplay = min(out.SinceCountedReplay, time.Since(t.Counted.LastReplay))
		}
	}
}

// hintAge is the age of a queue's oldest hint, or 0 if that is unknown. A counted hint that goes to the end
// of its queue is kept anew, so only the time at which its write was born shows its age. born may be 0.
func hintAge(now, kept time.Time, born hlc.Timestamp) time.Duration {
	if kept.IsZero() {
		return 0
	}
	age := max(0, now.Sub(kept))
	if born > 0 {
		age = max(age, now.Sub(born.Time()))
	}
	return age
}
