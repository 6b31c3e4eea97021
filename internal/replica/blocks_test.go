package replica

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// blockRows are enough for a block, and too few for two.
const blockRows = 100

// forEvents is a fixture with a clock and notes, which has been running for a minute. It needs a synctest bubble.
func forEvents(t *testing.T, committers int) *fixture {
	store := kit.Store()
	store.Committers = committers
	f := &fixture{engine: kit.Open(t, vfs.NewMem(), store), first: kit.Cluster(t, kit.Members(1), 1, kit.Days)}
	clock := hlc.New(time.Now, 0, 5*time.Second)
	var err error
	f.Replica, err = New(DefaultConfig(), Env{
		Engine: f.engine, Self: self, View: f.first.View, Clock: clock, Horizon: func(token.RangeID) int64 { return 0 },
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
		Logger:  kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.stop(t) })
	clock.Raise(hlc.FromTime(time.Now().Add(24 * time.Hour)))
	time.Sleep(time.Minute)
	return f
}

func nowMicros() int64 { return time.Now().UnixMicro() }

// appended is a client's append of entries, which its coordinator has just accepted.
func appended(entries ...[]byte) wire.Group {
	g := group(entries...)
	g.Born = hlc.FromTime(time.Now())
	g.Place, g.Ordered = g.Born, true
	return g
}

// packed is a group with blocks in place of its dense partitions.
func packed(g wire.Group) wire.Group {
	built := new(storage.BlockBuilder).Build(g.Entries, func(uint32) storage.BlockUse { return storage.EventBlocks })
	g.Entries = built.Rows
	for _, block := range built.Blocks {
		g.Blocks = append(g.Blocks, block.Encoded)
		g.PackedBytes += block.EntriesSize
	}
	return g
}

// send applies a group with a deadline, which the reads for its acknowledgement need.
func (f *fixture) send(g wire.Group) wire.Verdict {
	heard := make(wire.Verdicts, 1)
	f.Apply(peer, g, time.Now().Add(time.Minute), heard, 0)
	return <-heard
}

// wantBlocks compares the rows in whole blocks, and those of decoded blocks by reason.
func (f *fixture) wantBlocks(t *testing.T, whole int, decoded map[fallback]int) {
	t.Helper()
	if got := testutil.ToFloat64(f.metrics.blockRows); got != float64(whole) {
		t.Errorf("%v rows are in whole blocks, want %d", got, whole)
	}
	for why := noFallback + 1; why < fallbacks; why++ {
		if got := testutil.ToFloat64(f.metrics.decodedRows[why]); got != float64(decoded[why]) {
			t.Errorf("%v rows were decoded for the reason %s, want %d", got, fallbackNames[why], decoded[why])
		}
	}
}

// tail returns the events with ingest times up to 100 ms ago, and closes those times.
func (f *fixture) tail(t *testing.T) (rows []byte) {
	t.Helper()
	q := wire.ChangesRequest{Version: 1, Table: schema.EventsTable, Ranges: token.AllRanges(), To: hlc.FromTime(time.Now()), Now: time.Now().Unix()}
	for {
		a := f.Changes(t.Context(), peer, &q)
		if a.Verdict.Code != wire.OK {
			t.Fatal(a.Verdict.Err())
		}
		if rows = append(rows, a.Rows...); !a.More {
			return rows
		}
		q.From = a.Last
	}
}

// shown is all that a replica shows of some streams.
type shown struct {
	Reads    map[string]record.Digest
	Tail     uint64 // a hash
	Names    string
	Tallies  map[string]uint64
	Sums     map[string]record.Digest // of the leaves
	Expiring map[string]bool
	Hot      int // partitions
}

func (f *fixture) show(t *testing.T, streams []string) shown {
	t.Helper()
	s := shown{
		Reads: map[string]record.Digest{}, Tallies: map[string]uint64{}, Sums: map[string]record.Digest{}, Expiring: map[string]bool{},
		Tail: xxhash.Sum64(f.tail(t)),
	}
	now := time.Now().Unix()
	s.Names = string(f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: schema.EventsTable, Ranges: token.AllRanges(), Now: now}).Names)
	for _, stream := range streams {
		a := f.Read(t.Context(), peer, &wire.ReadRequest{Version: 1, Table: schema.EventsTable, Partition: []byte(stream), Digest: true, Now: now})
		leaf, _ := record.LeafOf(kit.Event{Stream: stream}.Key())
		q := f.query()
		q.Cut, q.Ranges = now, []tally.Range{{ID: leaf.Range}}
		readings, err := f.Sums.Read(t.Context(), peer, q)
		sum, _, sumErr := f.engine.Sealed.SumLeaf(leaf, 1<<30)
		if err := errors.Join(a.Verdict.Err(), err, sumErr); err != nil || a.More {
			t.Fatalf("stream %s: more %v, %v", stream, a.More, err)
		}
		s.Reads[stream] = a.Digest
		s.Tallies[stream], s.Sums[stream] = readings[0].Sum, sum.Sum
		s.Expiring[stream] = f.Leaves.MayHaveGarbage(leaf, now+3600)
	}
	s.Hot = len(f.Writes.Loads(schema.EventsTable))
	return s
}

