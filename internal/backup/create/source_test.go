package create

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// model is a Source in memory, whose tables are like kit.Rows.
type model struct {
	// before, if set, is called with the number of each request of a segment, and may fail it.
	before func(request int) error

	mu       sync.Mutex // guards the fields below
	tables   []*schema.Table
	rows     map[uint32]map[string]modelRow // by table id and key
	keys     map[uint32][]string            // sorted; missing after a change
	clock    int64
	version  uint64
	requests int
}

type modelRow struct {
	name, value string
	timestamp   int64
}

var modelCluster = uuid.MustParse("5f0c1a9e-0000-4000-8000-000000000001")

func newModel(names ...string) *model {
	m := &model{rows: map[uint32]map[string]modelRow{}, keys: map[uint32][]string{}, clock: time.Now().UnixMicro()}
	for _, name := range names {
		m.create(name)
	}
	return m
}

// create makes an empty table, in the place of one with the same name.
func (m *model) create(name string) {
	m.drop(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	t := kit.Rows.Table
	t.ID = uint32(len(m.rows) + 1)
	t.Keyspace = "ks"
	t.Name = name
	m.tables = append(m.tables, &t)
	m.rows[t.ID] = map[string]modelRow{}
}

// drop takes a table's name away, and returns a function that gives it back.
func (m *model) drop(name string) (undrop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.version++
	before := slices.Clone(m.tables)
	m.tables = slices.DeleteFunc(m.tables, func(t *schema.Table) bool { return t.Name == name })
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.version++
		m.tables = before
	}
}

func (m *model) id(name string) uint32 {
	return m.tables[slices.IndexFunc(m.tables, func(t *schema.Table) bool { return t.Name == name })].ID
}

// set writes a row, or deletes it if the value is empty.
func (m *model) set(table, partition string, number int, value string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	id := m.id(table)
	key := string(segment.AppendRowKey(nil, token.Of([]byte(partition)), []byte(partition), kit.Rows.Suffix(number)))
	m.clock++
	m.rows[id][key] = modelRow{name: fmt.Sprint(table, "/", partition, "/", number), value: value, timestamp: m.clock}
	if value == "" {
		delete(m.rows[id], key)
	}
	delete(m.keys, id)
}

func (m *model) Concurrency() int { return 4 }

func (m *model) Catalog(context.Context) (*protocol.Catalog, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.clock++
	return &protocol.Catalog{Cluster: modelCluster, Version: m.version, Time: time.UnixMicro(m.clock), Tables: slices.Clone(m.tables)}, nil
}

func (m *model) Segment(_ context.Context, q *protocol.Request) (*protocol.Response, error) {
	m.mu.Lock()
	m.requests++
	request := m.requests
	m.mu.Unlock()
	if m.before != nil {
		if err := m.before(request); err != nil {
			return nil, err
		}
	}
	response, err := m.read(q)
	if err != nil {
		return nil, err
	}
	return protocol.DecodeResponse(bytes.Join(response.Encode(), nil), q)
}

func (m *model) read(q *protocol.Request) (*protocol.Response, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := slices.IndexFunc(m.tables, func(t *schema.Table) bool { return t.ID == q.Table })
	if at < 0 {
		return nil, protocol.ErrTableGone
	}
	if err := q.Span.Check(); err != nil {
		return nil, err
	}
	if m.keys[q.Table] == nil {
		m.keys[q.Table] = slices.Sorted(maps.Keys(m.rows[q.Table]))
	}
	keys := m.keys[q.Table]
	first, _ := slices.BinarySearch(keys, string(q.After)+"\x00")
	b := segment.NewBuilder(segment.Options{Table: q.Table, Size: wire.AtMost(q.Size, segment.DefaultSize), Previous: q.Previous, Started: q.Started})
	var stopped segment.Key
	for _, key := range keys[first:] {
		if !q.Includes(segment.Key(key)) {
			break
		}
		if b.Full() {
			stopped = b.Last()
			break
		}
		row := m.rows[q.Table][key]
		b.Add(segment.Key(key), kit.Fragment(row.timestamp, row.value), row.timestamp)
	}
	parts, end := b.Finish(stopped)
	return protocol.NewResponse(m.tables[at], parts, end)
}

// check compares a backup with the model.
func (m *model) check(t testing.TB, repo *backup.Repository, manifest *backup.Manifest) {
	t.Helper()
	want := map[string]string{}
	for _, table := range m.tables {
		for _, row := range m.rows[table.ID] {
			want[row.name] = fmt.Sprint(row.value, "@", row.timestamp)
		}
	}
	got := map[string]string{}
	for _, table := range manifest.Tables {
		for chunk, err := range repo.Chunks(t.Context(), manifest, &table) {
			must(t, err)
			data, err := repo.ReadChunk(t.Context(), chunk)
			must(t, err)
			var decoder rowchunk.Decoder
			must(t, decoder.Reset(data))
			for decoder.Next() {
				r := decoder.Record()
				name := fmt.Sprint(table.Definition.Name, "/", string(r.Partition[0]), "/", binary.BigEndian.Uint32(r.Clustering[0]))
				if _, twice := got[name]; twice {
					t.Fatalf("the backup has %s twice", name)
				}
				got[name] = fmt.Sprint(string(r.Cells[0].Value), "@", r.Marker.Timestamp)
			}
			must(t, decoder.Err())
		}
	}
	if !maps.Equal(got, want) || len(manifest.Tables) != len(m.tables) {
		t.Fatalf("the backup has %d rows in %d tables, and differs from the source's %d in %d", len(got), len(manifest.Tables), len(want), len(m.tables))
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
