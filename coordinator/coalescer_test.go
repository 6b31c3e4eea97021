package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// job is a write of some client in a test.
type job struct {
	opts   WriteOptions
	add    func(w *Write)
	cancel time.Duration // after which its client is gone; 0: it stays
}

// outcome is what a client was told, and when.
type outcome struct {
	err  string // of all rows
	took time.Duration
}

// run commits a job.
func (n *node) run(t *testing.T, j *job) (o outcome) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if j.cancel > 0 {
		defer time.AfterFunc(j.cancel, cancel).Stop()
	}
	start := time.Now()
	w, err := n.coordinator.NewWrite(ctx, j.opts)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Release()
	j.add(w)
	result, err := w.c.Commit(ctx, w)
	if err != nil {
		return outcome{fmt.Sprint("nothing was sent: ", err), time.Since(start)}
	}
	for i := range result.Rows() {
		o.err += fmt.Sprint(result.Row(i).Err, "; ")
		if r := result.Row(i).Receipt; (r != nil) != j.opts.Receipt || r != nil && r.Timestamp != w.Timestamp() {
			t.Errorf("receipt %+v of a write at %d that asked for one: %t", r, w.Timestamp(), j.opts.Receipt)
		}
	}
	o.took = time.Since(start)
	return o
}

// together commits jobs that come at the same moment.
func (n *node) together(t *testing.T, jobs []job) []outcome {
	t.Helper()
	c := n.coordinator
	c.coalescer.join(&Write{}) // so that none of them is the first
	out := make([]outcome, len(jobs))
	ended := make(chan struct{})
	for i := range jobs {
		go func() {
			out[i] = n.run(t, &jobs[i])
			ended <- struct{}{}
		}()
	}
	synctest.Wait()
	for rest := c.coalescer.take(nil)[1:]; len(rest) > 0; {
		rest = c.sendBatch(rest)
	}
	for range jobs {
		<-ended
	}
	return out
}

// TestWritesShareADelivery where they can, and none is larger than a group may be.
func TestWritesShareADelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, func(cfg *Config, env *Env) { cfg.GroupBytes = 4000 })
		var jobs []job
		for i := range 64 {
			jobs = append(jobs, job{add: func(w *Write) { put(t, w, fmt.Sprint("p", i), 1, string(make([]byte, 200))) }})
			jobs[i].opts.Receipt = i%2 == 0
		}
		jobs[7].opts.Level, jobs[8].opts.Timeout = quorum.All, time.Second
		for i, o := range cl.nodes[0].together(t, jobs) {
			if o.err != "<nil>; " {
				t.Errorf("write %d: %s", i, o.err)
			}
		}
		if n := cl.nodes[1]; n.applies != 6 || n.largest > 4000 { // 62 rows of 240 bytes, and two of other terms
			t.Errorf("%d groups came, the largest of %d bytes", n.applies, n.largest)
		}
	})
}

// TestRowsHearOfTheirOwnGroups, whatever writes these are shared with.
func TestRowsHearOfTheirOwnGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 5, 3, nil)
		cl.nodes[4].behave(func(n *node) { n.dead = true })
		var jobs []job
		for i := range 20 {
			jobs = append(jobs, job{opts: WriteOptions{Level: quorum.All}, add: func(w *Write) {
				for k := range 5 {
					put(t, w, fmt.Sprint("p", (i*7+k*3)%40), i, "v")
				}
			}})
		}
		for i, o := range cl.nodes[0].together(t, jobs) {
			want := ""
			for k := range 5 {
				err := "<nil>; "
				for j := range 3 {
					if cl.replica(fmt.Sprint("p", (i*7+k*3)%40), j) == cl.nodes[4] {
						err = "coordinator: unavailable: need 3 replicas, 2 alive; "
					}
				}
				want += err
			}
			if o.err != want {
				t.Errorf("write %d: %s, want %s", i, o.err, want)
			}
		}
	})
}

// TestCompanyChangesNothing: whatever is wrong with some replicas, and whatever others ask for
// or do, each client hears what it hears when it writes alone, as soon, and the same is stored
// and left to hints.
func TestCompanyChangesNothing(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(150) {
		alone, stored := outcomes(t, seed, false)
		shared, storedShared := outcomes(t, seed, true)
		for i, o := range shared {
			if o != alone[i] {
				t.Errorf("seed %d, write %d: alone %+v, in company %+v", seed, i, alone[i], o)
			}
			seen[o.err]++
		}
		if !maps.Equal(stored, storedShared) {
			t.Errorf("seed %d: after writes alone nodes have %v, and else %v", seed, stored, storedShared)
		}
	}
	if len(seen) < 10 {
		t.Errorf("only these outcomes were seen: %v", seen)
	}
}

