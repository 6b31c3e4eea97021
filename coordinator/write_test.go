package coordinator

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestReadsSeeWrites: whenever W+R > N, a read sees an acknowledged write,
// whichever replica is slow and whichever node is asked.
func TestReadsSeeWrites(t *testing.T) {
	for _, levels := range []struct{ write, read quorum.Level }{{quorum.All, quorum.One}, {quorum.Quorum, quorum.Quorum}, {quorum.One, quorum.All}, {quorum.Two, quorum.Quorum}, {quorum.All, quorum.All}} {
		for slow := range 4 {
			synctest.Test(t, func(t *testing.T) {
				cl := newCluster(t, 5, 3, nil)
				if slow < 3 {
					replica := cl.replica("p", slow)
					replica.behave(func(n *node) { n.delay = 700 * time.Millisecond })
				}
				for i := range 10 {
					writer, reader := cl.nodes[i%5], cl.nodes[(i+2)%5]
					res, err := writer.write(t, WriteOptions{Level: levels.write}, func(w *Write) { put(t, w, "p", i, "v") })
					if err = errors.Join(err, resErr(res)); err != nil {
						t.Fatal(err)
					}
					got, err := reader.read(t, levels.read, "p")
					if err != nil || got[i] != "v" || len(got) != i+1 {
						t.Fatalf("w=%v r=%v slow=%d: after write %d read %v, %v", levels.write, levels.read, slow, i, got, err)
					}
				}
				time.Sleep(time.Minute) // stragglers
			})
		}
	}
}

func resErr(r *Result) error {
	if r == nil {
		return nil
	}
	return r.Err()
}

// replica returns the i-th replica of a partition of the test table.
func (cl *cluster) replica(partition string, i int) *node {
	v := cl.current()
	members := v.Ring.Replicas(v.Table(kit.Rows.ID).Placement, token.Of([]byte(partition)).Range())
	return cl.node(v.Ring.Member(members[i]).ID)
}

func TestTwoOfThreeDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		for _, n := range cl.nodes[1:] {
			n.behave(func(n *node) { n.dead = true })
		}
		n := cl.nodes[0]
		start := time.Now()
		res, err := n.write(t, WriteOptions{Level: quorum.One, Receipt: true}, func(w *Write) { put(t, w, "p", 1, "v") })
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		if g := res.Row(0); g.Acks != 1 || g.Replicas != 3 {
			t.Errorf("acks %d of %d, want 1 of 3", g.Acks, g.Replicas)
		}
		outcomes := map[string]int{}
		for _, r := range res.Row(0).Receipt.Replicas {
			outcomes[r.Outcome]++
			if r.Latency > res.Row(0).Receipt.Latency || r.Outcome == "dead" && r.Latency != 0 {
				t.Errorf("a replica that is %s responded after %s", r.Outcome, r.Latency)
			}
		}
		if outcomes["ok"] != 1 || outcomes["dead"] != 2 {
			t.Errorf("receipt says %v", outcomes)
		}
		res, err = n.write(t, WriteOptions{Level: quorum.Quorum}, func(w *Write) { put(t, w, "p", 2, "v") })
		if err != nil {
			t.Fatal(err)
		}
		wantUnavailable(t, res.Row(0).Err, 2, 1)
		_, err = n.read(t, quorum.Quorum, "p")
		wantUnavailable(t, err, 2, 1)
		if got, err := n.read(t, quorum.One, "p"); err != nil || len(got) != 1 {
			t.Errorf("r=one reads %v, %v", got, err)
		}
		synctest.Wait()
		if took := time.Since(start); took != 0 {
			t.Errorf("took %s of virtual time, want none", took)
		}
		if got := testutil.ToFloat64(n.coordinator.metrics.dead); got != 2 {
			t.Errorf("%v replica writes counted as missed, want 2", got)
		}
	})
}

func wantUnavailable(t *testing.T, err error, need, alive int) {
	t.Helper()
	var unavailable *quorum.UnavailableError
	if !errors.As(err, &unavailable) || unavailable.Need != need || unavailable.Alive != alive || unavailable.Sent {
		t.Errorf("error %v, want unavailable before sending: need %d, alive %d", err, need, alive)
	}
}

func TestWriteTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		cl.nodes[1].behave(func(n *node) { n.hangs = true })
		cl.nodes[2].behave(func(n *node) { n.hangs = true })
		start := time.Now()
		res, err := cl.nodes[0].write(t, WriteOptions{Timeout: time.Second}, func(w *Write) { put(t, w, "p", 1, "v") })
		if err != nil {
			t.Fatal(err)
		}
		var timeout *quorum.TimeoutError
		if !errors.As(res.Err(), &timeout) || *timeout != (quorum.TimeoutError{Need: 2, Got: 1, Write: true, Receipt: timeout.Receipt}) {
			t.Fatalf("error %v, want a write timeout: need 2, got 1", res.Err())
		}
		if took := time.Since(start); took != time.Second {
			t.Errorf("took %s, want the timeout of 1 s", took)
		}
	})
}

// TestEarlyFailure: the answer does not wait for the deadline when the level
// cannot be reached any more, and says why.
func TestEarlyFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		refuse := func(v wire.Verdict) {
			for _, n := range cl.nodes[1:] {
				n.behave(func(n *node) { n.refuses = &v })
			}
		}
		cl.nodes[0].behave(func(n *node) { n.hangs = true })
		write := func() error {
			res, err := cl.nodes[0].write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 1, "v") })
			return errors.Join(err, resErr(res))
		}
		start := time.Now()
		refuse(wire.Verdict{Code: wire.Overloaded, Detail: "queue full"})
		var overloaded *quorum.OverloadedError
		if err := write(); !errors.As(err, &overloaded) || overloaded.Local || !strings.HasSuffix(overloaded.Detail, ": "+"queue full") {
			t.Errorf("error %v, want remote overload", err)
		}
		refuse(wire.Verdict{Code: wire.Failed, Detail: "disk full"})
		var unavailable *quorum.UnavailableError
		if err := write(); !errors.As(err, &unavailable) || !unavailable.Sent || unavailable.Alive != 1 || !strings.HasSuffix(unavailable.Detail, ": "+"disk full") {
			t.Errorf("error %v, want unavailable after sending, 1 alive", err)
		}
		refuse(wire.Verdict{Code: wire.UnknownTable})
		var unknown *quorum.UnknownTableError
		if err := write(); !errors.As(err, &unknown) || unknown.Table != kit.Rows.ID {
			t.Errorf("error %v, want the unknown table %d", err, kit.Rows.ID)
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("took %s, want no time", took)
		}
		time.Sleep(time.Minute)
	})
}

func TestAdmissionRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, func(cfg *Config, env *Env) { cfg.InFlightBytes = 1000 })
		for _, n := range cl.nodes {
			n.behave(func(n *node) { n.delay = time.Second })
		}
		n := cl.nodes[0]
		first := make(chan error)
		go func() {
			res, err := n.write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 1, string(make([]byte, 900))) })
			first <- errors.Join(err, resErr(res))
		}()
		synctest.Wait()
		_, err := n.write(t, WriteOptions{Timeout: time.Second}, func(w *Write) { put(t, w, "p", 2, string(make([]byte, 900))) })
		var overloaded *quorum.OverloadedError
		if !errors.As(err, &overloaded) || !overloaded.Local {
			t.Errorf("error %v, want overload of this node", err)
		}
		if err := <-first; err != nil {
			t.Error(err)
		}
		if res, err := n.write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 2, "v") }); errors.Join(err, resErr(res)) != nil {
			t.Errorf("after the first write: %v", errors.Join(err, resErr(res)))
		}
	})
}

