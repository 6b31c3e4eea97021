package antientropy

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// joining is a node that takes half of the ranges of another, which has sealed its rows.
type joining struct {
	*cluster
	source, gains *node
	partitions    []string // that move
}

const (
	joiningPartitions = 12
	joiningDays       = 3
	joiningRows       = joiningPartitions * joiningDays
)

func newJoining(t *testing.T) *joining {
	c := newClusterOf(t, kit.Cluster(t, kit.Members(1), 1, kit.Days).Announce(ring.Plan{Join: []ring.Member{kit.Member(2)}}).Advance())
	j := &joining{cluster: c, source: c.nodes[0], gains: c.nodes[1]}
	for i := 0; len(j.partitions) < joiningPartitions; i++ {
		name := fmt.Sprint("p", i)
		if !overlap.Gains(j.gains.view, overlap.Range{ID: token.Of([]byte(name)).Range()}, j.gains.id) {
			continue
		}
		j.partitions = append(j.partitions, name)
		for day := 1; day <= joiningDays; day++ {
			j.source.apply(t, kit.Days.Entry(name, day, 10, "an event of "+name))
		}
	}
	time.Sleep(time.Minute) // an idle store seals its rows
	return j
}

// staying returns a partition that does not move.
func (j *joining) staying() string {
	for i := 0; ; i++ {
		if name := fmt.Sprint("p", i); !overlap.Gains(j.gains.view, overlap.Range{ID: rangeOf(name)}, j.gains.id) {
			return name
		}
	}
}

// headStart runs only that, to its end.
func (j *joining) headStart(t *testing.T) error {
	h := &headStart{a: j.gains.ae, view: j.gains.view, saving: make(chan struct{}, 1)}
	h.change, _ = streamingChange(h.view)
	return h.run(t.Context())
}

func (j *joining) mustGet(t *testing.T, want int) {
	t.Helper()
	if err := j.headStart(t); err != nil {
		t.Fatal(err)
	}
	if got := len(j.gains.content(t)); got != want {
		t.Fatalf("%d rows have come as packs, want %d", got, want)
	}
}

// complete runs both nodes until the ranges of all partitions are verified.
func (j *joining) complete(t *testing.T) {
	j.until(t, time.Minute, func() bool {
		for _, name := range j.partitions {
			if j.gains.verified(token.Of([]byte(name)).Range(), 0).IsZero() {
				return false
			}
		}
		return true
	})
	if !maps.Equal(j.source.content(t), j.gains.content(t)) {
		t.Error("the replicas differ")
	}
	j.gains.checkClean(t)
}

// onPacks calls f before each request for packs.
func (j *joining) onPacks(f func()) {
	j.intercept = func(_, _ int, kind string, _ []byte) error {
		if kind == message.Packs {
			f()
		}
		return nil
	}
}

func TestHeadStartSendsOnlyUnsealedRowsAsRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		j.source.apply(t, kit.Days.Entry(j.partitions[0], 1+joiningDays, 10, "unsealed"))
		j.complete(t)
		if packed := j.gains.counter(j.gains.ae.metrics.packRowsReceived); packed != joiningRows || j.rows != 1 {
			t.Errorf("%d rows came in packs, and %d as rows", packed, j.rows)
		}
		leaf, _ := record.LeafOf(kit.Days.Key(j.partitions[1], 1))
		if sum, known, err := j.gains.engine.Sealed.SumLeaf(leaf, 0); !known || sum.Keys != 1 || err != nil {
			t.Errorf("a received leaf has no sum: %+v, %v", sum, err)
		}
		names, err := j.gains.Eraser.StoredNames(t.Context(), kit.Days.ID, nil, nil, 1000)
		if err != nil || len(names) != joiningPartitions {
			t.Errorf("%d names, %v", len(names), err)
		}
	})
}

