package archive

import (
	"context"
	"iter"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
)

// Plan says what a search will read, and what its result may lack.
type Plan struct {
	Bytes   int64 // of chunks; a limit may end the search sooner
	Backups int
	// Gaps and Partial are those of coverage.Map, within the search's times.
	Gaps, Partial coverage.Set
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
}

// search is one query or export.
type search struct {
	*Archive
	Options
	parts    [][]*part // by selection, in the order of time
	listed   int       // tasks
	progress backup.Progress
}

// plan checks the coverage of some selections, and finds their chunks.
func (a *Archive) plan(ctx context.Context, o Options, selections ...*selection) (*search, error) {
	var plan Plan
	for _, selected := range selections {
		plan.Gaps = coverage.Union(append(plan.Gaps, a.Coverage.Gaps(selected.span)...)...)
		plan.Partial = coverage.Union(append(plan.Partial, a.Coverage.Partial.Within(selected.span)...)...)
		if selected.span.To > a.Coverage.End {
			plan.End = a.Coverage.End
		}
	}
	if len(plan.Gaps) > 0 && !o.AllowGaps {
		return nil, a.gapError(plan.Gaps)
	}
	s := &search{Archive: a, Options: o, parts: make([][]*part, len(selections))}
	backups := map[string]bool{}
	for i, selected := range selections {
		for _, supplied := range a.Coverage.Parts(selected.span) {
			p := &part{Part: supplied, selection: selected}
			if err := s.measure(ctx, p); err != nil {
				return nil, err
			}
			s.parts[i] = append(s.parts[i], p)
			for _, id := range p.Suppliers {
				backups[id] = true
			}
		}
	}
	plan.Bytes, plan.Backups = s.progress.Total, len(backups)
	if o.Planned != nil {
		o.Planned(plan)
	}
	return s, nil
}

// measure adds a part's bytes to the total, and keeps its tasks while there is room.
func (s *search) measure(ctx context.Context, p *part) error {
	for t, err := range s.readTasks(ctx, p) {
		if err != nil {
			return err
		}
		s.progress.Total += t.Length
		s.listed++
		if s.listed > tasksMax {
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
					yield(task{}, s.explain(ctx, m, coverage.Set{p.Span}, err))
					return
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
