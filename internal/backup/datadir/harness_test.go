package datadir

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// now is the time of all reads, in Unix seconds.
const now = 1_000_000

// disk is the data directory of a node that a test fills. It spells out the stored keys and
// encodings, which later releases must go on reading.
type disk struct {
	tb     testing.TB
	path   string
	engine *storage.Engine
	hints  uint64
}

func newDisk(tb testing.TB, c kit.Catalog, node int) *disk {
	tb.Helper()
	cfg := kit.Store()
	cfg.Dir = filepath.Join(tb.TempDir(), fmt.Sprint("n", node))
	d := &disk{tb: tb, path: cfg.Dir, engine: kit.Open(tb, unsynced{vfs.Default}, cfg)}
	tb.Cleanup(func() { d.must(d.engine.Close()) })

	doc := &document.Document{
		Format: document.NewestFormat(), Cluster: c.Cluster, Name: "test", Version: c.Version,
		GossipKey: make([]byte, document.GossipKeyBytes), Layout: c.Layout, Schema: c.Schema,
	}
	encoded, err := document.Encode(doc, nil)
	d.must(err)
	values := map[string][]byte{"catalog/node": []byte(kit.Node(node).String()), "catalog/document": encoded.Root}
	for _, p := range encoded.Without(nil) {
		values[fmt.Sprintf("catalog/part/%x", p.Hash[:])] = p.Raw
	}
	d.must(d.engine.Meta().SetAll(values))
	return d
}

// newDisks makes the directories of nodes 1 to count.
func newDisks(tb testing.TB, c kit.Catalog, count int) (disks []*disk) {
	for node := 1; node <= count; node++ {
		disks = append(disks, newDisk(tb, c, node))
	}
	return disks
}

// unsynced saves the time of syncs.
type unsynced struct{ vfs.FS }

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) SyncData() error { return nil }

func (u unsynced) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := u.FS.Create(name, category)
	return unsyncedFile{f}, err
}

func (u unsynced) OpenDir(name string) (vfs.File, error) {
	f, err := u.FS.OpenDir(name)
	return unsyncedFile{f}, err
}

func (d *disk) must(err error) {
	d.tb.Helper()
	if err != nil {
		d.tb.Fatal(err)
	}
}

// write stores entries as rows.
func (d *disk) write(entries ...[]byte) {
	d.must(d.engine.Rewrite(d.tb.Context(), 0, func(b *storage.Batch) error {
		for _, entry := range entries {
			key, fragment, _, err := record.NextEntry(entry)
			if err != nil {
				return err
			}
			b.Merge(key, fragment)
		}
		return nil
	}))
}

// hint stores a hint that was accepted at some Unix seconds.
func (d *disk) hint(class hinted.Class, born int64, entry []byte) {
	d.hints++
	key := binary.BigEndian.AppendUint64(append([]byte{byte(class)}, make([]byte, 16)...), d.hints)
	value := binary.BigEndian.AppendUint64(append([]byte{1}, make([]byte, 8)...), uint64(born*1e6))
	value = append(append(value, 1, 1), entry...)
	d.must(d.engine.Hints().Write([]storage.HintPair{{Key: key, Value: value}}, true))
}

// logBatch stores a logged batch.
func (d *disk) logBatch(born int64, entries ...[]byte) {
	g := &wire.Group{Born: hlc.Timestamp(born * 1e6), Count: len(entries), Entries: slices.Concat(entries...), Batch: wire.Batch{ID: 1}}
	key := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{5}, uint64(g.Born)), g.Batch.ID)
	d.must(d.engine.Hints().Write([]storage.HintPair{{Key: key, Value: wire.AppendGroup([]byte{1}, g)}}, true))
}

// collect sets the write fence and the GC horizon, in Unix seconds.
func (d *disk) collect(fence, horizon int64) {
	d.must(d.engine.Meta().SetAll(map[string][]byte{
		"replica/fence":       binary.BigEndian.AppendUint64(nil, uint64(fence*1e6)),
		"antientropy/horizon": slices.Repeat(binary.BigEndian.AppendUint64(nil, uint64(horizon)), token.Ranges),
	}))
}

func (d *disk) quarantine(gaps ...storage.Gap) {
	text, err := json.Marshal(gaps)
	d.must(err)
	d.must(d.engine.Meta().Set("replica/gaps", text))
}

// reader is an open source.
type reader struct {
	*Source
	tb testing.TB
}

func eachQuorum() Options { return Options{Level: quorum.EachQuorum} }
func levelOne() Options   { return Options{Level: quorum.One} }

// tryOpen stops the nodes, and opens their directories.
func tryOpen(tb testing.TB, opts Options, disks ...*disk) (*reader, error) {
	var paths []string
	for _, d := range disks {
		d.must(d.engine.Close())
		paths = append(paths, d.path)
	}
	opts.Now = time.Unix(now, 0)
	return tryOpenPaths(tb, opts, paths...)
}

func tryOpenPaths(tb testing.TB, opts Options, paths ...string) (r *reader, err error) {
	r = &reader{tb: tb}
	if r.Source, err = Open(tb.Context(), paths, opts); err != nil {
		return nil, err
	}
	tb.Cleanup(func() {
		if err := r.Close(); err != nil {
			tb.Error(err)
		}
	})
	return r, nil
}

func open(tb testing.TB, opts Options, disks ...*disk) *reader {
	tb.Helper()
	r, err := tryOpen(tb, opts, disks...)
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

func (r *reader) catalog() *protocol.Catalog {
	c, err := r.Catalog(r.tb.Context())
	if err != nil {
		r.tb.Fatal(err)
	}
	return c
}

// texts returns the text of each row of a table, sorted.
func (r *reader) texts(table uint32) (texts []string, err error) {
	err = r.Scan(r.tb.Context(), table, segment.Span{}, func(_ segment.Key, row *record.Row) bool {
		texts = append(texts, string(row.Cell(kit.Column).Value))
		return true
	})
	slices.Sort(texts)
	return texts, err
}

func (r *reader) expect(table uint32, want ...string) {
	r.tb.Helper()
	got, err := r.texts(table)
	if err != nil || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.tb.Errorf("table %d has %d rows (%v), want %d:\n got %.400s\nwant %.400s",
			table, len(got), err, len(want), strings.Join(got, " "), strings.Join(want, " "))
	}
}

func (r *reader) expectWarning(parts ...string) {
	r.tb.Helper()
	expectText(r.tb, strings.Join(r.Warnings(), "\n"), parts...)
}

func expectError(tb testing.TB, err error, parts ...string) {
	tb.Helper()
	if err == nil {
		tb.Fatalf("no error, want one with %q", parts)
	}
	expectText(tb, err.Error(), parts...)
}

func expectText(tb testing.TB, text string, parts ...string) {
	tb.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			tb.Errorf("%q does not contain %q", text, part)
		}
	}
}

func tombstone(t kit.Table, partition string, number int, timestamp int64) []byte {
	row := record.Row{Deletion: record.Deletion{Timestamp: timestamp, Seconds: 1}}
	return record.AppendEntry(nil, t.Key(partition, number), row.Append(nil))
}

func partitionTombstone(t kit.Table, partition string, timestamp int64) []byte {
	return t.HeadEntry(partition, record.Head{Deletion: record.Deletion{Timestamp: timestamp, Seconds: 1}})
}

// partitionWhere finds a partition key whose range has a property.
func partitionWhere(holds func(token.RangeID) bool) string {
	for i := 0; ; i++ {
		if p := fmt.Sprint("p", i); holds(token.Of([]byte(p)).Range()) {
			return p
		}
	}
}