// TestManyRows: rows of many partitions, in any order, arrive once on each of
// their replicas, in groups of one replica set and bounded size; each row has
// its own group's result.
func TestManyRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 5, 3, func(cfg *Config, env *Env) { cfg.GroupBytes = 2000 })
		cl.nodes[4].behave(func(n *node) { n.dead = true })
		n := cl.nodes[0]
		const partitions, each = 40, 5
		res, err := n.write(t, WriteOptions{Level: quorum.All}, func(w *Write) {
			for i := range each {
				for p := range partitions {
					size := 10
					if p == 7 && i == 3 {
						size = 5000 // larger than a group
					}
					put(t, w, fmt.Sprint("p", p), each-i, string(make([]byte, size)))
				}
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if res.Rows() != partitions*each {
			t.Fatalf("%d rows in the result", res.Rows())
		}
		failed := 0
		for i := range res.Rows() {
			p := fmt.Sprint("p", i%partitions)
			onDead := false
			for j := range 3 {
				onDead = onDead || cl.replica(p, j) == cl.nodes[4]
			}
			if got := res.Row(i); (got.Err != nil) != onDead || onDead == (got.Acks == 3) {
				t.Fatalf("row %d: acks %d, error %v; on the dead node: %t", i, got.Acks, got.Err, onDead)
			}
			if onDead {
				failed++
				continue
			}
			for j := range 3 {
				r := cl.replica(p, j)
				key := kit.Rows.Key(p, each-i/partitions)
				if _, ok := r.rows[string(key)]; !ok {
					t.Fatalf("row %d is not on its replica %d", i, j)
				}
			}
		}
		if failed == 0 || failed == res.Rows() {
			t.Fatalf("%d of %d rows failed", failed, res.Rows())
		}
		groups := 0
		for _, r := range cl.nodes {
			groups += r.applies
			if r.largest > 2000 || r.applies > 0 && r.largest == 0 {
				t.Errorf("the largest group of several rows has %d bytes", r.largest)
			}
		}
		if copies := 3 * (res.Rows() - failed); groups < 6 || groups > copies/3 {
			t.Errorf("%d groups were sent for %d copies of rows", groups, copies)
		}
	})
}

// TestRetryWithNewerCatalog: a replica refuses the coordinator's version, the
// coordinator catches up and writes to the new replicas.
func TestRetryWithNewerCatalog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cl *cluster
		three := kit.Cluster(t, kit.Members(3), 3, kit.Rows)
		old, next := three.View(), three.At(8).Move().View()
		asked := 0
		cl = newCluster(t, 3, 3, func(cfg *Config, env *Env) {
			env.CatchUp = func(ctx context.Context, from ring.NodeID, version uint64) error {
				asked++
				if version != 9 {
					return fmt.Errorf("version %d asked for", version)
				}
				cl.adopt(next)
				for _, n := range cl.nodes {
					n.behave(func(n *node) { n.refuses = nil })
				}
				return nil
			}
		})
		stale := func() {
			cl.adopt(old)
			for _, n := range cl.nodes {
				n.behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.StaleCatalog, Version: 9} })
			}
		}
		stale()
		res, err := cl.nodes[0].write(t, WriteOptions{Level: quorum.All, Receipt: true}, func(w *Write) { put(t, w, "p", 1, "v") })
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		if got := res.Row(0).Receipt.Version; got != 9 {
			t.Errorf("receipt says version %d, want 9", got)
		}
		stale()
		if got, err := cl.nodes[1].read(t, quorum.All, "p"); err != nil || got[1] != "v" {
			t.Errorf("read %v, %v", got, err)
		}
		stale()
		list, err := cl.nodes[2].coordinator.List(t.Context(), &ListRequest{Table: old.Table(kit.Rows.ID)})
		if err != nil || len(list.Partitions) != 1 {
			t.Errorf("list: %v, %v", list, err)
		}
		if asked < 3 {
			t.Errorf("caught up %d times, want at least 3", asked)
		}
	})
}