// Three sources have two runs each. The verifications with all of them must compare sums, also if
// the copy is slow: reading the rows would cost nearly as much as streaming them.
func TestHeadStartFromSeveralSourcesReadsNoSealedRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, kit.Cluster(t, kit.Members(3), 3, kit.Days).Announce(ring.Plan{Join: []ring.Member{kit.Member(4)}}).Advance())
		sources, gains := c.nodes[:3], c.nodes[3]
		var partitions []string
		for i := 0; len(partitions) < joiningPartitions; i++ {
			if name := fmt.Sprint("p", i); overlap.Gains(gains.view, overlap.Range{ID: rangeOf(name)}, gains.id) {
				partitions = append(partitions, name)
			}
		}
		write := func(name string, from, to int) {
			var entries [][]byte
			for number := from; number < to; number++ {
				entries = append(entries, record.AppendEntry(nil, eventKey(t, name, number), kit.Fragment(10, "an event")))
			}
			for _, n := range sources {
				n.apply(t, entries...)
			}
		}
		const runs, leafRows = 2, 40
		for run := range runs {
			for _, name := range partitions {
				write(name, run*leafRows/runs, (run+1)*leafRows/runs)
			}
			time.Sleep(time.Minute)
		}
		write(partitions[0], leafRows, leafRows+1) // too little to be sealed
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Packs {
				time.Sleep(5 * time.Second)
			}
			return nil
		}
		c.until(t, 5*time.Minute, func() bool {
			return !slices.ContainsFunc(partitions, func(name string) bool {
				return slices.ContainsFunc(sources, func(n *node) bool { return gains.verified(rangeOf(name), n.number).IsZero() })
			})
		})
		c.checkEqual(t)
		if packed := gains.counter(gains.ae.metrics.packRowsReceived); packed != leafRows*len(partitions) || c.rows != 1 {
			t.Errorf("%d rows came in packs, and %d as rows", packed, c.rows)
		}
		if got := len(gains.engine.Sealed.Offer(0)); got != runs {
			t.Errorf("the new replica has %d runs, want %d", got, runs)
		}
		for _, n := range sources {
			if n.counter(n.ae.metrics.packsSent) == 0 {
				t.Errorf("node %d has sent no pack", n.number)
			}
		}
		for _, n := range c.nodes {
			// Each comparison reads the unsealed row.
			if read := n.counter(n.ae.metrics.rowsRead); read >= leafRows || n.counter(n.ae.metrics.sealedRead) > 0 {
				t.Errorf("node %d has read %d rows", n.number, read)
			}
		}
	})
}

func TestHeadStartHoldsRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		listed := j.source.engine.Sealed.Offer(0)
		addRuns := func() { // enough for several merges
			for day := range 6 {
				j.source.apply(t, kit.Days.Entry(j.staying(), day, 10, strings.Repeat("x", 2<<10)))
				time.Sleep(time.Minute)
			}
		}
		disk := &filling{FS: vfs.NewMem()}
		j.moveTo(t, disk)
		disk.full.Store(true) // so that the copy waits
		time.Sleep(time.Minute)
		var source sync.WaitGroup
		defer source.Wait()
		source.Go(func() {
			addRuns()
			disk.full.Store(false)
		})
		j.mustGet(t, joiningRows)
		addRuns()
		if slices.Contains(j.source.engine.Sealed.Offer(0), listed[0]) {
			t.Error("the run is not merged after the copy")
		}
	})
}

func TestHeadStartLeavesIndexedTablesToSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		indexed := withIndex(j.catalog).View()
		for _, n := range j.nodes {
			if err := n.Adopt(t.Context(), indexed); err != nil {
				t.Fatal(err)
			}
			n.view = indexed
		}
		j.complete(t)
		if sent := j.source.counter(j.source.ae.metrics.packsSent); sent > 0 || j.rows != joiningRows {
			t.Errorf("%d packs were sent, and %d rows", sent, j.rows)
		}
	})
}

func withIndex(c kit.Catalog) kit.Catalog {
	return c.WithSchema(schema.CreateIndex(kit.Days.Keyspace, kit.Days.Name, schema.Index{Name: "by_value", Column: kit.Column})(c.Schema))
}

func TestHeadStartLeavesOutWhatTombstonesShadow(t *testing.T) {
	deletion := record.Deletion{Timestamp: 20, Seconds: 1}
	t.Run("partition", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			j := newJoining(t)
			j.source.apply(t, kit.Days.HeadEntry(j.partitions[0], record.Head{Deletion: deletion}))
			// A row that comes after its tombstone does not mark its leaf.
			for day := 10; day < 50; day++ {
				j.source.apply(t, kit.Days.Entry(j.partitions[0], day, 10, "deleted"))
			}
			time.Sleep(time.Minute)
			j.mustGet(t, joiningRows-joiningDays)
		})
	})
	t.Run("expired cell", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			j := newJoining(t)
			cell := record.Cell{Column: kit.Column, Timestamp: 20, TTL: 1, Expiry: time.Now().Unix() + 1, Value: []byte("brief")}
			row := record.Row{Cells: []record.Cell{cell}}
			j.source.apply(t, record.AppendEntry(nil, kit.Days.Key(j.partitions[0], 1), row.Append(nil)))
			time.Sleep(2 * time.Second)
			j.mustGet(t, joiningRows-1)
		})
	})
	t.Run("row", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			j := newJoining(t)
			tombstone := record.Row{Deletion: deletion}
			j.source.apply(t, record.AppendEntry(nil, kit.Days.Key(j.partitions[0], 1), tombstone.Append(nil)))
			j.mustGet(t, joiningRows-1)
		})
	})
}

func TestHeadStartSendsNothingFromQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		j.source.Quarantine.Note(token.Of([]byte(j.partitions[0])).Range(), record.ErrCorrupt)
		j.mustGet(t, joiningRows-joiningDays)
	})
}

func TestHeadStartCopiesNothingTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		j.mustGet(t, joiningRows)
		j.gains.close(t)
		j.open(t, j.gains)
		j.onPacks(func() { t.Error("packs are asked for again") })
		j.mustGet(t, joiningRows)
		j.complete(t)
	})
}

func TestHeadStartMarksArrivals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		var mark atomic.Uint64
		j.onPacks(func() { mark.Store(uint64(j.gains.engine.MarkArrival())) })
		j.mustGet(t, joiningRows)
		key := kit.Days.Key(j.partitions[0], 1)
		cursor, err := j.gains.engine.CursorSince(key, append(bytes.Clone(key), 0), storage.Arrival(mark.Load()))
		if err != nil {
			t.Fatal(err)
		}
		defer cursor.Close()
		if !cursor.Seek(key) {
			t.Error("a received row is not among the arrivals")
		}
	})
}

func TestReceptionFollowsTheCatalog(t *testing.T) {
	leaf, _ := record.LeafOf(kit.Days.Key("p", 2))
	for name, next := range map[string]func(kit.Catalog) kit.Catalog{
		"retention": func(c kit.Catalog) kit.Catalog { return c.Raise(kit.Days.ID, leaf.Window) },
		"drop":      func(c kit.Catalog) kit.Catalog { return c.Drop(kit.Days) },
		"cutover":   kit.Catalog.Advance,
		"index":     withIndex,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newJoining(t)
				run, err := j.gains.ReceivePacks(j.gains.view)
				if err != nil {
					t.Fatal(err)
				}
				defer run.Close()
				if rows, err := run.Add(t.Context(), j.firstPack(t)); rows == 0 || err != nil {
					t.Fatalf("%d rows, %v", rows, err)
				}
				if err := j.gains.Adopt(t.Context(), next(j.catalog).View()); err != nil {
					t.Fatal(err)
				}
				if err := run.Install(t.Context()); err == nil || j.gains.engine.Sealed.Bytes() > 0 {
					t.Errorf("an outdated piece was installed: %v", err)
				}
			})
		})
	}
}

// firstPack returns one of the first day.
func (j *joining) firstPack(t *testing.T) []byte {
	run := j.source.engine.Sealed.Offer(0)[0]
	page, err := j.source.engine.Sealed.ReadPacks(run, nil, 1<<20, func(record.Leaf) bool { return true })
	if err != nil || len(page.Packs) == 0 {
		t.Fatalf("%d packs, %v", len(page.Packs), err)
	}
	return page.Packs[0]
}

// Whatever a changed byte makes of a pack, what is accepted can be read, and a repetition is refused.
func TestReceptionChecksPacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		pack, refused := j.firstPack(t), 0
		for i := range pack {
			run, err := j.gains.ReceivePacks(j.gains.view)
			if err != nil {
				t.Fatal(err)
			}
			changed := bytes.Clone(pack)
			changed[i] ^= 0x11
			rows, err := run.Add(t.Context(), changed)
			if err != nil {
				refused++
			}
			if _, err := run.Add(t.Context(), changed); rows > 0 && err == nil {
				t.Error("a pack was taken twice")
			}
			if err := cmp.Or(run.Install(t.Context()), run.Close()); err != nil {
				t.Fatal(err)
			}
		}
		if len(j.gains.content(t)) == 0 || refused == 0 {
			t.Errorf("%d of %d packs were refused", refused, len(pack))
		}
	})
}
