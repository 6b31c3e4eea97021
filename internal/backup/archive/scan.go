package archive

import (
	"bytes"
	"cmp"
	"context"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// Chunks are fetched ahead, to hide the latency of a store. A larger one is held alone.
const (
	fetchAhead      = 16
	fetchAheadBytes = 64 << 20
)

// filter looks at each selected event on one core, and reports whether the sink gets the event.
type filter func(*round.Event) bool

// sink gathers the results of a scan. Its functions are never called concurrently.
type sink struct {
	// add gets what the filter has passed of one chunk. It must not keep the events' bytes.
	add func(events []round.Event, rank int) error
	// needs reports whether events of some times can still change the result; nil: all can.
	needs    func(coverage.Span) bool
	backward bool // the newest chunks are read first
}

// worker is what one core needs to search a chunk.
type worker struct {
	filter  filter
	decoder rowchunk.Decoder
	event   round.Event
	passed  []round.Event
}

// newWorkers returns a worker for each core, in the channel from which a scan borrows them.
func newWorkers(newFilter func() filter) chan *worker {
	workers := make(chan *worker, runtime.GOMAXPROCS(0))
	for range cap(workers) {
		workers <- &worker{filter: newFilter()}
	}
	return workers
}

// scanner reads one part.
type scanner struct {
	*search
	part    *part
	workers chan *worker
	// turn has one slot, whose holder may use the sink and the progress. It is no mutex, since both may write.
	turn chan struct{}
	sink sink
}

func (s *search) scan(ctx context.Context, p *part, workers chan *worker, into sink) error {
	reader := &scanner{search: s, part: p, workers: workers, turn: make(chan struct{}, 1), sink: into}
	err := s.inBatches(ctx, p, func(tasks []task) error { return reader.run(ctx, tasks) })
	return cmp.Or(ctx.Err(), err) // an interrupted program has no valid result
}

func (s *scanner) run(ctx context.Context, tasks []task) error {
	slices.SortStableFunc(tasks, func(a, b task) int {
		if s.sink.backward {
			return cmp.Compare(b.times.To, a.times.To)
		}
		return cmp.Compare(a.times.From, b.times.From)
	})
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(cap(s.workers) + fetchAhead)
	memory := semaphore.NewWeighted(fetchAheadBytes)
	for _, t := range tasks {
		cost := min(t.Length, fetchAheadBytes)
		if !s.needs(t.times) || memory.Acquire(ctx, cost) != nil {
			break
		}
		reads.Go(func() error {
			defer memory.Release(cost)
			return s.read(ctx, &t)
		})
	}
	return reads.Wait()
}

func (s *scanner) needs(times coverage.Span) bool {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	return s.sink.needs == nil || s.sink.needs(times)
}

func (s *scanner) read(ctx context.Context, t *task) error {
	data, err := s.repo.ReadChunk(ctx, t.Chunk)
	if err != nil {
		return s.skip(ctx, t.from, t.times, err)
	}
	w := <-s.workers
	defer func() { s.workers <- w }()
	if err := w.examine(data, t.Chunk, s.part, s.Now.Unix()); err != nil {
		return s.skip(ctx, t.from, t.times, err)
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	s.progress.Done += t.Length
	s.progress.Bytes += t.Length
	s.progress.Rows += t.Rows
	if s.Progress != nil {
		s.Progress(s.progress)
	}
	return s.sink.add(w.passed, t.rank)
}

// examine leaves in w.passed the events of a chunk that the part selects and the filter passes.
func (w *worker) examine(data []byte, c backup.Chunk, p *part, now int64) error {
	w.passed = w.passed[:0]
	err := w.decoder.Reset(data) // which Visit reports
	if err == nil && p.words != nil && !p.words.MayOccurIn(w.decoder.Raw()) {
		return nil
	}
	var previous []byte
	var wanted bool
	return c.Visit(&w.decoder, backup.Visitor{Record: func(r *rowchunk.Record) error {
		stream, id, err := backup.EventKey(r)
		if err != nil {
			return err
		}
		if previous == nil || !bytes.Equal(stream, previous) {
			previous, wanted = stream, p.wants(stream)
		}
		if !wanted || !p.Has(id.Time().UnixNano()) {
			return nil
		}
		w.event = round.Event{ID: id, Stream: stream}
		if readCells(&w.event, r, now) && w.filter(&w.event) {
			w.passed = append(w.passed, w.event)
		}
		return nil
	}})
}

// readCells sets the type, the data and the expiry of an event, and reports whether it is visible at a Unix second.
func readCells(e *round.Event, r *rowchunk.Record, now int64) (visible bool) {
	visible = r.HasMarker && !r.Marker.Expired(now)
	for i := range r.Cells {
		switch c := &r.Cells[i]; {
		case c.Expired(now):
		case c.Column == schema.EventsType:
			e.Type, visible = c.Value, true
		case c.Column == schema.EventsData:
			e.Data, visible = c.Value, true
			if c.TTL > 0 {
				e.Expiry = c.Expiry
			}
		}
	}
	return visible
}