// TestASecondTryDoesNotForgetTheFirst: one replica has stored a write that others found
// stale. By the newer catalog its level cannot be reached: the client is told that it may
// have been applied.
func TestASecondTryDoesNotForgetTheFirst(t *testing.T) {
	for _, test := range []struct {
		level               quorum.Level
		factor, dead, alive int // by the newer catalog
	}{
		{quorum.Quorum, 3, 2, 1},
		{quorum.Three, 2, 0, 2}, // there are no three replicas any more
	} {
		synctest.Test(t, func(t *testing.T) {
			var cl *cluster
			cl = newCluster(t, 3, 3, func(_ *Config, env *Env) {
				env.CatchUp = func(context.Context, ring.NodeID, uint64) error {
					cl.adopt(kit.Cluster(t, kit.Members(3), test.factor, kit.Rows).Move().View())
					for _, n := range cl.nodes[3-test.dead:] {
						n.behave(func(n *node) { n.dead = true })
					}
					return nil
				}
			})
			for _, n := range cl.nodes[1:] {
				n.behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.StaleCatalog, Version: 2} })
			}
			res, err := cl.nodes[0].write(t, WriteOptions{Level: test.level}, func(w *Write) { put(t, w, "p", 1, "v") })
			if err != nil {
				t.Fatal(err)
			}
			var unavailable *quorum.UnavailableError
			if !errors.As(res.Err(), &unavailable) || !unavailable.Sent || unavailable.Alive != test.alive {
				t.Errorf("error %#v, want unavailable after sending, %d alive", res.Err(), test.alive)
			}
			synctest.Wait() // the answer does not wait for a replica that still writes
			if len(cl.nodes[0].stored()) != 1 {
				t.Error("nobody has stored it: there is nothing to tell")
			}
		})
	}
}

// TestNoCatalog: a node that has joined no cluster takes no writes.
func TestNoCatalog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		cl.adopt(nil)
		if _, err := cl.nodes[0].coordinator.NewWrite(t.Context(), WriteOptions{}); !errors.Is(err, ErrNoCatalog) {
			t.Errorf("without a catalog: %v", err)
		}
	})
}

func TestStamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 1, 1, nil)
		c := cl.nodes[0].coordinator
		now := hlc.FromTime(time.Now())
		session := now + 2_000_000 // 2 s ahead: within the skew
		w, err := c.NewWrite(t.Context(), WriteOptions{Session: session})
		if err != nil || w.Timestamp() <= session || w.Born() >= session {
			t.Errorf("timestamp %d, born %d, session %d: %v", w.Timestamp(), w.Born(), session, err)
		}
		put(t, w, "p", 1, "v")
		res, err := w.c.Commit(t.Context(), w)
		if err != nil || res.Clock < w.Timestamp() {
			t.Errorf("session token %d below the timestamp %d: %v", res.Clock, w.Timestamp(), err)
		}
		w.Release()
		if w, err = c.NewWrite(t.Context(), WriteOptions{}); err != nil || w.Timestamp() >= session {
			t.Errorf("another client's write is stamped %d µs ahead: %v", w.Timestamp()-now, err)
		}
		read, err := c.Read(t.Context(), &ReadRequest{Table: cl.current().Table(kit.Rows.ID), Partition: []byte("p")})
		if err != nil || read.Clock <= session {
			t.Errorf("who has read what was written ahead would write %d µs below it: %v", session-read.Clock, err)
		}
		own := now - 1_000_000_000
		if w, err = c.NewWrite(t.Context(), WriteOptions{Timestamp: own}); err != nil || w.Timestamp() != own || w.Born() < now {
			t.Errorf("timestamp %d, born %d: %v", w.Timestamp(), w.Born(), err)
		}
		far := now + 3600_000_000
		for field, opts := range map[string]WriteOptions{"timestamp": {Timestamp: far}, "session": {Session: far}} {
			var skewed *SkewedError
			if _, err := c.NewWrite(t.Context(), opts); !errors.As(err, &skewed) || !skewed.Client || skewed.Field != field {
				t.Errorf("%s an hour ahead: %v", field, err)
			}
		}
		if _, err := c.Read(t.Context(), &ReadRequest{Table: cl.current().Table(kit.Rows.ID), Options: ReadOptions{Session: far}}); err == nil {
			t.Error("a read with a session an hour ahead is accepted")
		}
		c.env.Unfit = func() error { return errors.New("off by 9 s from most peers") }
		var skewed *SkewedError
		if _, err := c.NewWrite(t.Context(), WriteOptions{}); !errors.As(err, &skewed) || skewed.Client {
			t.Errorf("with a skewed clock: %v", err)
		}
	})
}

