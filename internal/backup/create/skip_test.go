package create

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/backup/source"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// days is a Source that runs a node's Reader over one replica of kit.Days in memory. Its sums are
// as stale as they may be: they count expired cells, retired windows and dropped columns.
type days struct {
	t     *testing.T
	dir   string
	view  *schema.View
	table *schema.TableView
	rows  map[string]record.Row // by segment.Key
	keys  []string              // sorted, as of the last call of Catalog
	now   time.Time
	old   bool // the source does not skip
	uncut bool // the table has no retention period, so its layers are not cut between windows
	read  int  // rows that the scans of the last backup have returned
}

const dayPartitions = 30

// newDays has rows in eight windows. Its partitions share few ranges, as those of a large table do.
func newDays(t *testing.T) *days {
	view := kit.Cluster(t, kit.Members(1), 1, kit.Days).View()
	d := &days{t: t, dir: t.TempDir(), view: view, table: view.Table(kit.Days.ID), rows: map[string]record.Row{}, now: time.Now()}
	for p := range dayPartitions {
		for day := 1; day <= 8; day++ {
			d.put(p, day, 0)
		}
	}
	return d
}

func dayKey(p, day int) string {
	for n := 0; ; n++ {
		name := fmt.Append(nil, p, "-", n)
		if t := token.Of(name); t.Range() < 6 {
			return string(segment.AppendRowKey(nil, t, name, kit.Days.Suffix(day)))
		}
	}
}

func (d *days) put(p, day int, ttl uint32) {
	d.now = d.now.Add(time.Microsecond)
	cell := record.Cell{Column: kit.Column, Timestamp: d.now.UnixMicro(), Value: fmt.Append(nil, d.now.UnixMicro())}
	if ttl > 0 {
		cell.TTL, cell.Expiry = ttl, d.now.Unix()+int64(ttl)
	}
	d.rows[dayKey(p, day)] = record.Row{Liveness: record.Liveness{Timestamp: cell.Timestamp}, Cells: []record.Cell{cell}}
}

func (d *days) window(suffix []byte) uint32 {
	window, _ := d.table.Shape.WindowOf(suffix)
	return window
}

func (d *days) Concurrency() int { return 1 }

func (d *days) Catalog(context.Context) (*protocol.Catalog, error) {
	d.keys = slices.Sorted(maps.Keys(d.rows))
	table := *d.table.Table
	table.Retention = schema.Seconds(365 * 24 * time.Hour) // so that layers are cut
	if d.uncut {
		table.Retention = 0
	}
	return &protocol.Catalog{Cluster: d.view.Cluster, Time: d.now, Tables: []*schema.Table{&table}, Skips: !d.old}, nil
}

func (d *days) Segment(ctx context.Context, q *protocol.Request) (response *protocol.Response, err error) {
	encoded, _ := json.Marshal(q)
	if d.old && (bytes.Contains(encoded, []byte(`"content"`)) || bytes.Contains(encoded, []byte(`"recorded"`))) {
		return nil, fmt.Errorf("the source refuses %s", encoded)
	}
	var received protocol.Request
	if err := json.Unmarshal(encoded, &received); err != nil {
		return nil, err
	}
	received.CutLayers = q.CutLayers
	env := source.Env{
		View: func() *schema.View { return d.view }, Scan: d.scan, Sums: d.sums, Now: func() time.Time { return d.now },
		Pace: func() float64 { return 1 }, ClockFault: func() error { return nil },
	}
	var body []byte
	err = source.New(env, 1<<30).Read(ctx, &received, func(r *protocol.Response) {
		for i := range r.Layers {
			if d.old {
				r.Layers[i].Content = nil
			}
		}
		body = bytes.Join(r.Encode(), nil)
	})
	if err != nil {
		return nil, err
	}
	return protocol.DecodeResponse(body, q)
}

