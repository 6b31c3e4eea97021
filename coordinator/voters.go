package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// voters are the acceptors of a partition by one catalog view. Every step counts them as a quorum
// write does: while the range moves, among its current replicas and among its next ones.
type voters struct {
	view      *schema.View
	table     *schema.TableView
	partition []byte
	token     token.Token
	version   uint64 // as in wire.Group

	place quorum.Place
	level quorum.Level // Quorum or LocalQuorum
	sets  quorum.Sets  // by the places of writers
	scope cas.Scope
}

// votersOf finds those of an update by the present view. The error may be that too few can be reached.
func (c *Coordinator) votersOf(u *update) (*voters, error) {
	view := c.env.View()
	switch {
	case view == nil:
		return nil, ErrNoCatalog
	case c.env.Vote == nil:
		return nil, errors.New("coordinator: conditional writes and serial reads need Env.Vote")
	}
	v := &voters{view: view, table: view.Current(u.read.Table), partition: u.read.Partition, token: token.Of(u.read.Partition)}
	if v.table == nil {
		return nil, &quorum.UnknownTableError{Table: u.read.Table.ID}
	}
	v.version = view.ChangedAt(v.table, v.token.Range())
	v.place = quorum.Place{Ring: view.Ring, Placement: v.table.Placement, Range: v.token.Range(), Self: c.env.Self}
	var err error
	if v.sets, err = quorum.Quorum.Writes(nil, &v.place); err != nil {
		return nil, err
	}
	if u.local {
		if err := v.narrow(c.datacenter(view)); err != nil {
			return nil, err
		}
	}
	if err := v.sets.Unavailable(v.among(c.reachable)); err != nil {
		err.Receipt = unaskedReceipt(view, v.table, &v.place, v.level, c.reachable)
		return nil, err
	}
	return v, nil
}

// narrow lets only the local datacenter vote. Where that makes no difference the scope stays
// empty, so SERIAL and LOCAL_SERIAL can be mixed on a keyspace with one datacenter.
func (v *voters) narrow(datacenter string) error {
	local, err := quorum.LocalQuorum.Writes(nil, &v.place)
	if err != nil {
		return err
	}
	same := func(a, b quorum.Set) bool { return a.Members == b.Members && a.Need == b.Need }
	if !slices.EqualFunc(local, v.sets, same) {
		v.scope = cas.Scope(datacenter)
	}
	v.level, v.sets = quorum.LocalQuorum, local
	return nil
}

func (v *voters) writers() []uint16 { return v.view.Ring.Writers(v.place.Placement, v.place.Range) }

func (v *voters) key() []byte { return cas.Key(v.table.ID, v.token, v.partition) }

func (v *voters) request(phase cas.Phase, ballot hlc.Timestamp) *cas.Request {
	return &cas.Request{
		Phase: phase, Scope: v.scope, Ballot: ballot,
		Read: wire.ReadRequest{Version: v.version, Table: v.table.ID, Partition: v.partition},
	}
}

// among returns the voters' nodes for which something holds, by their places in writers.
func (v *voters) among(holds func(ring.NodeID) bool) (found quorum.Replicas) {
	for i, member := range v.writers() {
		if holds(v.view.Ring.Member(member).ID) {
			found.Add(i)
		}
	}
	return found
}

// vote is an acceptor's response that is no refusal.
type vote struct {
	*cas.Response
	from  ring.NodeID
	state cas.State
}

// poll returns the votes of a quorum. It gives up at the first refusal: the higher ballot is on its
// way to the other acceptors too. tracer and latest may be nil.
func (c *Coordinator) poll(ctx context.Context, tracer Tracer, latest *latestRound, v *voters, q *cas.Request) ([]vote, error) {
	// What changes the state goes to all, so that they stay equal. An inspection waits behind syncs,
	// so its latency must not count as that of reads.
	e := v.execution(c)
	e.tracer = tracer
	d, err := newDriver(ctx, e, target{level: v.level, ranges: rangeOf(v.token), write: true}, fanoutSpec[cas.Request, cas.Response]{
		Config:     fanout.Config{Broadcast: q.Phase != cas.Inspect},
		build:      func(fanout.Request) cas.Request { return *q },
		send:       c.env.Vote,
		hedgeDelay: c.cfg.HedgeDelay,
		latest:     latest,
	})
	if err != nil {
		return nil, err
	}
	defer d.stop()
	votes := make([]vote, 0, v.sets[0].Need)
	for !d.machine.Done() {
		call, err := d.next()
		if err != nil {
			return nil, err
		}
		if refused := call.response.Refused; refused != 0 {
			return nil, &preemptedError{refused}
		}
		state, err := cas.DecodeState(call.response.State, v.scope)
		if err != nil {
			d.reject(call, verdictOf(err))
			continue
		}
		votes = append(votes, vote{Response: &call.response, from: call.to, state: state})
	}
	return votes, nil
}

func (v *voters) execution(c *Coordinator) execution {
	return execution{c: c, op: opRead, view: v.view, table: v.table, start: time.Now()}
}
