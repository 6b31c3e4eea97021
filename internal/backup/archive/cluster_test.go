package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

var firstDay = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func days(from, to time.Duration) coverage.Span {
	return coverage.Span{From: coverage.At(firstDay.Add(from * day)), To: coverage.At(firstDay.Add(to * day))}
}

// cluster is a create.Source in memory, with windows of a day, and the location of its backups.
type cluster struct {
	t      testing.TB
	store  *memStore
	now    time.Time
	table  schema.Table
	record schema.Completeness
	legacy bool                   // it has no record, and its layers name no windows
	rows   map[string]round.Event // by segment.Key
	saved  []string               // the data of all events, in their order

	keys []string // of rows, sorted, as of the last call of Catalog
	// written has the timestamps that differ from an event's time, and expires the ends of TTLs.
	written, expires map[event.ID]time.Time
	uncut            bool // it makes layers as release 0.6 does
	segmentSize      int

	lastReport time.Time
	// onCatalog may change a catalog before a backup gets it.
	onCatalog func(*protocol.Catalog)
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{t: t, store: &memStore{files: map[string][]byte{}, cold: map[string]bool{}}, now: firstDay.Add(3 * time.Hour), rows: map[string]round.Event{}}
	c.written, c.expires, c.segmentSize = map[event.ID]time.Time{}, map[event.ID]time.Time{}, 256
	c.table = *schema.Builtin(1, "dc").Tables[0]
	c.table.Window, c.table.Retention = schema.Seconds(day), schema.Seconds(2*day)
	return c
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) Concurrency() int { return 1 }

func (c *cluster) Catalog(context.Context) (*protocol.Catalog, error) {
	c.keys = slices.Sorted(maps.Keys(c.rows))
	catalog := &protocol.Catalog{
		Cluster: uuid.UUID{1}, Time: c.now, Tables: []*schema.Table{new(c.table), schema.Builtin(1, "dc").Tables[1]},
		Users: []access.User{{Name: "harbourmaster"}}, LastReport: c.lastReport, Skips: !c.legacy,
	}
	if !c.legacy {
		catalog.Events = new(c.record)
	}
	if c.onCatalog != nil {
		c.onCatalog(catalog)
	}
	return catalog, nil
}

func (c *cluster) Segment(_ context.Context, q *protocol.Request) (*protocol.Response, error) {
	if q.Table != c.table.ID {
		return &protocol.Response{}, nil
	}
	o := segment.Options{Table: q.Table, Size: q.Size, Previous: q.Previous, Started: q.Started, Span: q.Span, Cut: q.CutLayers && !c.uncut}
	if !c.legacy {
		o.Shape = new(c.table.Shape())
	}
	b := segment.NewBuilder(o)
	var stopped segment.Key
	defer b.Release()
	first, _ := slices.BinarySearch(c.keys, string(q.After)+"\x00")
	for _, key := range c.keys[first:] {
		if !q.Includes(segment.Key(key)) {
			break
		}
		if b.Full() {
			stopped = b.Last()
			break
		}
		e := c.rows[key]
		cell := record.Cell{Column: schema.EventsData, Timestamp: cmp.Or(c.written[e.ID], e.ID.Time()).UnixMicro(), Value: e.Data}
		if end, hasTTL := c.expires[e.ID]; hasTTL {
			cell.TTL, cell.Expiry = 1, end.Unix()
		}
		row := record.Row{Cells: []record.Cell{cell}}
		b.Add(segment.Key(key), row.Append(nil), cell.Timestamp)
	}
	parts, end := b.Finish(stopped)
	return protocol.NewResponse(&c.table, parts, end)
}

// write lets a day pass, with six events in three streams.
func (c *cluster) write() {
	for i := range 6 {
		e := round.Event{ID: event.LineID(c.now.Add(2*time.Hour), 0, 0), Stream: fmt.Append(nil, "s", i%3)}
		e.Data = fmt.Appendf(nil, `"%s"`, e.ID.Time().Format("Jan02T15"))
		c.put(e)
		c.saved = append(c.saved, string(e.Data))
		c.now = c.now.Add(4 * time.Hour)
	}
}

func (c *cluster) put(e round.Event) {
	shape := c.table.Shape()
	suffix, err := shape.AppendSuffix(nil, e.ID[:])
	must(c.t, err)
	c.rows[string(segment.AppendRowKey(nil, token.Of(e.Stream), e.Stream, suffix))] = e
}