// scan returns one row a page.
func (d *days) scan(_ context.Context, q *coordinator.ScanRequest) (*coordinator.ScanResult, error) {
	after := segment.TokenKey(q.First)
	if q.After.Partition != nil {
		after = segment.AppendRowKey(nil, token.Of(q.After.Partition), q.After.Partition, q.After.Suffix)
	}
	first, _ := slices.BinarySearch(d.keys, string(after)+"\x00")
	for _, key := range d.keys[first:] {
		at, _ := segment.Key(key).Parse()
		if window := d.window(at.Suffix); window < d.table.Floor || slices.Contains(q.SkipWindows, window) || at.Token > q.Last {
			continue
		}
		row := d.rows[key]
		row.Cells = slices.DeleteFunc(slices.Clone(row.Cells), func(c record.Cell) bool { return d.table.Dropped.Has(c.Column) })
		row.Visible(record.NoShadow, d.now.Unix())
		d.read++
		p := coordinator.Partition{Key: at.Partition, Encoded: []coordinator.EncodedRow{{Suffix: at.Suffix, Fragment: row.Append(nil), Newest: row.Newest()}}}
		return &coordinator.ScanResult{Partitions: []coordinator.Partition{p}, More: true, End: coordinator.Position{Partition: at.Partition, Suffix: at.Suffix}}, nil
	}
	return &coordinator.ScanResult{}, nil
}

func (d *days) sums(_ context.Context, q *coordinator.SumsRequest) (map[uint32]record.Digest, error) {
	sums := map[uint32]record.Digest{}
	var canon record.Canon
	_ = canon.SetHead(nil)
	for key, row := range d.rows {
		at, _ := segment.Key(key).Parse()
		if id := at.Token.Range(); id < q.First || id > q.Last {
			continue
		}
		stored, _ := d.table.Shape.AppendRowKey(nil, at.Token, at.Partition, at.Suffix)
		digest, _, _ := canon.Row(stored, at.Suffix, row.Append(nil))
		window := d.window(at.Suffix)
		sums[window] = record.Digest(segment.Sum(sums[window]).Plus(segment.Sum(digest)))
	}
	return sums, nil
}

// backUp makes an increment, which must have the same records as a first backup elsewhere.
func (d *days) backUp(full bool) *Result {
	d.t.Helper()
	want, _ := d.stored(d.t.TempDir(), Options{})
	d.read = 0
	got, result := d.stored(d.dir, Options{SegmentSize: 1 << 10, Full: full})
	if !slices.Equal(got, want) {
		d.t.Fatalf("the increment has %d rows, which differ from the %d of a full backup", len(got), len(want))
	}
	return result
}

func (d *days) stored(dir string, opts Options) (records []string, result *Result) {
	d.t.Helper()
	ctx := d.t.Context()
	repo := backup.Open(objstore.Dir(dir))
	result, err := Create(ctx, d, repo, opts)
	must(d.t, err)
	for chunk, err := range repo.Chunks(ctx, result.Manifest, &result.Tables[0]) {
		must(d.t, err)
		data, err := repo.ReadChunk(ctx, chunk)
		must(d.t, err)
		var decoder rowchunk.Decoder
		must(d.t, decoder.Reset(data))
		for decoder.Next() {
			records = append(records, fmt.Sprint(*decoder.Record()))
		}
		must(d.t, decoder.Err())
	}
	slices.Sort(records)
	return records, result
}

func TestSkippingOldWindows(t *testing.T) {
	d := newDays(t)
	d.backUp(false)
	for p := range dayPartitions {
		d.put(dayPartitions+p, 8, 0)
	}
	// A scan reads one row beyond each span.
	if r := d.backUp(false); r.SkippedRows != 7*dayPartitions || d.read > 3*dayPartitions {
		t.Errorf("%d rows were skipped, and %d read", r.SkippedRows, d.read)
	}
	if r := d.backUp(false); r.SkippedRows != int64(len(d.rows)) {
		t.Errorf("without a change, %d of %d rows were skipped", r.SkippedRows, len(d.rows))
	}
}

