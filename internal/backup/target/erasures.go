package target

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// The command leaves out the events of erased streams, because it also sums up the checksum. A node relies on
// nothing but what the request says: any other erasure may be undone, and so must not stay certified.

// Erasures is the cluster's list of erasures.
type Erasures interface {
	// List also returns the time from which the list is complete.
	List(ctx context.Context) (listed []protocol.Erasure, since time.Time, err error)
	// MarkRestored makes the listed erasures end as incomplete, apart from those with some ids. It returns
	// their timestamps.
	MarkRestored(ctx context.Context, except []string) ([]int64, error)
}

// listErasures returns nil unless the restore has a table of events.
func (s *Service) listErasures(ctx context.Context, found *survey) (*protocol.ErasureList, error) {
	hasEvents := func(st step) bool { return st.table.Definition.AppendOnly }
	if !slices.ContainsFunc(found.steps, hasEvents) {
		return nil, nil
	}
	listed, since, err := s.Erasures.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the erasures: %w", err)
	}
	return &protocol.ErasureList{Listed: listed, Since: since, TakesIntact: found.doc.FeatureLevel() >= schema.FeatureRelease09}, nil
}

// markErasures must precede the first row, and again the naming: an erasure may begin in between. It returns
// a warning, or "".
func (s *Service) markErasures(ctx context.Context, req *protocol.RestoreRequest, steps []step) (warning string, err error) {
	fillsEvents := func(st step) bool { return st.table.Definition.AppendOnly && st.unnamed() }
	if !slices.ContainsFunc(steps, fillsEvents) {
		return "", nil
	}
	marked, err := s.Erasures.MarkRestored(ctx, req.IntactErasures)
	if err != nil {
		return "", fmt.Errorf("mark the erasures that the restore may undo: %w", err)
	}
	if len(marked) == 0 {
		return "", nil
	}
	var names []string
	for _, at := range marked {
		names = append(names, strconv.FormatInt(at, 10))
	}
	return `WARNING: erased events may be back. Repeat these erasures of "dunlin erasure list", which end as incomplete: ` + someOf(names), nil
}

// Erase deletes events in a table that is being filled.
func (s *Service) Erase(ctx context.Context, req *protocol.EraseRequest) error {
	t, err := s.table(req.Table)
	switch {
	case err != nil:
		return err
	case !t.Restoring() || !t.AppendOnly:
		return refusef("table %s is no table of events that is being restored", t.ClientName())
	case len(req.Erased) == 0 || len(req.Erased) > protocol.MaxErased:
		return refusef("give 1 to %d erased streams or events", protocol.MaxErased)
	}
	w, err := s.newWriter(ctx, t)
	if err != nil {
		return err
	}
	for _, erased := range req.Erased {
		if err := w.erase(erased); err != nil {
			w.write.Release()
			return refusef("an erased event of %s cannot be deleted: %w", t.ClientName(), err)
		}
	}
	return w.commit(ctx)
}

func (w *writer) erase(e protocol.Erased) error {
	if e.ID != "" {
		id, err := event.ParseID(e.ID)
		if err != nil {
			return err
		}
		return new(rows.Maker).DeleteVersion(w.write, w.table, e.Stream, id, e.Timestamp)
	}
	head := record.Head{Deletion: rows.Deletion(w.write)}
	head.Deletion.Timestamp = e.Timestamp
	partition := rows.StreamPartition(e.Stream)
	tok := token.Of(partition)
	_, err := w.write.Add(w.table, tok, w.table.Shape.AppendHeadKey(nil, tok, partition), head.Append(nil))
	return err
}
