package report

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/ring"
)

// Examine asks all members for their reports, at once. Members that are known to be unreachable
// are not waited for.
func (r *Reporter) Examine(ctx context.Context) (*doctor.Snapshot, error) {
	v := r.env.View()
	doc := r.env.Catalog.Document()
	if v == nil || doc == nil {
		return nil, errNoMember
	}
	s := &doctor.Snapshot{
		Now:  r.env.Now(),
		View: v, Self: r.env.Self,
		Cluster: doc.Name, Protected: doc.Protected(), Shortages: doc.Shortages(true), GCBlockers: r.gcBlockers(),
		RecoveryLoss: doc.RecoveryLoss, Moved: r.env.Catalog.Moved(),
		CountLabels: r.labels, Groups: r.env.Consumers.Groups(), Erasures: r.env.Erasures(),
	}
	if _, member := v.Ring.Index(s.Self); !member {
		return nil, errors.New("this node is no longer a member of the cluster")
	}
	if doc.Replacing != nil {
		s.Replacing = *doc.Replacing
	}
	if b := doc.LastBackup; b != nil {
		s.LastBackup = &doctor.Backup{ID: b.ID, Destination: b.Destination, Endpoint: b.Endpoint, Age: r.env.Now().Sub(b.Finished)}
	}

	// The change's progress comes from the members too. Asked in turn, a member that hangs would be waited for twice.
	var replies members.Replies[doctor.Member]
	var asking sync.WaitGroup
	asking.Go(func() { replies = members.Ask(ctx, r.poll(reportTimeout), members.Of(v.Ring), r.examineMember) })
	asking.Go(func() { s.Convergence = r.askConvergence(ctx, v) })
	s.Change = r.examineChange(ctx, v)
	asking.Wait()
	for i, reply := range replies {
		m, err := reply.Get()
		if err != nil {
			m.Err = err.Error()
		}
		m.Member = *v.Ring.Member(uint16(i))
		s.Members = append(s.Members, m)
	}
	s.Replication = doc.ReplicationChanges(func(id ring.NodeID) bool {
		return !slices.ContainsFunc(s.Members, func(m doctor.Member) bool { return m.ID == id && m.Err != "" })
	})
	return s, nil
}

func (r *Reporter) examineMember(ctx context.Context, id ring.NodeID) (doctor.Member, error) {
	if id == r.env.Self {
		return doctor.Member{Report: r.Local(), Timed: true}, nil
	}
	if !r.env.Roster.Reachable(id) {
		return r.explainUnreachable(id), nil
	}
	sent := r.env.Physical()
	began := time.Now()
	body, err := r.env.Call(ctx, id, CallDoctor, nil)
	roundTrip := time.Since(began)
	report, err := members.Decode[doctor.Report](body, err)
	// The member read its clock at some point of the round trip.
	offset := report.Clock.Machine.Sub(sent.Add(roundTrip / 2))
	return doctor.Member{Report: &report, Offset: offset, OffsetError: roundTrip / 2, Timed: true}, err
}

func (r *Reporter) explainUnreachable(id ring.NodeID) (m doctor.Member) {
	m.Err = "it is not connected"
	for _, p := range r.env.Transport.Status() {
		switch {
		case p.ID != id:
		case p.Err != nil:
			m.Err = p.Err.Error()
		case p.Connected:
			m.Err = "gossip has declared it dead"
		}
	}
	if s := r.env.Roster.Gossiped(id); !s.Alive && !s.Since.IsZero() {
		m.DownFor = time.Since(s.Since)
	}
	return m
}

// examineChange describes the topology change of a view, if it has one.
func (r *Reporter) examineChange(ctx context.Context, v *schema.View) *doctor.Change {
	c := v.Ring.Change()
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	change := &doctor.Change{}
	progress, err := r.env.Topology.Progress(ctx)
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

func (r *Reporter) gcBlockers() []doctor.GCBlocker {
	if r.env.AntiEntropy == nil {
		return nil
	}
	var all []doctor.GCBlocker
	for _, b := range r.env.AntiEntropy.Status().Purge.Blockers {
		age := r.env.Now().Sub(b.Since)
		if b.Since.Unix() <= 0 { // the member has never made progress
			age = time.Since(r.env.Started)
		}
		all = append(all, doctor.GCBlocker{Node: b.Node, Age: age, Reason: b.Why})
	}
	return all
}
