package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// Finish gives the verified tables their names, and then adds the types and users.
func (s *Service) Finish(ctx context.Context, req *protocol.RestoreRequest) (*protocol.RestoreResult, error) {
	found, err := s.survey(ctx, req)
	if err != nil {
		return nil, err
	}
	undone, err := s.markErasures(ctx, req, found.steps)
	if err != nil {
		return nil, err
	}
	if err := s.name(ctx, req, found); err != nil {
		return nil, err
	}
	result := &protocol.RestoreResult{}
	if undone != "" {
		result.Notes = append(result.Notes, undone)
	}
	if warning := s.untoldWarning(ctx, found.steps); warning != "" {
		result.Notes = append(result.Notes, "WARNING: "+warning)
	}
	var empty []uint32
	for _, st := range found.steps {
		t := s.Catalog.View().Table(st.ID)
		if t == nil || t.Offline != nil || !t.Restored.Pending || !t.Restored.Merge {
			continue
		}
		wasEmpty, note, err := s.mergeLateRows(ctx, t)
		if err != nil {
			return nil, fmt.Errorf("%s has its name, but the table that it replaced could not be checked for late writes: %w", t.FullName(), err)
		}
		if wasEmpty {
			empty = append(empty, t.Restored.Replaced)
		}
		if note != "" {
			result.Notes = append(result.Notes, note)
		}
	}
	if err := s.enact(ctx, func(d document.Document) (document.Document, error) { return complete(d, req, found.steps, empty) }); err != nil {
		return nil, err
	}
	view := s.Catalog.View()
	for _, st := range found.steps {
		result.Tables = append(result.Tables, resultOf(view, st.ID))
	}
	return result, nil
}

func (s *Service) name(ctx context.Context, req *protocol.RestoreRequest, found *survey) error {
	for _, st := range found.steps {
		if st.State == protocol.Absent || st.ID != st.table.Verified {
			return refusef("the table that was filled for %s has been dropped: run the restore again", st.table.Definition.FullName())
		}
		if st.Replaces && req.RequireUndo && found.undo.Window <= 0 {
			return refusef("%s was not replaced, because it could not be undropped any more: free disk space, or confirm with --yes", st.table.Definition.FullName())
		}
	}
	if !slices.ContainsFunc(found.steps, func(st step) bool { return st.unnamed() }) {
		return nil
	}
	return s.define(ctx, func(before schema.Schema) (schema.Schema, error) {
		for _, st := range found.steps {
			if t := before.Table(st.ID); st.unnamed() && (t == nil || !t.Restoring()) {
				return before, errChanged
			}
		}
		next, err := nameTables(before, found.steps, req.Replace, found.undo)
		if errors.As(err, new(*schema.ExistsError)) {
			err = errChanged
		}
		if err != nil {
			return next, err
		}
		return withReturns(next, found.steps, req.Cluster), nil
	})
}

// withReturns lets tails go back for the events among the tables that have just got their names.
//
// A restore is two returns. The first is that of the backup's table. The second is that of the events
// which were deleted there after the backup, perhaps before a tail had read them. Only a cursor from
// the same backup is exempt from it.
func withReturns(s schema.Schema, steps []step, backedUp uuid.UUID) schema.Schema {
	for _, st := range steps {
		if st.unnamed() {
			source := schema.RefOf(backedUp, st.table.Definition.ID)
			s = s.WithRestoredReturn(st.ID, source, schema.TableRef{}).WithRestoredReturn(st.ID, source, source)
		}
	}
	return s
}

// untoldWarning warns of members that may go on serving the tables that the restore has replaced. Those
// may be gone from the catalog, but their successors have the same replicas.
func (s *Service) untoldWarning(ctx context.Context, steps []step) string {
	view := s.Catalog.View()
	var successors []*schema.TableView
	for _, st := range steps {
		if t := view.Table(st.ID); t != nil && t.Restored.Pending && t.Restored.Replaced != 0 {
			successors = append(successors, t)
		}
	}
	return s.Catalog.UntoldWarning(ctx, view, successors)
}

