package tail

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/bounds"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/httpapi/tail/cursor"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/rows"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
)

// source is a cluster that keeps the promise of marks: nothing is written with a place that a
// mark has passed.
type source struct {
	view *schema.View
	ids  *event.IDs
	// ahead is how far the clock of the node that asks is wrong.
	ahead atomic.Int64

	mu     sync.Mutex // guards the fields below
	rows   []*written
	closed hlc.Timestamp
	away   token.Set // ranges that stand
	slow   time.Duration
	asked  int
}

// written is an event, and when it was written.
type written struct {
	stream, kind string
	id           event.ID
	places       []hlc.Timestamp
}

// sourceLag is how far marks stay behind.
const sourceLag = time.Second

func newSource(tb testing.TB) *source {
	return &source{view: kit.Cluster(tb, kit.Members(3), 3).View(), ids: event.NewIDs(7)}
}

func (s *source) Clock() hlc.Timestamp { return s.now() + hlc.Timestamp(s.ahead.Load()) }

func (s *source) now() hlc.Timestamp { return hlc.FromTime(time.Now()) }

// write writes an event, some time after it was stamped.
func (s *source) write(stream, kind string, late time.Duration) *written {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &written{stream: stream, kind: kind, id: s.ids.Next(time.Now()), places: []hlc.Timestamp{max(s.closed+1, s.now()-micros(late))}}
	s.rows = append(s.rows, w)
	return w
}

// repeat writes an event again.
func (s *source) repeat(w *written) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.places = append(w.places, max(s.closed+1, s.now()))
}

func (s *source) stand(away token.Set) {
	s.mu.Lock()
	s.away = away
	s.mu.Unlock()
}

// requests is how often the source was asked for changes.
func (s *source) requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func (s *source) Changes(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error) {
	if s.slow > 0 {
		time.Sleep(s.slow)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	ranges := q.Ranges
	if q.Partition != nil {
		ranges = token.Set{}
		ranges.Add(token.Of(q.Partition).Range())
	}
	to := s.now() - micros(sourceLag)
	if to -= to % 100_000; q.To > 0 {
		to = min(to, q.To)
	}
	page := &coordinator.ChangesPage{Mark: max(to, q.After), Standing: map[token.RangeID][]ring.NodeID{}}
	s.closed = max(s.closed, to)
	for id := range ranges.And(s.away).All() {
		page.Standing[id] = []ring.NodeID{kit.Node(2), kit.Node(3)}
	}
	type found struct {
		key string
		row coordinator.Changed
	}
	var all []found
	for _, w := range s.rows {
		place := hlc.Timestamp(0)
		for _, p := range w.places {
			if p <= to {
				place = max(place, p)
			}
		}
		id := token.Of([]byte(w.stream)).Range()
		if place <= q.After || !ranges.Has(id) || s.away.Has(id) || !strings.HasPrefix(w.stream, string(q.Prefix)) || q.Partition != nil && string(q.Partition) != w.stream {
			continue
		}
		all = append(all, found{fmt.Sprintf("%04d %s %s", id, w.stream, w.id), s.row(w, place)})
	}
	slices.SortFunc(all, func(a, b found) int { return cmp.Compare(a.key, b.key) })
	for size := 0; len(all) > 0; all = all[1:] {
		if q.From != nil && all[0].key <= string(q.From.Key) {
			continue
		}
		page.Rows = append(page.Rows, all[0].row)
		if size += 200; size >= q.MaxBytes && len(all) > 1 {
			page.Next = &coordinator.Bookmark{Key: []byte(all[0].key)}
			break
		}
	}
	return page, ctx.Err()
}

func (s *source) row(w *written, place hlc.Timestamp) coordinator.Changed {
	return coordinator.Changed{Partition: []byte(w.stream), Place: place, Row: coordinator.Row{
		Suffix: rows.EventSuffix(s.view.Table(schema.EventsTable), w.id),
		Row: record.Row{Cells: []record.Cell{
			{Column: schema.EventsType, Value: []byte(w.kind)},
			{Column: schema.EventsData, Value: []byte(`{"of":"` + w.stream + `"}`)},
		}},
	}}
}

// node is a node with readers.
func newNode(tb testing.TB, s *source, change func(*Config)) (*Tailer, *prometheus.Registry) {
	tb.Helper()
	cfg := DefaultConfig()
	if change != nil {
		change(&cfg)
	}
	registry := prometheus.NewPedanticRegistry()
	t, err := New(cfg, Env{Source: s, View: func() *schema.View { return s.view }, Logger: kit.Logger(), Registerer: registry})
	if err != nil {
		tb.Fatal(err)
	}
	return t, registry
}

// listener is a client that follows events, from node to node.
type listener struct {
	q      Request
	after  string         // the last mark's
	events map[string]int // by id, that came before a mark
	open   []string       // that came since
	marks  []client.Mark
	slow   time.Duration // that a write waits for it

	header http.Header
	status int
	text   bytes.Buffer
	held   int
}

func (l *listener) Header() http.Header    { return l.header }
func (l *listener) WriteHeader(status int) { l.status = status }
func (l *listener) Push() error            { return nil }
func (l *listener) Hold(_ context.Context, n int) error {
	l.held = n
	return nil
}

func (l *listener) Write(p []byte) (int, error) {
	if l.slow > 0 {
		time.Sleep(l.slow)
	}
	l.text.Write(p)
	for {
		line, err := l.text.ReadBytes('\n')
		if err != nil {
			l.text.Write(line)
			return len(p), nil
		}
		l.line(line)
	}
}

func (l *listener) line(text []byte) {
	var x struct {
		ID string
		client.Mark
	}
	if err := json.Unmarshal(text, &x); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	if x.ID != "" {
		l.open = append(l.open, x.ID)
		return
	}
	for _, id := range l.open {
		l.events[id]++
	}
	l.open, l.after, l.marks = nil, x.After, append(l.marks, x.Mark)
}

// complete is how far the last mark says that everything is there.
func (l *listener) complete() (t time.Time) {
	if len(l.marks) > 0 {
		t, _ = event.ParseTime(l.marks[len(l.marks)-1].Complete) // or none is known
	}
	return t
}

// listen follows events at a node for some time, or until the answer ends.
func (l *listener) listen(t *Tailer, d time.Duration) error {
	if l.events == nil {
		l.events = map[string]int{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	if err != nil {
		return err
	}
	q := l.q
	q.Holder = bounds.NewHolder(r, nil)
	defer q.Holder.Close()
	text := l.after
	if text == "" {
		text = "now"
	}
	c, err := cursor.Parse(text, t.Now())
	if err != nil {
		return err
	}
	q.After = []cursor.Cursor{c}
	l.header, l.open, l.status = http.Header{}, nil, 0
	l.text.Reset()
	err = t.Serve(l, r, &q)
	if ctx.Err() != nil {
		return nil // its client has gone
	}
	return err
}

// streams are some names in different ranges.
func streams(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s/%d", []string{"harbour", "sea"}[i%2], i))
	}
	return names
}

func random(seed int) *rand.Rand { return rand.New(rand.NewPCG(uint64(seed), 7)) }
