package coordinator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	events "github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// tap is Peers and Hints that keep all groups, and answer at once.
type tap struct {
	*cluster
	answer func(g tapped) wire.Code // nil: OK

	mu   sync.Mutex // guards seen
	seen []tapped
}

type tapped struct {
	wire.Group
	to ring.NodeID
}

func newTap(tb testing.TB, nodes int, change func(*Config)) (*tap, *Coordinator) {
	p := &tap{}
	p.cluster = newCluster(tb, nodes, min(nodes, 3), func(cfg *Config, env *Env) {
		if env.Peers, env.Hints = p, p; change != nil {
			change(cfg)
		}
	})
	return p, p.nodes[0].coordinator
}

func (p *tap) Keep(to ring.NodeID, g *wire.Group) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen = append(p.seen, tapped{*g, to})
	p.seen[len(p.seen)-1].Entries = bytes.Clone(g.Entries)
}

// Apply never answers for wire.Timeout.
func (p *tap) Apply(to ring.NodeID, g *wire.Group, _ time.Time, sink wire.Sink, tag uint32) uint32 {
	p.Keep(to, g)
	code := wire.OK
	if p.answer != nil {
		code = p.answer(tapped{*g, to})
	}
	if code != wire.Timeout {
		sink.Done(tag, wire.Verdict{Code: code})
	}
	return 0
}

// begin makes a write of entries.
func begin(c *Coordinator, opts WriteOptions, entries ...[]byte) (*Write, error) {
	w, err := c.NewWrite(context.Background(), opts)
	for i := 0; i < len(entries) && err == nil; i++ {
		err = addEntry(w, entries[i])
	}
	return w, err
}

func addEntry(w *Write, entry []byte) error {
	key, fragment, _, _ := record.NextEntry(entry)
	k, _ := record.ParseKey(key)
	_, err := w.Add(w.View().Table(k.Table), k.Token, key, fragment)
	return err
}

// drawEntry is any part of a mutation.
func drawEntry(t *rapid.T, partition string) []byte {
	table := rapid.SampledFrom([]kit.Table{kit.Rows, kit.Days}).Draw(t, "table")
	number, gone := rapid.IntRange(1, 4).Draw(t, "row"), record.Deletion{Timestamp: 1, Seconds: 1}
	switch rapid.IntRange(0, 4).Draw(t, "kind") {
	case 0:
		return table.HeadEntry(partition, record.Head{Deletion: gone})
	case 1:
		return table.HeadEntry(partition, record.Head{Static: record.Row{Cells: []record.Cell{{Column: 4, Timestamp: 2, Value: []byte("s")}}}})
	case 2:
		return record.AppendEntry(nil, table.Key(partition, number), (&record.Row{Deletion: gone}).Append(nil))
	}
	return table.Entry(partition, number, 2, strings.Repeat("v", rapid.IntRange(0, 300).Draw(t, "bytes")))
}

// mutations counts entries by partition, and tells whether they are in order, and only delete.
func mutations(entries []byte) (rows map[partition]int, sorted, frees bool) {
	rows, frees = map[partition]int{}, true
	var keys [][]byte
	for len(entries) > 0 {
		key, fragment, rest, _ := record.NextEntry(entries)
		k, _ := record.ParseKey(key)
		rows[partition{k.Table, k.Token}]++
		keys, entries, frees = append(keys, key), rest, frees && record.Frees(k.Space, fragment)
	}
	return rows, slices.IsSortedFunc(keys, bytes.Compare), frees
}

// TestMutationsAreWhole: whatever writes come together, each group that is sent, sent again or left
// to hints has all of a mutation or nothing.
func TestMutationsAreWhole(t *testing.T) {
	const groupBytes = 500
	p, c := newTap(t, 3, func(cfg *Config) { cfg.GroupBytes = groupBytes })
	p.nodes[2].dead = true
	rapid.Check(t, func(t *rapid.T) {
		var all []byte
		var writes []*Write
		for i := range rapid.IntRange(1, 4).Draw(t, "writes") {
			entries := make([][]byte, rapid.IntRange(1, 20).Draw(t, "rows"))
			for j := range entries {
				entries[j] = drawEntry(t, fmt.Sprint(i, "-", rapid.IntRange(0, 2).Draw(t, "partition")))
			}
			w, err := begin(c, WriteOptions{Whole: true}, entries...)
			if err != nil {
				t.Fatal(err)
			}
			writes, all = append(writes, w), append(all, slices.Concat(entries...)...)
		}
		code, copies := wire.OK, 3
		if rapid.Bool().Draw(t, "late") {
			code, copies = wire.Late, 3*(1+retriesMax)
		}
		p.seen, p.answer = nil, func(tapped) wire.Code { return code }
		var writing sync.WaitGroup
		for _, w := range writes {
			w.deadline = w.deadline.Add(time.Hour)
			writing.Go(func() { _, _ = c.Commit(context.Background(), w) })
		}
		writing.Wait()
		want, _, _ := mutations(all)
		sent := 0
		for _, g := range p.seen {
			got, sorted, _ := mutations(g.Entries)
			if sent += len(got); !sorted || len(got) > 1 && len(g.Entries) > groupBytes {
				t.Fatalf("a group of %d mutations has %d bytes; sorted: %v", len(got), len(g.Entries), sorted)
			}
			for at, rows := range got {
				if rows != want[at] {
					t.Fatalf("a group has %d of a mutation's %d rows", rows, want[at])
				}
			}
		}
		if sent != copies*len(want) {
			t.Fatalf("%d mutations were sent, want %d of each of %d", sent, copies, len(want))
		}
	})
}