// outcomes is how a seed's writes end, and what the nodes have then.
func outcomes(t *testing.T, seed uint64, company bool) (out []outcome, stored map[string]int) {
	synctest.Test(t, func(t *testing.T) {
		cl, jobs := faultyCluster(t, rand.New(rand.NewPCG(seed, 1)))
		if company {
			out = cl.nodes[0].together(t, jobs)
		} else {
			for i := range jobs {
				out = append(out, cl.nodes[0].run(t, &jobs[i]))
				time.Sleep(time.Minute)
			}
		}
		time.Sleep(time.Minute)
		stored = map[string]int{}
		for i, n := range cl.nodes {
			n.behave(func(n *node) {
				for key := range n.rows {
					stored[fmt.Sprintf("%d has %x", i, key)] = 1
				}
				for target, rows := range n.kept {
					stored[fmt.Sprintf("%d has hints for %s", i, target)] = rows
				}
			})
		}
	})
	return out, stored
}

// faultyCluster draws a cluster of which some nodes have faults, and writes to it.
func faultyCluster(t *testing.T, draw *rand.Rand) (*cluster, []job) {
	cl := newCluster(t, 6, 3, func(cfg *Config, env *Env) { cfg.GroupBytes = 2000 })
	for i, n := range cl.nodes {
		n.behave(func(n *node) {
			n.delay = time.Duration(i+1) * 10 * time.Millisecond
			switch draw.IntN(12) {
			case 0:
				n.dead = true
			case 1:
				n.hangs = true
			case 2:
				n.readOnly = true
			case 3:
				n.refuses = &wire.Verdict{Code: wire.Overloaded, Detail: "busy"}
			case 4:
				n.delay += 1500 * time.Millisecond
			}
			if draw.IntN(2) == 0 {
				n.dropped = schema.KVTable
			}
		})
	}
	jobs := make([]job, 2+draw.IntN(30))
	for i := range jobs {
		j := &jobs[i]
		j.opts = WriteOptions{Receipt: draw.IntN(4) == 0, Level: []quorum.Level{quorum.Quorum, quorum.Quorum, quorum.Quorum, quorum.All, quorum.One}[draw.IntN(5)]}
		if draw.IntN(4) == 0 {
			j.opts.Timeout = time.Second
		}
		if draw.IntN(4) == 0 {
			j.cancel = time.Duration(1+draw.IntN(60))*time.Millisecond + time.Microsecond
		}
		partition, kind := fmt.Sprint("p", draw.IntN(50)), draw.IntN(6)
		j.add = func(w *Write) {
			switch kind {
			case 0:
				addRow(t, w, partition, i, &record.Row{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: 1}})
			case 1:
				putValue(t, w, partition)
			default:
				put(t, w, partition, i, "value")
			}
		}
	}
	return cl, jobs
}

// putValue adds a row of another table than put does.
func putValue(t *testing.T, w *Write, partition string) {
	t.Helper()
	table, tok := w.View().Table(schema.KVTable), token.Of([]byte(partition))
	key, err := table.Shape.AppendRowKey(nil, tok, []byte(partition), nil)
	if err != nil {
		t.Fatal(err)
	}
	row := record.Row{Liveness: record.Liveness{Timestamp: int64(w.Timestamp())}}
	if _, err := w.Add(table, tok, key, row.Append(nil)); err != nil {
		t.Fatal(err)
	}
}

// TestWhoGivesUpBeforeItLeaves may be written all the same, and hears so.
func TestWhoGivesUpBeforeItLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		all(cl.nodes, func(n *node) { n.delay = time.Second }) // else it may hear that it is stored
		c := cl.nodes[0].coordinator
		c.coalescer.join(&Write{})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		ended := make(chan error)
		go func() {
			w, err := c.NewWrite(ctx, WriteOptions{})
			if err != nil {
				t.Error(err)
			}
			defer w.Release()
			put(t, w, "p", 1, "v")
			result, err := w.c.Commit(ctx, w)
			ended <- errors.Join(err, resErr(result))
		}()
		synctest.Wait()
		c.sendBatch(c.coalescer.take(nil)[1:])
		var late *quorum.TimeoutError
		if err := <-ended; !errors.As(err, &late) || !late.Write {
			t.Errorf("error %v", err)
		}
		time.Sleep(2 * time.Second)
		if len(cl.nodes[1].stored()) != 1 {
			t.Error("the row was not written")
		}
	})
}

// slowLiveness takes its time to say who is alive.
type slowLiveness struct{ Liveness }

func (l slowLiveness) Alive(id ring.NodeID) bool {
	time.Sleep(time.Millisecond)
	return l.Liveness.Alive(id)
}

// TestWhoGivesUpWhileItLeaves hears of no success: nobody was asked yet.
func TestWhoGivesUpWhileItLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, func(_ *Config, env *Env) { env.Liveness = slowLiveness{env.Liveness} })
		all(cl.nodes, func(n *node) { n.delay = time.Second })
		add := func(w *Write) { put(t, w, "p", 1, "v") }
		out := cl.nodes[0].together(t, []job{{add: add}, {add: add, cancel: time.Nanosecond}})
		if want := "coordinator: timeout: need 2 acknowledgements, got 0; the write may have been applied; "; out[1].err != want {
			t.Errorf("who gave up hears %s", out[1].err)
		}
	})
}