// eventWrites draws writes to some streams.
type eventWrites struct {
	*rand.Rand
	streams []string
	repeats bool // ids may repeat, and there are deletions
	next    int  // an event's number that is unused
}

func (h *eventWrites) draw() wire.Group {
	var entries [][]byte
	for _, stream := range h.streams {
		// Timestamps arrive out of order.
		e := kit.Event{Stream: stream, Number: h.next, Timestamp: nowMicros() - h.Int64N(50_000), Data: fmt.Sprint(h.Uint32())}
		if h.repeats {
			e.Number, e.Restricted = h.IntN(h.next+1), h.IntN(3) == 0
		}
		if !e.Restricted && h.IntN(8) == 0 {
			e.Expiry = time.Now().Unix() + 600
		}
		switch kind := h.IntN(12); {
		case kind == 0 && h.repeats:
			entries = append(entries, e.Deletion())
		case kind == 1 && h.repeats:
			entries = append(entries, e.StreamDeletion())
		case kind < 4:
			entries = append(entries, e.Entries(h.IntN(5))...)
		case kind < 9:
			entries = append(entries, e.Entries(90+h.IntN(150))...)
		}
	}
	h.next += 240
	return appended(entries...)
}

// TestBlocksEqualRows gives one replica rows, and another any mix of blocks and rows.
func TestBlocksEqualRows(t *testing.T) {
	var whole, decoded float64
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) {
			h := eventWrites{Rand: rand.New(rand.NewPCG(seed, 0)), streams: []string{"a", "b", "c", "d"}, repeats: seed%2 == 1}
			plain, mixed := forEvents(t, 1), forEvents(t, 1+int(seed%3))
			for step := range 8 {
				g := h.draw()
				want := plain.send(g)
				if h.IntN(4) > 0 {
					g = packed(g)
				}
				got := mixed.send(g)
				if got.Code != wire.OK || !maps.Equal(maps.Collect(got.Newer.All()), maps.Collect(want.Newer.All())) {
					t.Fatalf("seed %d, step %d: the verdict is %+v, want %+v", seed, step, got, want)
				}
				time.Sleep(time.Duration(h.IntN(20)) * time.Millisecond)
			}
			for _, wait := range []time.Duration{time.Second, time.Minute} { // the open run is closed in between
				time.Sleep(wait)
				got, want := mixed.show(t, h.streams), plain.show(t, h.streams)
				if h.repeats {
					got.Sums, want.Sums = nil, nil // a row counts once for each run that has it
				}
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("seed %d, after %s:\n got %+v\nwant %+v", seed, wait, got, want)
				}
			}
			whole += testutil.ToFloat64(mixed.metrics.blockRows)
			decoded += testutil.ToFloat64(mixed.metrics.decodedRows[storageRefuses]) + testutil.ToFloat64(mixed.metrics.decodedRows[newerStored])
		})
	}
	if whole == 0 || decoded == 0 {
		t.Errorf("%v rows were in whole blocks, and %v in decoded ones: the histories must have both", whole, decoded)
	}
}

func TestBlockUnderSomethingNewer(t *testing.T) {
	for name, c := range map[string]struct {
		held  func(kit.Event) wire.Group
		named int
	}{
		"a deleted stream": {func(e kit.Event) wire.Group { return group(e.StreamDeletion()) }, blockRows},
		"a deleted event":  {func(e kit.Event) wire.Group { return group(e.Deletion()) }, 1},
		"a row":            {func(e kit.Event) wire.Group { return group(e.Entry()) }, 1},
		"a block":          {func(e kit.Event) wire.Group { return packed(appended(e.Entries(blockRows)...)) }, blockRows - 70},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, newer := forEvents(t, 2), nowMicros()
				f.send(c.held(kit.Event{Stream: "s", Number: 70, Timestamp: newer, Data: "2"}))
				v := f.send(packed(appended(kit.Event{Stream: "s", Timestamp: newer - 1, Data: "1"}.Entries(blockRows)...)))
				named := maps.Collect(v.Newer.All())
				if len(named) != c.named || named[wire.RowIDOf(kit.Event{Stream: "s", Number: 70}.Key())] != hlc.Timestamp(newer) {
					t.Errorf("the acknowledgement (%s) names %d rows, want %d", v.Code, len(named), c.named)
				}
				if got := testutil.ToFloat64(f.metrics.decodedRows[newerStored]); got != blockRows {
					t.Errorf("%v rows were decoded", got)
				}
			})
		})
	}
}

func TestWritesUnderANewerBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, newer := forEvents(t, 2), nowMicros()
		f.send(packed(appended(kit.Event{Stream: "s", Timestamp: newer, Data: "2"}.Entries(blockRows)...)))
		f.wantBlocks(t, blockRows, nil)
		older := kit.Event{Stream: "s", Number: 70, Timestamp: newer - 1, Data: "1"}
		for name, entry := range map[string][]byte{"a row": older.Entry(), "a stream's deletion": older.StreamDeletion()} {
			if got := f.newerThan(t, entry); got != hlc.Timestamp(newer) {
				t.Errorf("for %s, the acknowledgement names %d, want %d", name, got, newer)
			}
		}
	})
}

// TestOvertakenBlocksStayWhole: each block of a stream arrives after all newer ones, so that many share slots with them.
func TestOvertakenBlocksStayWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocks = 32
		f := forEvents(t, 8)
		for i := blocks; i > 0; i-- {
			e := kit.Event{Stream: "s", Number: i * blockRows, Timestamp: nowMicros() + int64(i), Data: "1"}
			if v := f.send(packed(appended(e.Entries(blockRows)...))); v != (wire.Verdict{}) {
				t.Fatalf("block %d: %+v", i, v)
			}
		}
		f.wantBlocks(t, blocks*blockRows, nil)
		if testutil.ToFloat64(f.metrics.checkedRows) == 0 {
			t.Error("no row has shared a slot")
		}
	})
}

func TestRestrictedBlockReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := forEvents(t, 1)
		for i, data := range []string{"first", "second"} {
			e := kit.Event{Stream: "s", Timestamp: nowMicros(), Data: data, Restricted: true}
			f.mustApply(t, packed(appended(e.Entries(blockRows)...)))
			f.wantBlocks(t, (i+1)*blockRows, nil)
			time.Sleep(time.Minute) // the open run is closed, so that the next block overlaps none
		}
		a := f.Read(t.Context(), peer, &wire.ReadRequest{Version: 1, Table: schema.EventsTable, Partition: []byte("s")})
		for row := range (&plannedBlock{entries: a.Rows}).each {
			var r record.Row
			if err := record.DecodeRow(row.value, &r); err != nil || string(r.CellsOf(schema.EventsData)[0].Value) != "first" {
				t.Fatalf("a row is %+v: %v", r, err)
			}
		}
		if a.Live != blockRows {
			t.Errorf("%d rows are live", a.Live)
		}
	})
}

// TestBlockAndItsHintCountOnce in either order. A late block that is no repeat stays whole.
func TestBlockAndItsHintCountOnce(t *testing.T) {
	for _, blockFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := forEvents(t, 1)
			write := appended(kit.Event{Stream: "p", Timestamp: nowMicros(), Data: "1"}.Entries(blockRows)...)
			copies := []wire.Group{packed(write), {Version: 1, Born: write.Born, Count: write.Count, Entries: write.Entries}}
			if !blockFirst {
				slices.Reverse(copies)
			}
			time.Sleep(3 * time.Second)
			f.send(copies[0])
			sum := f.sum(t)
			if v := f.send(copies[1]); v != (wire.Verdict{}) || sum == 0 || f.sum(t) != sum {
				t.Errorf("the second copy has the verdict %+v, and the sum has gone from %x to %x", v, sum, f.sum(t))
			}
			if blockFirst {
				f.wantBlocks(t, blockRows, nil)
			} else {
				f.wantBlocks(t, 0, map[fallback]int{repeatsHint: blockRows})
			}
		})
	}
}

