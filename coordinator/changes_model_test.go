package coordinator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	events "github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// TestMarksAreTrue runs real coordinators and replicas on random schedules: clocks that are off,
// messages that are late and lost, machines that crash, events that are sent again, and readers
// that go from node to node with nothing but their last mark. Without any one of the rules a mark is
// wrong soon.
func TestMarksAreTrue(t *testing.T) {
	// A seed does not fix the order of goroutines, so each schedule is a random trial. One in six
	// shows the rarest fault. The intact code gets as many schedules as a broken rule may need.
	seeds := 80
	if testing.Short() {
		seeds = 8
	}
	for _, rule := range []string{"", "late appends do not count", "places stay", "late rows get another place", "quorums overlap"} {
		t.Run("without "+rule, func(t *testing.T) {
			if testing.Short() && rule != "" {
				t.Skip("long: make test-all shows that the model finds each broken rule")
			}
			fault := ""
			for seed := 1; seed <= seeds && fault == ""; seed++ {
				synctest.Test(t, func(t *testing.T) { fault = runSchedule(t, uint64(seed), rule) })
			}
			if t.Log(fault); (fault == "") != (rule == "") {
				t.Errorf("%d schedules: %q", seeds, fault)
			}
		})
	}
}

// schedule is three machines, and what their clients know.
type schedule struct {
	t       *testing.T
	without string // a rule that does not hold
	view    *schema.View
	machine []*machine
	healed  atomic.Bool // messages are no longer late or lost

	mu      sync.Mutex // guards the rest
	random  *rand.Rand
	acked   map[events.ID][]hlc.Timestamp // the places at which each event was acknowledged
	readers []*reading
	fault   string
	first   map[string][]byte // what each row was written as at first
}

// reading is what one reader has.
type reading struct {
	mark hlc.Timestamp
	came map[events.ID]bool
}

// machine is a node. What belongs to a start of it is replaced by the next.
type machine struct {
	*schedule
	id      ring.NodeID
	offset  time.Duration
	fs      *crashfs.FS
	ceiling hlc.Timestamp // on disk

	lock sync.Mutex // guards now
	now  *started
}

type started struct {
	*machine
	engine      *storage.Engine
	replica     *replica.Replica
	coordinator *Coordinator
	clock       *hlc.Clock
}

func (s *schedule) roll(n int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.random.Int64N(n)
}

func (s *schedule) any() *started { return s.machine[s.roll(3)].running() }

// running is the present start; nil: the machine is down.
func (m *machine) running() *started {
	m.lock.Lock()
	defer m.lock.Unlock()
	return m.now
}

func (m *machine) start() {
	n := &started{machine: m, engine: kit.Open(m.t, m.fs, kit.Store())}
	n.clock = hlc.New(func() time.Time { return time.Now().Add(m.offset) }, m.ceiling, 5*time.Second)
	view := func() *schema.View { return m.view }
	var err error
	n.replica, err = replica.New(replica.DefaultConfig(), replica.Env{
		Engine: n.engine, Self: m.id, View: view, Clock: n.clock, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
	})
	if err != nil {
		m.t.Fatal(err)
	}
	n.coordinator, err = New(DefaultConfig(), Env{
		Self: m.id, View: view, Peers: n, Liveness: n, Clock: n.clock, Rand: rand.New(rand.NewPCG(1, 2)), Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
	})
	if err != nil {
		m.t.Fatal(err)
	}
	n.reserve()
	m.lock.Lock()
	m.now = n
	m.lock.Unlock()
}

// reserve raises the clock's ceiling, on disk first.
func (n *started) reserve() {
	if next, due := n.clock.Reserve(); due {
		n.ceiling = next
		n.clock.Raise(next)
	}
}

// crash loses what was not synced.
func (m *machine) crash() {
	m.lock.Lock()
	n := m.now
	m.now = nil
	m.lock.Unlock()
	m.mu.Lock()
	clone := m.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: m.random})
	m.mu.Unlock()
	n.stop()
	m.fs = clone
}

func (n *started) stop() {
	n.replica.Close()
	if err := n.engine.Close(); err != nil {
		n.t.Error(err)
	}
}

// Reachable implements Liveness.
func (n *started) Reachable(id ring.NodeID) bool {
	return n.machine.schedule.machine[id[0]-1].running() != nil
}

// Alive implements Liveness.
func (n *started) Alive(id ring.NodeID) bool { return n.Reachable(id) }

