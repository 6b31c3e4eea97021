package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// callStaleness asks a member for its staleness.MemberReport. It needs no feature level: release
// 0.2 refuses it.
const callStaleness = "staleness.report"

type stalenessRequest struct {
	Keyspace string        `json:"keyspace"`
	Table    string        `json:"table"`
	Window   time.Duration `json:"window"`
}

// Staleness asks all members at once about a table ("keyspace.table") and the samples of a window.
// The error may be a *schema.NotFoundError.
func (n *Node) Staleness(ctx context.Context, table string, window time.Duration) (*staleness.Cluster, error) {
	v := n.View()
	if v == nil {
		return nil, errors.New("this node has not joined a cluster yet")
	}
	keyspace, name, _ := strings.Cut(table, ".")
	t := v.TableNamed(keyspace, name)
	if t == nil {
		return nil, &schema.NotFoundError{Table: table}
	}
	request := stalenessRequest{Keyspace: keyspace, Table: name, Window: window}
	c := &staleness.Cluster{View: v, Table: t, Window: window, Members: make([]staleness.Member, v.Ring.Members())}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	began := time.Now()
	var calls sync.WaitGroup
	for i := range c.Members {
		calls.Go(func() {
			ask := func() { c.Members[i] = n.askStaleness(ctx, v.Ring.Member(uint16(i)).ID, request) }
			if err := n.panics.Run(panics.Admin, ask); err != nil {
				c.Members[i].Err = err.Error()
			}
		})
	}
	calls.Wait()
	c.Elapsed = time.Since(began)
	return c, nil
}

func (n *Node) askStaleness(ctx context.Context, id ring.NodeID, request stalenessRequest) staleness.Member {
	if id == n.Self() {
		report, err := n.stalenessReport(request)
		if err != nil {
			return staleness.Member{Up: true, Err: err.Error()}
		}
		return staleness.Member{Up: true, Report: report}
	}
	if !(liveness{n}).Reachable(id) {
		return staleness.Member{Err: "it is not reachable"}
	}
	body, _ := json.Marshal(request) // strings and a number
	body, err := n.transport.ControlTo(ctx, id, callStaleness, body)
	switch {
	case wire.RefusalKind(err) == "invalid": // how release 0.2 refuses an unknown request
		return staleness.Member{Up: true, Err: "its release does not measure staleness: upgrade it"}
	case err != nil && ctx.Err() != nil:
		return staleness.Member{Err: fmt.Sprintf("no response within %s", reportTimeout)}
	case err != nil:
		return staleness.Member{Up: wire.RefusalKind(err) != "", Err: err.Error()}
	}
	var report staleness.MemberReport
	if err := json.Unmarshal(body, &report); err != nil {
		return staleness.Member{Up: true, Err: fmt.Sprintf("its report cannot be read: %v", err)}
	}
	return staleness.Member{Up: true, Report: &report}
}

// answerStaleness serves callStaleness.
func (n *Node) answerStaleness(from wire.Hello, body []byte) ([]byte, error) {
	v := n.View()
	if v == nil {
		return nil, wire.Refuse("refused", "this node is not a member yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	var request stalenessRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, wire.Refuse("refused", "the request cannot be read: %v", err)
	}
	report, err := n.stalenessReport(request)
	if err != nil {
		return nil, wire.Refuse("refused", "%v", err)
	}
	return json.Marshal(report)
}

// stalenessReport reads no rows, and calls no peer.
func (n *Node) stalenessReport(request stalenessRequest) (*staleness.MemberReport, error) {
	unknown := errors.New("it does not know the table yet")
	v := n.View()
	t := v.TableNamed(request.Keyspace, request.Table)
	if t == nil {
		return nil, unknown
	}
	r := n.staleness.Report(v.Ring.PlacementName(t.Placement), request.Window)
	r.DamagedRanges = len(n.quarantined())
	n.addHintAges(r)
	if n.antientropy == nil {
		r.AntiEntropyOff = true
		return r, nil
	}
	for _, status := range n.antientropy.Status().Tables {
		if status.Keyspace == request.Keyspace && status.Table == request.Table {
			r.OldestUnverified = status.OldestUnverified
			r.NeverVerified = status.Never
			return r, nil
		}
	}
	return nil, unknown
}

func (n *Node) addHintAges(r *staleness.MemberReport) {
	r.SinceCountedReplay = time.Since(n.started)
	if n.hints == nil {
		return
	}
	add := func(target ring.NodeID, q hinted.QueueStatus, counted bool) {
		if q.Hints == 0 {
			return
		}
		h := staleness.Hints{Target: target, Count: q.Hints, Counted: counted}
		if !q.Oldest.IsZero() {
			h.Age = max(0, n.wall.Now().Sub(q.Oldest))
		}
		r.Hints = append(r.Hints, h)
	}
	for _, t := range n.hints.Status() {
		add(t.Target, t.Plain, false)
		add(t.Target, t.Counted, true)
		switch {
		case t.Counted.Replaying:
			r.SinceCountedReplay = 0
		case !t.Counted.LastReplay.IsZero():
			r.SinceCountedReplay = min(r.SinceCountedReplay, time.Since(t.Counted.LastReplay))
		}
	}
}
