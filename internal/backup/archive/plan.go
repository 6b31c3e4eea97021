package archive

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/expiry"
)

// Plan says what a search will read, and what its result may lack.
type Plan struct {
	Bytes   int64 // of chunks; a limit may end the search sooner
	Backups int
	// Gaps and Partial are those of coverage.Map, within the search's times.
	Gaps, Partial coverage.Set
	// Expiries are the rules and TTLs that may have taken events of the search's streams and times.
	Expiries expiry.Records
	// End is the start of the newest backup, if the search reaches beyond it; otherwise 0.
	End int64
}

// tasksMax is how many tasks a plan keeps, and how many a scan sorts at a time: about 16 MiB.
const tasksMax = 1 << 16

// task is a chunk to read.
type task struct {
	backup.Chunk
	times coverage.Span // within the part
	from  *backup.Manifest
	rank  int // of its backup among the part's suppliers
}

// part is the work of one selection in one coverage.Part.
type part struct {
	coverage.Part
	*selection
	tasks []task
	// unlisted says that the tasks were too many to keep, so the scan reads the index again.
	unlisted bool
	bytes    int64
}

// search is one query or export.
type search struct {
	*Archive
	Options
	parts    [][]*part    // by selection, in the order of time
	listed   atomic.Int64 // tasks
	progress backup.Progress

	mu      sync.Mutex         // guards skipped
	skipped map[string]Skipped // by file
}

// plan checks the coverage of some selections, and finds their chunks.
func (a *Archive) plan(ctx context.Context, o Options, selections ...*selection) (*search, error) {
	var plan Plan
	for _, selected := range selections {
		plan.Gaps = coverage.Union(append(plan.Gaps, a.Coverage.Gaps(selected.span)...)...)
		plan.Partial = coverage.Union(append(plan.Partial, a.Coverage.Partial.Within(selected.span)...)...)
		for _, r := range backup.Expiries(a.backups, a.Coverage, selected.span, o.Now) {
			if r.Concerns(selected.names, selected.prefix) {
				plan.Expiries.Add(r)
			}
		}
		if selected.span.To > a.Coverage.End {
			plan.End = a.Coverage.End
		}
	}
	if len(plan.Gaps) > 0 && !o.AllowGaps {
		return nil, a.gapError(plan.Gaps)
	}
	s := &search{Archive: a, Options: o, parts: make([][]*part, len(selections)), skipped: map[string]Skipped{}}
	for i, selected := range selections {
		for _, supplied := range a.Coverage.Parts(selected.span) {
			s.parts[i] = append(s.parts[i], &part{Part: supplied, selection: selected})
		}
	}
	parts := slices.Concat(s.parts...)
	if err := a.repo.Each(ctx, len(parts), func(ctx context.Context, i int) error { return s.measure(ctx, parts[i]) }); err != nil {
		return nil, err
	}
	backups := map[string]bool{}
	for _, p := range parts {
		s.progress.Total += p.bytes
		for _, id := range p.Suppliers {
			backups[id] = true
		}
	}
	plan.Bytes, plan.Backups = s.progress.Total, len(backups)
	if o.Planned != nil {
		o.Planned(plan)
	}
	return s, nil
}

// measure adds up a part's bytes, and keeps its tasks while there is room.
func (s *search) measure(ctx context.Context, p *part) error {
	for t, err := range s.readTasks(ctx, p) {
		if err != nil {
			return err
		}
		p.bytes += t.Length
		if s.listed.Add(1) > tasksMax {
			p.tasks, p.unlisted = nil, true
			continue
		}
		p.tasks = append(p.tasks, t)
	}
	return nil
}

// readTasks reads the indexes of a part's suppliers.
func (s *search) readTasks(ctx context.Context, p *part) iter.Seq2[task, error] {
	return func(yield func(task, error) bool) {
		for rank, id := range p.Suppliers {
			m, err := s.manifest(ctx, id, coverage.Set{p.Span})
			if err != nil {
				yield(task{}, err)
				return
			}
			for piece, err := range s.repo.Pieces(ctx, m) {
				if err != nil {
					if err := s.skip(ctx, m, p.Span, err); err != nil {
						yield(task{}, err)
						return
					}
					continue
				}
				times := piece.Times.Within(p.Span).Bounds()
				needed := !times.Empty() && p.mayWant(&piece.Bounds)
				if needed && !yield(task{piece.Chunk, times, m, rank}, nil) {
					return
				}
			}
		}
	}
}

// inBatches passes on the tasks of a part, at most tasksMax at a time.
func (s *search) inBatches(ctx context.Context, p *part, run func([]task) error) error {
	if !p.unlisted {
		return run(p.tasks)
	}
	var batch []task
	for t, err := range s.readTasks(ctx, p) {
		if err != nil {
			return err
		}
		batch = append(batch, t)
		if len(batch) < tasksMax {
			continue
		}
		if err := run(batch); err != nil {
			return err
		}
		batch = batch[:0]
	}
	return run(batch)
}