// travel is a message's way: it returns who gets it, or nil.
func (n *started) travel(to *machine) *started {
	clock := n.clock.Last()
	switch p := n.roll(100); {
	case to == n.machine, n.healed.Load():
	case p < 80:
		time.Sleep(time.Duration(n.roll(int64(3 * time.Millisecond))))
	case p < 93:
		time.Sleep(time.Duration(n.roll(int64(200 * time.Millisecond))))
	case p < 97:
		time.Sleep(time.Duration(n.roll(int64(4 * time.Second))))
	default:
		return nil
	}
	if n.running() != n {
		return nil // it was not sent any more
	}
	there := to.running()
	if there != nil {
		_ = there.clock.Observe(clock) // one that is too far ahead is passed over
	}
	return there
}

// Apply implements Peers.
func (n *started) Apply(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) uint32 {
	group := *g
	group.Entries = bytes.Clone(g.Entries)
	if n.without == "late rows get another place" {
		group.Entries = n.placedFirst(group.Entries)
	}
	var once sync.Once
	tell := func(v wire.Verdict) { once.Do(func() { sink.Done(tag, v) }) }
	time.AfterFunc(time.Until(deadline), func() { tell(wire.Verdict{Code: wire.Timeout}) })
	go func() {
		there := n.travel(n.machine.schedule.machine[to[0]-1])
		if there == nil {
			return
		}
		heard := make(wire.Verdicts, 1)
		there.replica.Apply(n.id, group, deadline, heard, 0)
		v := <-heard
		if n.without == "late appends do not count" && v.Code == wire.Late {
			v = wire.Verdict{}
		}
		if there.travel(n.machine) == n {
			tell(v)
		}
	}()
	return 0
}

