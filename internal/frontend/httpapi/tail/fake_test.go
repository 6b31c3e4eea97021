package tail

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// source is a cluster that keeps the promise of marks: nothing is written with a place that a
// mark has passed.
type source struct {
	view *schema.View
	ids  *event.IDs
	// ahead is how far the clock of the node that asks is wrong.
	ahead  atomic.Int64
	writes atomic.Int64

	mu       sync.Mutex // guards the fields below
	rows     []*written // sorted by key
	byID     map[string]*written
	closed   hlc.Timestamp
	away     token.Set // ranges that stand
	slow     time.Duration
	asked    int
	rowsRead int
	deleted  time.Time // when an event last was
	// fault, if set, decides what goes wrong with a page.
	fault func(*coordinator.ChangesRequest) fault
}

// fault is what goes wrong with one page.
type fault struct {
	away token.Set     // ranges that stall, beside source.away
	lag  time.Duration // by which the mark is further behind than usual
	err  error
}

// written is an event, and when it was written.
type written struct {
	stream, kind string
	id           event.ID
	text         string // of the id
	places       []hlc.Timestamp
	key          string
	rangeID      token.RangeID
	expiry       int64 // the Unix second; 0: none
}

// sourceLag is how far marks stay behind.
const sourceLag = time.Second

func newSource(tb testing.TB) *source {
	return &source{view: kit.Cluster(tb, kit.Members(3), 3).View(), ids: event.NewIDs(7), byID: map[string]*written{}}
}

func (s *source) Clock() hlc.Timestamp { return s.now() + hlc.Timestamp(s.ahead.Load()) }

func (s *source) now() hlc.Timestamp { return hlc.FromTime(time.Now()) }

func (s *source) table() *schema.TableView { return s.view.Table(schema.EventsTable) }

// write writes an event, some time after it was stamped. Every other event is of an earlier time window,
// so the ranges of a slice take turns.
func (s *source) write(stream, kind string, late time.Duration) *written {
	return s.writeAt(stream, kind, late, time.Now().Add(-time.Duration(s.writes.Add(1)%2)*s.table().Shape.Window))
}

// writeAt is write for an event with a time of its own.
func (s *source) writeAt(stream, kind string, late time.Duration, at time.Time) *written {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &written{stream: stream, kind: kind, id: s.ids.Next(at), places: []hlc.Timestamp{max(s.closed+1, s.now()-micros(late))}}
	w.text = w.id.String()
	s.byID[w.text] = w
	w.rangeID = token.Of([]byte(stream)).Range()
	w.key = string(halfAt(s.table(), 0, w.id, stream).Key)
	s.rows = slices.Insert(s.rows, s.firstAfter(w.key), w)
	return w
}

func (s *source) remove(w *written) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rows = slices.DeleteFunc(s.rows, func(other *written) bool { return other == w })
	s.deleted = time.Now()
}

func (s *source) expireAfter(w *written, ttl time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.expiry = time.Now().Add(ttl).Unix()
}

// streamOf returns the stream that a position names; empty: none.
func streamOf(position []byte) string {
	key, err := record.ParseKey(position)
	if err != nil {
		panic(err)
	}
	return string(key.Partition)
}

// disorder describes two of some events that are not in the order of ids: any two, or two of one stream.
func (s *source) disorder(events []string, acrossStreams bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := map[string]*written{}
	for _, id := range events {
		w, among := s.byID[id], ""
		if !acrossStreams {
			among = w.stream
		}
		if before := last[among]; before != nil && before.id.Compare(w.id) > 0 {
			return fmt.Sprintf("%s of %s comes before %s of %s", before.id.Time(), before.stream, w.id.Time(), w.stream)
		}
		last[among] = w
	}
	return ""
}

// firstAfter is the index of the first row after a key.
func (s *source) firstAfter(key string) int {
	return sort.Search(len(s.rows), func(i int) bool { return s.rows[i].key > key })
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

// rowsSent is how many rows the source has returned. A follower may still be asking.
func (s *source) rowsSent() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rowsRead
}

