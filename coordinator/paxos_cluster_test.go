package coordinator

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// paxosStep is the kind of a message.
type paxosStep int

const (
	inspecting = paxosStep(cas.Inspect)
	preparing  = paxosStep(cas.Prepare)
	accepting  = paxosStep(cas.Accept)
	committing = accepting + 1
	finishing  = accepting + 2
)

type paxosMessage struct {
	from, to int
	step     paxosStep
}

// fate is what the network does with a message.
type fate int

const (
	delivered  fate = iota
	dropped         // the replica never sees it
	unanswered      // the replica acts on it, and the response is lost
)

// paxosCluster is real coordinators and replicas, with a network that follows a script. Its register is
// the text of row 0 in partition "p".
type paxosCluster struct {
	*replicas
	tb     testing.TB
	script atomic.Pointer[func(paxosMessage) fate]
}

// paxosTest runs a test in virtual time.
func paxosTest(t *testing.T, nodes int, test func(t *testing.T, p *paxosCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, newPaxosCluster(t, kit.Cluster(t, kit.Members(nodes), nodes, kit.Rows, kit.Days).View()))
		time.Sleep(time.Minute) // for requests that nobody waits for
	})
}

func newPaxosCluster(tb testing.TB, view *schema.View) *paxosCluster {
	p := &paxosCluster{replicas: newReplicasOf(tb, view, nil), tb: tb}
	p.follow(nil)
	for i, n := range p.nodes {
		link := paxosLink{p, i}
		env := &n.coordinator.env
		env.Peers, env.Vote, env.MaxSkew = link, link.vote, 5*time.Second
	}
	return p
}

// follow lets all messages under way arrive, and then sets the script, which may block. Nil delivers all.
func (p *paxosCluster) follow(script func(paxosMessage) fate) {
	if p.script.Load() != nil {
		synctest.Wait()
	}
	if script == nil {
		script = func(paxosMessage) fate { return delivered }
	}
	p.script.Store(&script)
}

// only is a script by which only some replicas can be reached.
func only(replicas ...int) func(paxosMessage) fate {
	return func(m paxosMessage) fate { return dropIf(!slices.Contains(replicas, m.to)) }
}

func dropIf(drop bool) fate {
	if drop {
		return dropped
	}
	return delivered
}

// paxosLink is the network as one node sees it.
type paxosLink struct {
	*paxosCluster
	from int
}

var lostVerdict = wire.Verdict{Code: wire.Unreachable}

func (l paxosLink) fate(to ring.NodeID, step paxosStep) fate {
	return (*l.script.Load())(paxosMessage{l.from, slices.Index(l.nodes, l.node(to)), step})
}

func (l paxosLink) vote(ctx context.Context, to ring.NodeID, q *cas.Request) (cas.Response, error) {
	f := l.fate(to, paxosStep(q.Phase))
	if f == dropped {
		return cas.Response{}, lostVerdict.Err()
	}
	var received cas.Request
	if err := cas.DecodeRequest(cas.AppendRequest(nil, q), &received); err != nil {
		return cas.Response{}, err
	}
	response, err := l.by[to].Vote(context.WithoutCancel(ctx), l.nodes[l.from].id, &received)
	if err != nil || f == unanswered {
		return cas.Response{}, errors.Join(err, lostVerdict.Err())
	}
	return cas.DecodeResponse(cas.EncodeResponse(response))
}

func (l paxosLink) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	own := *g
	own.Entries = bytes.Clone(g.Entries)
	step := committing
	if key, _, _, _ := record.NextEntry(own.Entries); own.Count == 1 && key[4] == byte(record.SpacePaxos) {
		step = finishing
	}
	go func() {
		if l.fate(to, step) != delivered {
			sink.Done(tag, lostVerdict)
			return
		}
		l.replicas.Apply(to, &own, deadline, sink, tag)
	}()
	return 0
}

// rows is a read of some rows of the partition; of all, if none is named.
func (p *paxosCluster) rows(numbers ...int) ReadRequest {
	q := ReadRequest{Table: p.current().Table(kit.Rows.ID), Partition: []byte("p")}
	for _, n := range numbers {
		q.Spans = append(q.Spans, record.Span{Start: kit.Rows.Suffix(n), End: kit.Rows.Suffix(n + 1)})
	}
	return q
}