// TestReadsDoNotMoveTheClock: a node whose clock is wrong refuses writes and serves reads.
// Once the clock is right again, so are the timestamps.
func TestReadsDoNotMoveTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wrong := 2 * time.Hour
		cl := newCluster(t, 1, 1, func(_ *Config, env *Env) {
			env.Clock = hlc.New(func() time.Time { return time.Now().Add(wrong) }, 0, 5*time.Second)
			env.Clock.Raise(hlc.FromTime(time.Now().Add(24 * time.Hour)))
		})
		c := cl.nodes[0].coordinator
		if _, err := c.Read(t.Context(), &ReadRequest{Table: cl.current().Table(kit.Rows.ID), Partition: []byte("p")}); err != nil {
			t.Fatal(err)
		}
		wrong = 0
		if w, err := c.NewWrite(t.Context(), WriteOptions{}); err != nil || w.Timestamp() > hlc.FromTime(time.Now()) {
			t.Errorf("a write is stamped %s ahead: %v", time.Until(w.Timestamp().Time()), err)
		}
	})
}

func TestAddRefuses(t *testing.T) {
	cl := newCluster(t, 1, 1, func(cfg *Config, env *Env) { cfg.RowBytes = 100 })
	w, err := cl.nodes[0].coordinator.NewWrite(t.Context(), WriteOptions{Level: quorum.Two})
	if err != nil {
		t.Fatal(err)
	}
	table := w.View().Table(kit.Rows.ID)
	windowed := &schema.TableView{
		Table: &schema.Table{ID: 101, Keyspace: "k", Name: "w"},
		Shape: record.Shape{Table: 101, Window: 24 * time.Hour, Clustering: []record.Component{{Type: types.Timestamp}}},
	}
	var large *TooLargeError
	if _, err := w.Add(table, 0, make([]byte, 50), make([]byte, 51)); !errors.As(err, &large) || large.Bytes != 101 {
		t.Errorf("error %v, want *TooLargeError", err)
	}
	day := func(year int) []byte {
		millis := time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
		suffix, err := windowed.Shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(millis)))
		if err != nil {
			t.Fatal(err)
		}
		return suffix
	}
	windowed.Floor, err = windowed.Shape.WindowOf(day(1990))
	if err != nil {
		t.Fatal(err)
	}
	for year, want := range map[int]bool{1989: true, 1990: false, 1991: false} {
		key, err := windowed.Shape.AppendRowKey(nil, token.Of([]byte("s")), []byte("s"), day(year))
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Add(windowed, token.Of([]byte("s")), key, nil)
		var retired *RetiredError
		if errors.As(err, &retired) != want || want && retired.Floor.Year() != 1990 {
			t.Errorf("a row of %d, floor 1990: error %v", year, err)
		}
	}
	windowed.Retention = schema.Seconds(time.Since(time.Date(1985, 1, 1, 0, 0, 0, 0, time.UTC)))
	for year, retry := range map[int]bool{1984: false, 1985: true} {
		key, _ := windowed.Shape.AppendRowKey(nil, token.Of([]byte("s")), []byte("s"), day(year)) // as above
		_, err = w.Add(windowed, token.Of([]byte("s")), key, nil)
		if retired, ok := errors.AsType[*RetiredError](err); !ok || retired.Reopening != retry {
			t.Errorf("a row of %d, with a period that reaches back to 1985: error %v", year, err)
		}
	}
	w.Release()
	w, err = cl.nodes[0].coordinator.NewWrite(t.Context(), WriteOptions{Level: quorum.Two})
	if err != nil {
		t.Fatal(err)
	}
	put(t, w, "p", 1, "v")
	res, err := w.c.Commit(t.Context(), w)
	var level *quorum.LevelError
	if err != nil || !errors.As(res.Row(0).Err, &level) {
		t.Errorf("level two of one replica: %v, %v", err, res.Row(0).Err)
	}
}