// eventEntry appends an event to a stream.
func eventEntry(v *schema.View, stream string) []byte {
	shape, id := &v.Table(schema.EventsTable).Shape, events.NewIDs(1).Next(time.Now())
	suffix, _ := shape.AppendSuffix(nil, id[:])
	key, _ := shape.AppendRowKey(nil, token.Of([]byte(stream)), []byte(stream), suffix)
	return record.AppendEntry(nil, key, kit.Fragment(2, "e"))
}

// TestDeletionsBesideAppends: a mutation that only deletes has a group that full disks take. One
// that appends too has a place, though its first row is the deletion.
func TestDeletionsBesideAppends(t *testing.T) {
	p, c := newTap(t, 1, nil)
	table, head := kit.Table{Table: *p.view.Table(schema.EventsTable).Table}, record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
	w, _ := begin(c, WriteOptions{Whole: true}, table.HeadEntry("a", head), table.HeadEntry("b", head), eventEntry(p.view, "a"))
	w.place -= 2 * placeAfter
	if res, err := c.Commit(t.Context(), w); errors.Join(err, resErr(res)) != nil || len(p.seen) != 2 {
		t.Fatalf("%d groups: %v, %v", len(p.seen), err, resErr(res))
	}
	if g := p.seen[0]; g.Count != 2 || g.Place != w.Place() {
		t.Errorf("the group that appends is %+v", g)
	}
	if _, _, frees := mutations(p.seen[1].Entries); !frees || p.seen[1].Place != 0 {
		t.Errorf("the group that deletes is %+v", p.seen[1])
	}
}

// TestMutationLimit: Add refuses exactly the rows that would make their mutation too large, and
// what is refused or taken back is not sent.
func TestMutationLimit(t *testing.T) {
	const limit = 600
	p, c := newTap(t, 1, func(cfg *Config) { cfg.MutationBytes = limit })
	rapid.Check(t, func(t *rapid.T) {
		w, _ := begin(c, WriteOptions{Whole: true, Timeout: time.Hour})
		defer w.Release()
		var names []string
		var entries [][]byte
		for i := range rapid.IntRange(0, 40).Draw(t, "steps") {
			if rapid.IntRange(0, 6).Draw(t, "step") == 6 {
				rows := rapid.IntRange(0, len(names)).Draw(t, "rows")
				w.TakeBack(rows)
				names, entries = names[:rows], entries[:rows]
			}
			name := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "partition")
			entry := kit.Rows.Entry(name, i, 1, strings.Repeat("v", rapid.IntRange(0, 300).Draw(t, "bytes")))
			size := len(entry)
			for j := range names {
				if names[j] == name {
					size += len(entries[j])
				}
			}
			err := addEntry(w, entry)
			if _, refused := errors.AsType[*TooLargeError](err); refused != (size > limit) {
				t.Fatalf("at %d bytes: %v", size, err)
			} else if !refused {
				names, entries = append(names, name), append(entries, entry)
			}
		}
		p.seen = nil
		res, err := c.Commit(context.Background(), w)
		if err != nil || res.Rows() != len(entries) {
			t.Fatal(res, err)
		}
		var sent []byte
		for _, g := range p.seen {
			sent = append(sent, g.Entries...)
		}
		if len(sent) != len(slices.Concat(entries...)) || slices.ContainsFunc(entries, func(e []byte) bool { return !bytes.Contains(sent, e) }) {
			t.Fatalf("sent %x, want %x", sent, entries)
		}
	})
}

func TestLevelBeyondTheFactorHasNumbers(t *testing.T) {
	_, c := newTap(t, 2, nil)
	w, _ := begin(c, WriteOptions{Level: quorum.Three}, kit.Rows.Entry("p", 1, 1, "v"))
	res, _ := c.Commit(t.Context(), w)
	if e, ok := errors.AsType[*quorum.LevelError](resErr(res)); !ok || e.Need != 3 || e.Factor != 2 {
		t.Errorf("%#v", resErr(res))
	}
}

// TestReadRepairIsOneGroup: a replica gets the head and rows of a mutation at once, and of a large
// row only what it lacks.
func TestReadRepairIsOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := newTap(t, 2, nil)
		value := strings.Repeat("v", 900_000)
		p.nodes[0].localHead("p", &record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}})
		for i := range 4 {
			p.nodes[0].local("p", i, valueRow(2, value))
		}
		p.nodes[1].local("p", 0, &record.Row{Cells: valueRow(2, value).Cells})
		_, err := c.Read(t.Context(), &ReadRequest{Table: p.view.Table(kit.Rows.ID), Partition: []byte("p"), Options: ReadOptions{Level: quorum.All}})
		if err != nil || len(p.seen) != 1 {
			t.Fatalf("%d groups: %v", len(p.seen), err)
		}
		if g := p.seen[0]; g.Count != 5 || len(g.Entries)/len(value) != 3 {
			t.Errorf("%d entries of %d bytes", g.Count, len(g.Entries))
		}
	})
}
