package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestAdmit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 21)
		nodes := f.cluster(3)
		defer func() { stopAll(nodes) }()
		c := nodes[0].catalog
		good := nodes[1].catalog.Hello()
		good.Boot, good.Ceiling = 7, 7000
		if err := c.Admission.Admit(good); err != nil {
			t.Fatal(err)
		}
		for _, tc := range []struct {
			reason string
			change func(*wire.Hello)
		}{
			{"cluster", func(h *wire.Hello) { h.Cluster = uuid.UUID{9} }},
			{"cluster", func(h *wire.Hello) { h.Cluster = uuid.Nil }},
			{"unknown", func(h *wire.Hello) { h.Node = uuid.UUID{9} }},
			{"store", func(h *wire.Hello) { h.Store = uuid.UUID{9} }},
			{"store", func(h *wire.Hello) { h.Store = uuid.Nil }},
			{"store", func(h *wire.Hello) { h.Boot = 0 }},
			{"boot", func(h *wire.Hello) { h.Boot = 6 }},
			{"boot", func(h *wire.Hello) { h.Start = uuid.UUID{9} }},
			{"ceiling", func(h *wire.Hello) { h.Ceiling = 6999 }},
			{"ceiling", func(h *wire.Hello) { h.Boot, h.Ceiling = 8, 6999 }},
		} {
			h := good
			tc.change(&h)
			counter := c.metrics.refusals.WithLabelValues(tc.reason)
			before := testutil.ToFloat64(counter)
			if err := c.Admission.Admit(h); err == nil || testutil.ToFloat64(counter) != before+1 {
				t.Errorf("%s: %+v: %v", tc.reason, h, err)
			}
		}
		if err := c.Admission.Admit(good); err != nil {
			t.Errorf("the refused hellos changed what is remembered: %v", err)
		}
		fresh := f.node(9)
		lone, err := fresh.open()
		if err != nil {
			t.Fatal(err)
		}
		if err := lone.Admission.Admit(good); !errors.Is(err, ErrNoCatalog) {
			t.Errorf("a node without a cluster admits %v", err)
		}
	})
}

// TestIdentitiesAreRemembered over restarts: a boot number at once, a ceiling that
// rises under one boot number at a bounded rate.
func TestIdentitiesAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 22)
		nodes := f.cluster(2)
		defer func() { stopAll(nodes) }()
		h := nodes[1].catalog.Hello()
		h.Boot = 50
		admit := func(boot uint64, ceiling hlc.Timestamp) error {
			h.Boot, h.Ceiling = boot, ceiling
			return nodes[0].catalog.Admission.Admit(h)
		}
		restart := func() {
			nodes[0].crash()
			nodes[0].start()
		}
		if err := admit(50, 10_000); err != nil {
			t.Fatal(err)
		}
		restart()
		if err := admit(49, 10_000); err == nil {
			t.Error("a lower boot number was admitted after a restart")
		}
		if err := admit(50, 9_999); err == nil {
			t.Error("a lower ceiling was admitted after a restart")
		}
		time.Sleep(time.Minute)
		sets := nodes[0].meta.writes()
		for i := range 1000 {
			if err := admit(50, hlc.Timestamp(10_000+i)); err != nil {
				t.Fatal(err)
			}
		}
		if n := nodes[0].meta.writes() - sets; n < 1 || n > 2 {
			t.Errorf("1000 rising ceilings at once cost %d writes", n)
		}
		var wg sync.WaitGroup
		for i := range uint64(20) {
			wg.Go(func() {
				h := h
				h.Boot = 51 + i
				_ = nodes[0].catalog.Admission.Admit(h) // those that come late are refused
			})
		}
		wg.Wait()
		restart()
		if err := admit(69, 20_000); err == nil {
			t.Error("concurrent hellos left a lower boot number on disk")
		}
		if err := admit(70, 20_000); err != nil {
			t.Error(err)
		}
	})
}

// TestOlderCopyOfADirectory: a node started from a copy is refused as a peer, as a
// proposer and as a voter, since it may have forgotten a promise.
func TestOlderCopyOfADirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 23)
		nodes := f.cluster(3)
		defer func() { stopAll(nodes) }()
		n := nodes[2]
		image, boot, ceiling := n.meta.copy(), n.boot, n.ceiling
		for range 3 {
			n.crash()
			n.start()
			if err := n.catalog.Proposer.Propose(within(t, time.Minute), withKeyspace(fmt.Sprint("k", n.boot))); err != nil {
				t.Fatal(err)
			}
		}
		f.settle(nodes)
		n.crash()
		n.meta, n.boot, n.ceiling = image, boot, ceiling
		n.start()
		h := n.catalog.Hello()
		err := nodes[0].catalog.Admission.Admit(h)
		if refused, ok := errors.AsType[*document.RefusedError](err); !ok || !refused.OlderDirectory {
			t.Errorf("as a peer: %v", err)
		}
		if err := n.catalog.Learner.CatchUp(within(t, 10*time.Second), nodes[0].catalog.Self(), n.catalog.Version()+1); err == nil || !strings.Contains(err.Error(), "older copy") {
			t.Errorf("pulling: %v", err)
		}
		if err := n.catalog.Proposer.Propose(within(t, 10*time.Second), withKeyspace("old")); err == nil {
			t.Error("as a proposer it was answered")
		}
		// With one of the two others gone, its vote would be needed.
		nodes[1].crash()
		err = nodes[0].catalog.Proposer.Propose(within(t, 20*time.Second), withKeyspace("new"))
		var none *document.NoMajorityError
		if !errors.As(err, &none) || none.Alive != 1 {
			t.Errorf("as a voter: %v", err)
		}
	})
}

