package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/rebalance"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// reportTimeout limits the wait for a member that is connected, but hangs.
const reportTimeout = 3 * time.Second

// Examine asks all members for their reports, at once. Members that are known to be unreachable
// are not waited for.
func (n *Node) Examine(ctx context.Context) (*doctor.Snapshot, error) {
	v := n.View()
	doc := n.catalog.Document()
	if v == nil || doc == nil {
		return nil, errors.New("this node has not joined a cluster yet")
	}
	s := &doctor.Snapshot{
		View: v, Self: n.Self(), Members: make([]doctor.Member, v.Ring.Members()),
		Cluster: doc.Name, Protected: doc.Protected(), Shortages: doc.Shortages(true), GCBlockers: n.gcBlockers(),
	}
	if _, member := v.Ring.Index(s.Self); !member {
		return nil, errors.New("this node is no longer a member of the cluster")
	}
	if doc.Replacing != nil {
		s.Replacing = *doc.Replacing
	}
	if b := doc.LastBackup; b != nil {
		s.LastBackup = &doctor.Backup{ID: b.ID, Destination: b.Destination, Endpoint: b.Endpoint, Age: n.wall.Now().Sub(b.Finished)}
	}

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for i := range s.Members {
		m := &s.Members[i]
		m.Member = *v.Ring.Member(uint16(i))
		calls.Go(func() {
			if err := n.panics.Run(panics.Admin, func() { n.examineMember(ctx, v, m) }); err != nil {
				m.Err = err.Error()
			}
		})
	}
	s.Change = n.examineChange(ctx, v)
	calls.Wait()
	return s, nil
}

func (n *Node) examineMember(ctx context.Context, v *schema.View, m *doctor.Member) {
	if m.ID == n.Self() {
		m.Report = n.report(v)
		m.Timed = true
		return
	}
	if !(liveness{n}).Reachable(m.ID) {
		n.explainUnreachable(m)
		return
	}
	sent := n.env.Physical()
	began := time.Now()
	body, err := n.transport.ControlTo(ctx, m.ID, callReport, nil)
	roundTrip := time.Since(began)
	switch {
	case wire.RefusalKind(err) == "invalid": // how release 0.2 refuses an unknown request
		m.OffsetError = roundTrip
		n.examineOldMember(ctx, m)
		return
	case ctx.Err() != nil && err != nil:
		m.Err = fmt.Sprintf("no response within %s", reportTimeout)
		return
	case err != nil:
		m.Err = err.Error()
		return
	}
	var report doctor.Report
	if err := json.Unmarshal(body, &report); err != nil {
		m.Err = fmt.Sprintf("its report cannot be read: %v", err)
		return
	}
	m.Report = &report
	// The member read its clock at some point of the round trip.
	m.Offset = report.Clock.Machine.Sub(sent.Add(roundTrip / 2))
	m.OffsetError = roundTrip / 2
	m.Timed = true
}

// examineOldMember collects what release 0.2 tells its peers: its clock, and the size of its data.
func (n *Node) examineOldMember(ctx context.Context, m *doctor.Member) {
	for _, p := range n.transport.Status() {
		if p.ID == m.ID && p.Timed {
			// The transport measures against the time that this node trusts, not its system time.
			m.Offset = p.Offset + n.wall.Now().Sub(n.env.Physical())
			m.Timed = true
		}
	}
	var state rebalance.State
	body, err := n.transport.ControlTo(ctx, m.ID, rebalance.Call, nil)
	if err == nil && json.Unmarshal(body, &state) == nil {
		m.Stored = state.Stored
	}
}

func (n *Node) explainUnreachable(m *doctor.Member) {
	m.Err = "it is not connected"
	for _, p := range n.transport.Status() {
		switch {
		case p.ID != m.ID:
		case p.Err != nil:
			m.Err = p.Err.Error()
		case p.Connected:
			m.Err = "gossip has declared it dead"
		}
	}
	if g := n.gossip(); g != nil {
		if s := g.Status(m.ID); !s.Alive && !s.Since.IsZero() {
			m.DownFor = time.Since(s.Since)
		}
	}
}

// examineChange describes the topology change of a view, if it has one.
func (n *Node) examineChange(ctx context.Context, v *schema.View) *doctor.Change {
	c := v.Ring.Change()
	if c == nil {
		return nil
	}
	change := &doctor.Change{}
	progress, err := n.Progress(ctx)
	if err != nil || progress == nil { // the change counts even if its progress is unknown
		change.ID = c.ID
		change.Kind = c.Kind
		change.Phase = string(c.Phase)
		return change
	}
	change.ChangeProgress = *progress
	if !progress.Since.IsZero() {
		change.PhaseAge = time.Since(progress.Since)
	}
	return change
}

func (n *Node) gcBlockers() []doctor.GCBlocker {
	if n.antientropy == nil {
		return nil
	}
	var all []doctor.GCBlocker
	for _, b := range n.antientropy.Status().Purge.Blockers {
		age := n.wall.Now().Sub(b.Since)
		if b.Since.Unix() <= 0 { // the member has never made progress
			age = time.Since(n.started)
		}
		all = append(all, doctor.GCBlocker{Node: b.Node, Age: age, Reason: b.Why})
	}
	return all
}