// complete is the last change of a restore. It forgets the displaced tables that were empty.
func complete(d document.Document, req *protocol.RestoreRequest, steps []step, empty []uint32) (document.Document, error) {
	changed := false
	d, err := d.Define(func(s schema.Schema) (_ schema.Schema, err error) {
		for _, st := range steps {
			t := s.Table(st.ID)
			if t == nil || !t.Restored.Pending {
				continue
			}
			changed = true
			replaced := s.Table(t.Restored.Replaced)
			if replaced != nil && replaced.Undoable() && slices.Contains(empty, replaced.ID) {
				if s, err = schema.Forget(replaced.ID)(s); err != nil {
					return s, err
				}
			}
			if s, err = schema.SetRestored(t.ID, schema.Restored{Label: t.Restored.Label, Replaced: t.Restored.Replaced})(s); err != nil {
				return s, err
			}
		}
		known := len(s.Types)
		s, _, err = createTypes(s, req.Types)
		changed = changed || len(s.Types) > known
		return s, err
	})
	if err != nil {
		return d, err
	}
	d, users, err := addUsers(d, req.Users)
	if err == nil && !changed && len(users.added) == 0 {
		err = schema.ErrUnchanged
	}
	return d, err
}

func resultOf(view *schema.View, id uint32) (r protocol.TableResult) {
	t := view.Table(id)
	if t == nil {
		return r
	}
	r.Retention = t.Retention
	if t.RetentionSuspended() {
		r.SuspendedRetention = t.SuspendedRetention
	}
	if replaced := view.Table(t.Restored.Replaced); replaced != nil && replaced.Undoable() {
		r.UndoUntil = replaced.Offline.Until
	}
	return r
}

// mergeLateRows copies the rows of the table that t has displaced, which was empty a moment
// before. A replica that answers the scan knows of the naming, and refuses later writes to that
// table. So the scan sees every write that was acknowledged at a quorum.
//
// wasEmpty is true only if every replica has confirmed it. Otherwise the displaced table stays for
// its undo window, in case that one of them has a write of a lower level.
func (s *Service) mergeLateRows(ctx context.Context, t *schema.TableView) (wasEmpty bool, note string, err error) {
	displaced := s.Catalog.View().Table(t.Restored.Replaced)
	if displaced == nil {
		return false, fmt.Sprintf("the empty table that %s replaced was deleted before it could be checked for late writes", t.FullName()), nil
	}
	copied, err := s.copyRows(ctx, displaced, t, quorum.All)
	wasEmpty = err == nil && copied == 0
	if err != nil {
		copied, err = s.copyRows(ctx, displaced, t, quorum.EachQuorum)
	}
	if copied > 0 {
		note = fmt.Sprintf("clients wrote to %s just as it was replaced: their rows (%d) were added to the restored ones", t.FullName(), copied)
	}
	return wasEmpty, note, err
}

// copyRows copies all rows to a table with the same columns, with their timestamps.
func (s *Service) copyRows(ctx context.Context, from, to *schema.TableView, level quorum.Level) (copied int, err error) {
	scan := newScan(from, token.Min, token.Max, level)
	for more := true; more; {
		page, err := s.Coordinator.Scan(ctx, scan)
		if err != nil {
			return copied, err
		}
		w, err := s.newWriter(ctx, to)
		if err != nil {
			return copied, err
		}
		for row := range rowsOf(page, scan.After) {
			row.Cells = renumber(row.Cells, from.Table, to.Table)
			if to.AppendOnly && !row.Static { // tailing clients may have passed its ingest time
				row.Cells = append(row.Cells, record.PlaceCell(nil, int64(w.write.Place()), row.Liveness))
			}
			if err := w.add(row); err != nil {
				w.write.Release()
				return copied, err
			}
			copied++
		}
		if err := w.commit(ctx); err != nil {
			return copied, err
		}
		scan.After, more = page.End, page.More
	}
	return copied, nil
}

// renumber gives cells the ids that their columns have in another table, and drops ingest times.
func renumber(cells []record.Cell, from, to *schema.Table) (kept []record.Cell) {
	for _, c := range cells {
		if c.Column == record.VersionColumn {
			kept = append(kept, c)
		}
		was := from.Column(c.Column)
		if was == nil {
			continue
		}
		if is := to.ColumnNamed(was.Name); is != nil {
			c.Column = is.ID
			kept = append(kept, c)
		}
	}
	return kept
}