// TestBlockBehindTheWatermarkGetsNotes, by which its events reach tails and groups even if no other replica has them.
func TestBlockBehindTheWatermarkGetsNotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := forEvents(t, 1)
		write := packed(appended(kit.Event{Stream: "s", Timestamp: nowMicros(), Data: "1"}.Entries(blockRows)...))
		time.Sleep(200 * time.Millisecond)
		f.tail(t)
		if v := f.send(write); v.Code != wire.Late {
			t.Errorf("the verdict is %+v", v)
		}
		f.wantBlocks(t, 0, map[fallback]int{behindWatermark: blockRows})
		prefix := []byte("\x00\x00\x00\x00late/")
		cursor, err := f.engine.Cursor(prefix, record.After(bytes.Clone(prefix)))
		if err != nil {
			t.Fatal(err)
		}
		defer cursor.Close()
		notes := 0
		for ok := cursor.Seek(prefix); ok; ok = cursor.Next() {
			notes++
		}
		if notes != blockRows {
			t.Errorf("%d events have notes", notes)
		}
	})
}

// dayBlock is a group with one block of kit.Days, whose rows have a value.
func dayBlock(version uint64, value string) wire.Group {
	var entries [][]byte
	for i := range blockRows {
		key := kit.Days.Key("p", 1)
		key[len(key)-1] += byte(i) // some milliseconds later
		entries = append(entries, record.AppendEntry(nil, key, kit.Fragment(nowMicros(), value)))
	}
	g := packed(born(hlc.FromTime(time.Now()), entries...))
	g.Version = version
	return g
}

func TestBlockOfAnIndexedTableGetsEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newIndexed(t, forEvents(t, 1), kit.Days)
		x.create()
		x.settle()
		x.mustApply(t, dayBlock(x.catalog.Version.Number, "wanted"))
		x.wantBlocks(t, 0, map[fallback]int{tableIndexed: blockRows})
		x.want("wanted", blockRows)
	})
}

func TestBlocksMeetTheChecksOfRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := forEvents(t, 2)
		window, _ := record.KeyWindow(kit.Days.Key("p", 1))
		raised := f.first.Raise(kit.Days.ID, window+1)
		if err := f.Adopt(t.Context(), raised.View()); err != nil {
			t.Fatal(err)
		}
		f.mustApply(t, dayBlock(2, "v"))
		if retired := testutil.ToFloat64(f.metrics.retiredRows); retired != blockRows || f.sum(t) == 0 {
			t.Errorf("below the floor, %v rows were dropped, and the sum is %x", retired, f.sum(t))
		}
		f.mustRaise(t, hlc.FromTime(time.Now()))
		if v := f.send(dayBlock(2, "v")); v.Code != wire.Fenced {
			t.Errorf("below the fence: %+v", v)
		}
		if err := f.Adopt(t.Context(), raised.Move().View()); err != nil {
			t.Fatal(err)
		}
		if v := f.send(dayBlock(2, "v")); v.Code != wire.StaleCatalog {
			t.Errorf("by an older catalog: %+v", v)
		}
		f.wantBlocks(t, 0, nil)
	})
}

// TestBadBlockFailsItsGroup before anything of the group is stored.
func TestBadBlockFailsItsGroup(t *testing.T) {
	for name, spoil := range map[string]func(g *wire.Group, block []byte){
		"a flipped bit": func(_ *wire.Group, block []byte) { block[len(block)/2] ^= 1 },
		"a wrong size":  func(g *wire.Group, _ []byte) { g.PackedBytes-- },
		"other rows than it says": func(g *wire.Group, block []byte) {
			end := len(block) - 8
			block[end-1] ^= 1 // in the sum of its entries' hashes
			binary.LittleEndian.PutUint64(block[end:], xxhash.Sum64(block[:end]))
			g.Born -= repeatAge // so that it is decoded
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := forEvents(t, 1)
				events := func(stream string, count int) [][]byte {
					return kit.Event{Stream: stream, Timestamp: nowMicros(), Data: "1"}.Entries(count)
				}
				good := packed(appended(slices.Concat(events("a", blockRows), events("b", 1), events("c", blockRows))...))
				bad := good
				bad.Blocks = [][]byte{good.Blocks[0], bytes.Clone(good.Blocks[1])}
				spoil(&bad, bad.Blocks[1])
				for _, c := range []struct {
					group wire.Group
					code  wire.Code
					rows  int
				}{{bad, wire.Failed, 0}, {good, wire.OK, good.Count}} {
					v, rows := f.send(c.group), 0
					for _, stream := range []string{"a", "b", "c"} {
						rows += f.count(t, schema.EventsTable, stream)
					}
					if v.Code != c.code || rows != c.rows {
						t.Errorf("the verdict is %+v with %d rows, want %s with %d", v, rows, c.code, c.rows)
					}
				}
			})
		})
	}
}