// placedFirst is what the only row of a group was before it was written again.
func (s *schedule) placedFirst(entries []byte) []byte {
	key, _, _, err := record.NextEntry(entries)
	if err != nil {
		s.t.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first[string(key)] == nil {
		s.first[string(key)] = entries
	}
	return s.first[string(key)]
}

// GiveUp implements Peers: here nobody does.
func (n *started) GiveUp(ring.NodeID, uint32, wire.Sink, uint32) {}

// callReplica asks a replica and waits for its answer.
func callReplica[A any](ctx context.Context, n *started, to ring.NodeID, ask func(*replica.Replica) A) (a A, err error) {
	answer := make(chan A, 1)
	go func() {
		if there := n.travel(n.machine.schedule.machine[to[0]-1]); there != nil {
			if a := ask(there.replica); there.travel(n.machine) == n {
				answer <- a
			}
		}
	}()
	select {
	case a = <-answer:
		return a, nil
	case <-ctx.Done():
		return a, ctx.Err()
	}
}

// Read implements Peers.
func (n *started) Read(ctx context.Context, to ring.NodeID, q *wire.ReadRequest) (wire.ReadAnswer, error) {
	a, err := callReplica(ctx, n, to, func(r *replica.Replica) wire.ReadAnswer { return r.Read(ctx, kit.Node(9), q) })
	return a, errors.Join(err, a.Verdict.Err())
}

// List implements Peers.
func (n *started) Scan(context.Context, ring.NodeID, *wire.ScanRequest) (wire.ScanAnswer, error) {
	return wire.ScanAnswer{}, wire.Verdict{Code: wire.Failed, Detail: "not expected"}.Err()
}

func (n *started) List(context.Context, ring.NodeID, *wire.ListRequest) (wire.ListAnswer, error) {
	return wire.ListAnswer{}, errors.New("not expected")
}

// Changes implements Peers.
func (n *started) Changes(ctx context.Context, to ring.NodeID, q *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	a, err := callReplica(ctx, n, to, func(r *replica.Replica) wire.ChangesAnswer { return r.Changes(ctx, n.id, q) })
	a.Delay = 0 // who does not know how slow appends are follows them closely
	return a, errors.Join(err, a.Verdict.Err())
}

// write is a client's: it appends an event, and may take its time.
func (s *schedule) write(id events.ID, again bool) {
	n := s.any()
	if n == nil {
		return
	}
	w, err := n.coordinator.NewWrite(context.Background(), WriteOptions{Timeout: 3 * time.Second})
	if err != nil {
		return
	}
	appendEvent(s.t, w, "s", id, again && s.without != "places stay")
	if s.roll(20) == 0 {
		time.Sleep(time.Duration(s.roll(int64(2 * time.Second))))
	}
	res, err := n.coordinator.Commit(context.Background(), w)
	if err != nil || res.Err() != nil || n.running() != n {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if place := w.Place(); place > res.Clock {
		s.fault = "an answer's clock is before the place"
	}
	s.acked[id] = append(s.acked[id], w.Place())
	s.check()
}

// check holds what was acknowledged against the marks; mu is held.
func (s *schedule) check() {
	for i, r := range s.readers {
		for id, places := range s.acked {
			for _, place := range places {
				if place <= r.mark && !r.came[id] && s.fault == "" {
					s.fault = fmt.Sprintf("reader %d was told that all is complete up to %d, without %s, acknowledged at %d", i, r.mark, id, place)
				}
			}
		}
	}
}

// read goes on from a reader's mark, at any node, to the end of a slice.
func (s *schedule) read(r *reading) {
	n := s.any()
	if n == nil {
		return
	}
	q := ChangesRequest{Table: s.view.Table(schema.EventsTable), Ranges: token.AllRanges(), After: r.mark, MaxRows: int(1 + s.roll(20))}
	if s.without == "quorums overlap" {
		q.Level = quorum.One
	}
	mark := hlc.Timestamp(0)
	for more := true; more; more = q.From != nil {
		page, err := n.coordinator.Changes(context.Background(), &q)
		if err != nil || len(page.Standing) > 0 {
			return
		}
		for _, row := range page.Rows {
			var id events.ID
			if err := q.Table.Shape.DecodeOnly(id[:], row.Suffix); err != nil {
				s.t.Error(err)
			}
			s.mu.Lock()
			r.came[id] = true
			s.mu.Unlock()
		}
		if mark == 0 || page.Mark < mark {
			mark = page.Mark
		}
		q.From, q.To = page.Next, page.Mark
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if mark < r.mark {
		s.fault = "a mark went back"
	}
	r.mark = mark
	s.check()
}

// finishReading requires that a reader gets every acknowledged event while messages are still lost.
// The reader gives up its slice when a page stalls, so a long slice can take many attempts.
func (s *schedule) finishReading(reader int) {
	r := s.readers[reader]
	attempts := 200
	for id := range s.acked {
		for ; !r.came[id] && s.fault == "" && attempts > 0; attempts-- {
			s.reserveClocks()
			s.read(r)
		}
		if !r.came[id] && s.fault == "" {
			s.fault = fmt.Sprintf("reader %d never got %s; it is at %d", reader, id, r.mark)
		}
	}
}

func (s *schedule) reserveClocks() {
	for _, m := range s.machine {
		if n := m.running(); n != nil {
			n.reserve()
		}
	}
}

// catchUp requires that each reader advances at its first attempt without faults.
func (s *schedule) catchUp() {
	s.healed.Store(true)
	for _, r := range s.readers {
		before := r.mark
		time.Sleep(10 * time.Second) // more than the clocks differ
		s.reserveClocks()
		s.read(r)
		if r.mark == before {
			s.t.Errorf("a reader stays at %d on a healthy network", before)
		}
	}
}

// runSchedule returns what went wrong.
func runSchedule(t *testing.T, seed uint64, without string) string {
	s := &schedule{t: t, without: without, random: rand.New(rand.NewPCG(seed, 1)), acked: map[events.ID][]hlc.Timestamp{}, first: map[string][]byte{}}
	s.view = kit.Cluster(t, kit.Members(3), 3).View()
	for i := range 3 {
		m := &machine{schedule: s, id: kit.Node(i + 1), fs: crashfs.New(), offset: time.Duration(s.roll(int64(4800*time.Millisecond))) - 2400*time.Millisecond}
		s.machine = append(s.machine, m)
		m.start()
	}
	const length = 15 * time.Second
	end := time.Now().Add(length)
	var running sync.WaitGroup
	every := func(until time.Time, most time.Duration, do func()) {
		running.Go(func() {
			for time.Now().Before(until) {
				time.Sleep(1 + time.Duration(s.roll(int64(most))))
				do()
			}
		})
	}
	for range 2 {
		r := &reading{came: map[events.ID]bool{}}
		s.readers = append(s.readers, r)
		every(end.Add(length), 400*time.Millisecond, func() { s.read(r) })
	}
	ids, last := events.NewIDs(1), []events.ID{}
	every(end, 100*time.Millisecond, func() {
		if len(last) > 0 && s.roll(3) == 0 { // one that was sent before; the even ones bring their ids
			at := max(0, len(last)-1-int(s.roll(8))) &^ 1
			running.Go(func() { s.write(last[at], true) })
			return
		}
		id, again := ids.Next(time.Now()), len(last)%2 == 0
		last = append(last, id)
		running.Go(func() { s.write(id, again) })
	})
	every(end, 8*time.Second, func() {
		m := s.machine[s.roll(3)]
		m.crash()
		time.Sleep(time.Duration(s.roll(int64(time.Second))))
		m.start()
	})
	every(end.Add(length), 100*time.Millisecond, s.reserveClocks)
	running.Wait()
	underFaults := s.readers[0].mark
	for reader := range s.readers {
		s.finishReading(reader)
	}
	s.catchUp()
	time.Sleep(length) // until no message is on its way
	for _, m := range s.machine {
		m.running().stop()
	}
	if len(s.acked) < 20 || underFaults == 0 {
		t.Errorf("only %d events were acknowledged, and %d is complete", len(s.acked), underFaults)
	}
	return s.fault
}