// retire drops the windows that have ended two days ago.
func (c *cluster) retire() { c.retireBefore(c.now.Add(-2 * day)) }

func (c *cluster) retireBefore(at time.Time) {
	shape := c.table.Shape()
	c.table.Floor, _ = shape.WindowAt(at)
	c.record.Cutoff = c.table.FloorTime()
	c.record.Since = slices.MaxFunc([]time.Time{c.record.Since, c.record.Cutoff}, time.Time.Compare)
	maps.DeleteFunc(c.rows, func(_ string, e round.Event) bool { return e.ID.Time().Before(c.record.Cutoff) })
}

func (c *cluster) truncate() {
	clear(c.rows)
	c.table.ID += 2
	c.record.Since = c.now
	c.record.LostIn.Number++
}

func (c *cluster) repo() *backup.Repository { return backup.Open(c.store) }

func (c *cluster) backUp(o create.Options) string {
	c.t.Helper()
	return c.create(o).ID
}

func (c *cluster) create(o create.Options) *create.Result {
	c.t.Helper()
	o.SegmentSize = c.segmentSize
	o.Reported = true
	made, err := create.Create(c.t.Context(), c, c.repo(), o)
	must(c.t, err)
	c.lastReport = c.now
	return made
}

// live returns the ids of some daily backups.
func (c *cluster) live(days int) (ids []string) {
	for range days {
		c.write()
		c.retire()
		ids = append(ids, c.backUp(create.Options{}))
	}
	return ids
}

func (c *cluster) tryPrune(period *time.Duration) (backup.Pruned, error) {
	return c.repo().Prune(c.t.Context(), backup.PruneOptions{KeepEvents: period, Now: c.now})
}

func (c *cluster) prune(period *time.Duration) {
	c.t.Helper()
	result, err := c.tryPrune(period)
	if err != nil || len(result.Events.Failures) > 0 {
		c.t.Fatalf("prune: %v, %+v", err, result.Events)
	}
}

// search returns the data of a log query's matches.
func (c *cluster) search(text string, request LogsRequest) (found []string, plan Plan, err error) {
	return c.searchWith(text, request, Options{Now: c.now})
}

func (c *cluster) searchWith(text string, request LogsRequest, o Options) (found []string, plan Plan, err error) {
	o.Planned = func(p Plan) { plan = p }
	q, err := logql.Parse(text)
	must(c.t, err)
	a, err := Open(c.t.Context(), c.repo())
	if err != nil {
		return nil, plan, err
	}
	request.Program = q.Programs()[0]
	err = a.Logs(c.t.Context(), request, o, func(e round.Event) error {
		found = append(found, string(e.Data))
		return nil
	})
	return found, plan, err
}

const everything = `{stream=~".+"}`

// expectAll requires each event once from a log query, a metric query and an export.
func (c *cluster) expectAll() {
	c.t.Helper()
	ctx, span := c.t.Context(), days(0, 100)
	found, _, err := c.search(everything, LogsRequest{Span: span})
	if err != nil || !slices.Equal(found, c.saved) {
		c.t.Fatalf("found %v (%v), want %v", found, err, c.saved)
	}
	a, err := Open(ctx, c.repo())
	must(c.t, err)
	q, err := logql.Parse("sum(count_over_time(" + everything + "[100d]))")
	must(c.t, err)
	series, _, err := a.Metric(ctx, q, logql.Grid{Start: span.To, End: span.To}, Options{})
	must(c.t, err)
	exported := 0
	must(c.t, a.Events(ctx, span, "", Options{}, func(round.Event) error {
		exported++
		return nil
	}))
	if counted := int(series[0].Points[0].Value); counted != len(c.saved) || exported != len(c.saved) {
		c.t.Fatalf("counted %d and exported %d of %d events", counted, exported, len(c.saved))
	}
}

// fork returns the cluster with a copy of its location.
func (c *cluster) fork() *cluster {
	forked := *c
	forked.store = &memStore{files: maps.Clone(c.store.files), cold: maps.Clone(c.store.cold), old: maps.Clone(c.store.old)}
	forked.rows, forked.saved = maps.Clone(c.rows), slices.Clone(c.saved)
	return &forked
}