// TestChaos cuts, crashes and restarts nodes under proposals from all sides. What
// was reported as done stays done, and history has one line.
func TestChaos(t *testing.T) {
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	decided, refused := 0, 0
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			d, r := chaos(t, seed)
			decided, refused = decided+d, refused+r
		})
	}
	t.Logf("%d proposals decided, %d given up", decided, refused)
	if decided == 0 || refused == 0 {
		t.Error("the faults are too strong or too weak to show anything")
	}
}

func chaos(t *testing.T, seed uint64) (decided, refused int) {
	f := newFabric(t, 100+seed)
	nodes := f.cluster(5)
	defer func() { stopAll(nodes) }()
	random := rand.New(rand.NewPCG(seed, 3))
	f.set(func() { f.loss, f.delay = 0.05*random.Float64(), time.Duration(1+random.IntN(200))*time.Millisecond })
	ctx, cancel := context.WithTimeout(context.Background(), 75*time.Second)
	var (
		wg   sync.WaitGroup
		mu   sync.Mutex
		done []string
	)
	for i, n := range nodes {
		wg.Go(func() {
			for k := 0; ctx.Err() == nil; k++ {
				name := fmt.Sprintf("k%d_%d", i, k)
				try, cancel := context.WithTimeout(ctx, 5*time.Second)
				c := f.at(n.address)
				if c == nil {
					cancel()
					_ = conc.Sleep(ctx, time.Second)
					continue
				}
				err := c.Proposer.Propose(try, withColumn(name))
				cancel()
				mu.Lock()
				if err == nil {
					done = append(done, name)
				} else {
					refused++
				}
				mu.Unlock()
				_ = conc.Sleep(ctx, 2*time.Second)
			}
		})
	}
	for ctx.Err() == nil {
		switch random.IntN(4) {
		case 0:
			at := 1 + random.IntN(4)
			mixed := append([]*node(nil), nodes...)
			random.Shuffle(5, func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
			f.cut(mixed[:at], mixed[at:])
		case 1:
			f.set(func() { f.drop = nil })
		default:
			n := nodes[random.IntN(5)]
			n.crash()
			_ = conc.Sleep(ctx, time.Duration(random.IntN(5000))*time.Millisecond)
			n.start()
		}
		_ = conc.Sleep(ctx, time.Duration(random.IntN(8000))*time.Millisecond)
	}
	cancel()
	wg.Wait()
	f.heal()
	f.settle(nodes)
	d := nodes[0].catalog.Document()
	for _, name := range done {
		if d.Schema.Table(schema.KVTable).ColumnNamed(name) == nil {
			t.Errorf("seed %d: %s was reported as done and is not there", seed, name)
		}
	}
	return len(done), refused
}

// withColumn adds a column to dunlin.kv unless it is there: like withKeyspace, but
// cheap however many there are.
func withColumn(name string) func(document.Document) (document.Document, error) {
	return func(d document.Document) (document.Document, error) {
		if d.Schema.Table(schema.KVTable).ColumnNamed(name) != nil {
			return d, document.ErrUnchanged
		}
		kv := *d.Schema.Table(schema.KVTable)
		kv.Columns = append(slices.Clone(kv.Columns), schema.Column{ID: kv.NextColumn, Name: name, Type: types.Blob, Role: schema.Regular})
		kv.NextColumn++
		d.Schema.Tables[1] = &kv
		return d, nil
	}
}

func FuzzHandle(f *testing.F) {
	kinds := []string{callPrepare, callAccept, callPull, callLearn, CallJoin, callStanding, "catalog.other"}
	for i := range kinds {
		f.Add(uint8(i), []byte(`{}`))
		f.Add(uint8(i), []byte(`{"version":2,"ballot":{"round":1},"value":"e30=","format":1,"member":{"id":"x"}}`))
		f.Add(uint8(i), []byte{0xff})
	}
	raw, err := json.Marshal(ballotRequest{Version: schema.Version{Number: 2}, Value: []byte(`{"format":1,"layout":{"members":[{}],"owners":[9]}}`)})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(uint8(1), raw)
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		fab := newFabric(t, 1)
		n := fab.node(1)
		c, err := n.open()
		if err != nil {
			t.Fatal(err)
		}
		n.catalog = c
		if err := n.found(); err != nil {
			t.Fatal(err)
		}
		h := c.Hello()
		before := state(c)
		if _, err := c.Handle(context.Background(), h, kinds[int(kind)%len(kinds)], body); err != nil {
			var typed *wire.ControlError
			if !errors.As(err, &typed) || typed.Kind == "" {
				t.Fatalf("error of no kind: %v", err)
			}
		}
		if state(c) != before && !json.Valid(body) {
			t.Fatal("garbage changed the catalog")
		}
	})
}