func (s *source) Changes(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error) {
	if s.slow > 0 {
		time.Sleep(s.slow)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	var f fault
	if s.fault != nil {
		f = s.fault(q)
	}
	if f.err != nil {
		return nil, f.err
	}
	ranges, away := q.Ranges, s.away.Or(f.away)
	if q.Partition != nil {
		ranges = rangesOf(string(q.Partition))
	}
	isAskedFor := func(stream string) bool {
		return strings.HasPrefix(stream, string(q.Prefix)) && (q.Partition == nil || string(q.Partition) == stream)
	}
	first := 0
	if q.From != nil {
		if stream := streamOf(q.From.Key); stream != "" && !isAskedFor(stream) {
			return nil, &coordinator.CursorError{Reason: "it belongs to a different request"}
		}
		first = s.firstAfter(string(q.From.Key))
	}
	to := s.now() - micros(sourceLag+f.lag)
	if to -= to % 100_000; q.To > 0 {
		to = min(to, q.To)
	}
	page := &coordinator.ChangesPage{Mark: max(to, q.After), Standing: map[token.RangeID][]ring.NodeID{}}
	s.closed = max(s.closed, to)
	for id := range ranges.And(away).All() {
		page.Standing[id] = []ring.NodeID{kit.Node(2), kit.Node(3)}
	}
	if q.Deletions {
		page.Deleted = s.deleted
		return page, ctx.Err()
	}
	ranges = ranges.Without(away)
	for _, w := range s.rows[first:] {
		place := w.lastPlace(to)
		expired := w.expiry != 0 && w.expiry <= time.Now().Unix()
		if expired || place <= q.After || !ranges.Has(w.rangeID) || !isAskedFor(w.stream) {
			continue
		}
		if n := len(page.Rows); n*rowBytes >= q.MaxBytes || n > 0 && n == q.MaxRows {
			page.Next = &coordinator.Bookmark{Key: page.Rows[n-1].Key}
			break
		}
		page.Rows = append(page.Rows, s.row(w, place))
	}
	s.rowsRead += len(page.Rows)
	return page, ctx.Err()
}

// rowBytes is what a row counts in a page.
const rowBytes = 200

func (w *written) lastPlace(to hlc.Timestamp) (last hlc.Timestamp) {
	for _, p := range w.places {
		if p <= to {
			last = max(last, p)
		}
	}
	return last
}

func rangesOf(streams ...string) (all token.Set) {
	for _, stream := range streams {
		all.Add(token.Of([]byte(stream)).Range())
	}
	return all
}

func (s *source) row(w *written, place hlc.Timestamp) coordinator.Changed {
	var cells []record.Cell
	for _, p := range slices.Compact(slices.Sorted(slices.Values(w.places))) {
		cells = append(cells, record.PlaceCell(nil, int64(p), record.Liveness{}))
	}
	cells = append(cells,
		record.Cell{Column: schema.EventsType, Value: []byte(w.kind)},
		record.Cell{Column: schema.EventsData, Value: []byte(`{"of":"` + w.stream + `"}`), TTL: uint32(min(w.expiry, 1)), Expiry: w.expiry})
	row := coordinator.Row{Suffix: rows.EventSuffix(s.table(), w.id), Row: record.Row{Cells: cells}}
	return coordinator.Changed{Partition: []byte(w.stream), Place: place, Key: []byte(w.key), Row: row}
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
	q       Request
	logql   string         // if set, the request's Query gets this program
	after   string         // the last mark's
	events  map[string]int // by id, that came before a mark
	open    []string       // that came since
	marks   []client.Mark
	expires string        // of the last event
	slow    time.Duration // that a write waits for it
	// onMark, if set, sees each watermark with the events before it, and reports whether the client hangs up.
	onMark func(m client.Mark, events []string) (hangUp bool)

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
		if hangUp := l.line(line); hangUp {
			return 0, errHungUp
		}
	}
}

var errHungUp = errors.New("the client has hung up")

func (l *listener) line(text []byte) (hangUp bool) {
	if l.q.SSE {
		var isData bool
		if text, isData = bytes.CutPrefix(text, []byte("data: ")); !isData {
			return false
		}
	}
	var x struct {
		ID, Expires string
		client.Mark
	}
	if err := json.Unmarshal(text, &x); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	if x.ID != "" {
		l.open = append(l.open, x.ID)
		l.expires = x.Expires
		return false
	}
	hangUp = l.onMark != nil && l.onMark(x.Mark, l.open)
	for _, id := range l.open {
		l.events[id]++
	}
	l.open, l.after, l.marks = nil, x.After, append(l.marks, x.Mark)
	return hangUp
}

func (l *listener) wantNoRepeats(t *testing.T) {
	t.Helper()
	for id, times := range l.events {
		if times > 1 {
			t.Errorf("event %s came %d times", id, times)
			return
		}
	}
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
	if l.logql != "" {
		parsed, err := loki.Parse(loki.Range, url.Values{"query": {l.logql}}, "", time.Now())
		if err != nil {
			return err
		}
		q.Query = &Query{Search: parsed, Readable: q.Query.Readable, Spent: func(int64, time.Duration) {}}
	}
	text := l.after
	if text == "" {
		text = "now"
	}
	c, err := cursor.Parse(text, t.Now())
	if err != nil {
		return err
	}
	q.After = []cursor.Cursor{c}
	q.ByTime = q.ByTime || c.ByTime
	l.header, l.open, l.status = http.Header{}, nil, 0
	l.text.Reset()
	err = t.Serve(l, r, &q)
	if ctx.Err() != nil || errors.Is(err, errHungUp) {
		return nil // its client has gone
	}
	if err == nil && len(l.open) > 0 {
		return fmt.Errorf("the response ends with %d events and no watermark", len(l.open))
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