func TestSkippingSeesEveryChange(t *testing.T) {
	for name, change := range map[string]func(*days){
		"a late row":   func(d *days) { d.put(99, 2, 0) },
		"an overwrite": func(d *days) { d.put(3, 8, 0) },
		"a deletion":   func(d *days) { delete(d.rows, dayKey(3, 2)) },
		"an old timestamp": func(d *days) {
			d.rows[dayKey(99, 8)] = d.rows[dayKey(0, 1)]
		},
		"expiry":           func(d *days) { d.now = d.now.Add(time.Hour) },
		"retention":        func(d *days) { d.table.Floor = d.window(kit.Days.Suffix(3)) },
		"a dropped column": func(d *days) { d.table.Dropped = record.Columns{kit.Column} },
		"growth that divides segments": func(d *days) {
			for day := 9; day < 200; day++ {
				d.put(3, day, 0)
			}
		},
		"lost packs": func(d *days) {
			packs, _ := filepath.Glob(d.dir + "/*/packs/*")
			for _, pack := range packs {
				must(d.t, os.Remove(pack))
			}
		},
	} {
		// Only a layer with several windows can have both skipped rows and rows that are read.
		for layers, uncut := range map[string]bool{"cut": false, "uncut": true} {
			t.Run(name+"/"+layers, func(t *testing.T) {
				d := newDays(t)
				d.uncut = uncut
				d.put(5, 4, 60)
				d.backUp(false)
				change(d)
				d.backUp(false)
				d.backUp(false)
			})
		}
	}
}

// TestSkippingSeesAnEmptiedRange: a range has several segments, and its last reaches into the next
// range. An empty range adds nothing to the replicas' sums, so the recorded sum must include it.
func TestSkippingSeesAnEmptiedRange(t *testing.T) {
	for id := range token.RangeID(3) {
		d := newDays(t)
		d.backUp(false)
		maps.DeleteFunc(d.rows, func(key string, _ record.Row) bool {
			at, _ := segment.Key(key).Parse()
			return at.Token.Range() == id
		})
		d.backUp(false)
	}
}

// TestSkippingReadsMergedLayers: the node is not told of layers that are merged, so it must not skip
// a window that they share with a layer that stays.
func TestSkippingReadsMergedLayers(t *testing.T) {
	d := newDays(t)
	large := make([]byte, 32<<10) // so that the first layer is not merged
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	d.rows[dayKey(3, 8)].Cells[0].Value = large
	back := func() *Result {
		d.now = d.now.Add(time.Second)
		result, err := Create(t.Context(), d, backup.Open(objstore.Dir(d.dir)), Options{})
		must(t, err)
		return result
	}
	back()
	for p := range maxLayers + 1 {
		d.put(dayPartitions+p, 8, 0)
		back()
		records, result := d.stored(d.dir, Options{}) // without a change, only a merge reads rows
		if result.SkippedRows == int64(len(d.rows)) {
			continue
		}
		if len(records) != len(d.rows) || result.SkippedRows == 0 || result.SkippedRows > 7*dayPartitions {
			t.Errorf("the backup has %d of %d rows, and has skipped %d", len(records), len(d.rows), result.SkippedRows)
		}
		return
	}
	t.Error("no layers were merged")
}

func TestSkippingAfterRandomChanges(t *testing.T) {
	d := newDays(t)
	draw := rand.New(rand.NewPCG(1, 2))
	var skipped int64
	rounds := 25
	if testing.Short() {
		rounds = 6
	}
	for range rounds {
		for range draw.IntN(6) {
			d.put(draw.IntN(2*dayPartitions), 1+draw.IntN(12), 0)
		}
		delete(d.rows, dayKey(draw.IntN(2*dayPartitions), 1+draw.IntN(12)))
		skipped += d.backUp(false).SkippedRows
	}
	if skipped < int64(80*rounds) {
		t.Errorf("only %d rows were skipped", skipped)
	}
}

func TestSkippingIsOffInAFullBackup(t *testing.T) {
	d := newDays(t)
	first := d.backUp(true)
	must(t, os.Remove(filepath.Join(d.dir, first.ID, "manifest.json"))) // as if it was interrupted
	if r := d.backUp(true); r.SkippedRows != 0 || r.ReusedBytes == 0 {
		t.Errorf("%d rows were skipped, and %d bytes reused", r.SkippedRows, r.ReusedBytes)
	}
}

func TestSkippingBesideASourceThatDoesNot(t *testing.T) {
	d := newDays(t)
	d.old = true
	d.backUp(false)
	for i, step := range []struct{ old, skips bool }{{false, false}, {false, true}, {true, false}} {
		d.old = step.old
		if r := d.backUp(false); (r.SkippedRows > 0) != step.skips || r.ReusedBytes != r.Summary().Bytes {
			t.Errorf("step %d: %d rows were skipped, and %d of %d bytes reused", i, r.SkippedRows, r.ReusedBytes, r.Summary().Bytes)
		}
	}
}