// appending is an update that appends to the register, unless text is empty. It answers with what was there.
func (p *paxosCluster) appending(text string) *UpdateRequest {
	q := &UpdateRequest{Read: p.rows(0), Write: WriteOptions{Timeout: 100 * time.Millisecond}}
	q.Decide = func(current *ReadResult, w *Write) (any, error) {
		before := numbers(p.tb, q.Read.Table, current.Rows)[0]
		if text != "" {
			put(p.tb, w, "p", 0, before+text)
		}
		return before, nil
	}
	return q
}

// succeeds runs an update, which must answer with want.
func (p *paxosCluster) succeeds(through int, q *UpdateRequest, want any) *UpdateResult {
	p.tb.Helper()
	result, err := p.nodes[through].coordinator.Update(p.tb.Context(), q)
	if err != nil {
		p.tb.Fatalf("update through node %d: %v", through, err)
	}
	if result.Answer != want {
		p.tb.Fatalf("the update through node %d has found %q, want %q", through, result.Answer, want)
	}
	return result
}

// fails runs an update, which must fail with a *SerialError that says so much of it.
func (p *paxosCluster) fails(through int, q *UpdateRequest, proposed, decided bool) {
	p.tb.Helper()
	_, err := p.nodes[through].coordinator.Update(p.tb.Context(), q)
	if e, ok := errors.AsType[*SerialError](err); !ok || e.Proposed != proposed || e.Decided != decided {
		p.tb.Fatalf("update through node %d: %#v, want a serial error, proposed %v, decided %v", through, err, proposed, decided)
	}
}

// shows checks the register by a serial read.
func (p *paxosCluster) shows(through int, want string) {
	p.tb.Helper()
	q := p.rows(0)
	q.Options.Serial = true
	result, err := p.nodes[through].coordinator.Read(p.tb.Context(), &q)
	if err != nil {
		p.tb.Fatalf("serial read through node %d: %v", through, err)
	}
	if got := numbers(p.tb, q.Table, result.Rows)[0]; got != want {
		p.tb.Fatalf("a serial read through node %d shows %q, want %q", through, got, want)
	}
}

// strand has some replicas promise a ballot of node 0, and others accept its proposal. Then node 0 is cut off.
func (p *paxosCluster) strand(q *UpdateRequest, promise, accept []int) {
	p.tb.Helper()
	var proposed atomic.Bool
	p.follow(func(m paxosMessage) fate {
		if m.step != accepting {
			return dropIf(proposed.Load() || !slices.Contains(promise, m.to))
		}
		proposed.Store(true)
		if slices.Contains(accept, m.to) {
			return unanswered
		}
		return dropped
	})
	if _, err := p.nodes[0].coordinator.Update(p.tb.Context(), q); err == nil {
		p.tb.Fatal("an update has succeeded without a response to its accept")
	}
	p.follow(nil)
}

// holdRetry has all replicas accept an update of node 0, loses their responses, and holds back the next
// prepare. The function that it returns lets that through, and waits for the update.
func (p *paxosCluster) holdRetry(q *UpdateRequest) (retry func() (*UpdateResult, error)) {
	var accepts atomic.Int32
	released := make(chan struct{})
	p.follow(func(m paxosMessage) fate {
		switch {
		case m.from != 0:
		case m.step == accepting && int(accepts.Add(1)) <= len(p.nodes):
			return unanswered
		case m.step == preparing && accepts.Load() > 0:
			<-released
		}
		return delivered
	})
	var result *UpdateResult
	var err error
	var updating sync.WaitGroup
	updating.Go(func() { result, err = p.nodes[0].coordinator.Update(p.tb.Context(), q) })
	synctest.Wait()
	return func() (*UpdateResult, error) {
		close(released)
		updating.Wait()
		return result, err
	}
}

// plain writes at quorum.
func (p *paxosCluster) plain(options WriteOptions, change func(w *Write)) {
	p.tb.Helper()
	result, err := p.nodes[0].write(p.tb, options, change)
	if err = errors.Join(err, resErr(result)); err != nil {
		p.tb.Fatal(err)
	}
}

func (p *paxosCluster) metric(node int, name string, labels ...string) float64 {
	return kit.Metric(p.tb, p.nodes[node].metrics, "dunlin_coordinator_"+name, labels...)
}
