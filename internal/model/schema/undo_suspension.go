package schema

import "time"

// A recovery or a node restore can bring back a catalog in which a table is dropped, although the
// table was undropped later. Its undo window may have ended by then, and it would be deleted at once.
// So the window begins again, in two steps (ADR 52). The first step suspends it, and reads no clock,
// because equal copies of a catalog must stay equal in a node restore. The running cluster takes the second.

// suspensionShift marks a suspended undo window by moving its end, as holdShift marks a hold. It is far
// longer than any undo window, and shorter than holdShift.
const suspensionShift = holdShift / 2

// UndoSuspended reports whether the table's undo window has yet to begin again.
func (t *Table) UndoSuspended() bool {
	return t.Undoable() && !t.Merging() && t.Offline.Until.Sub(t.Offline.Since) >= suspensionShift
}

// WithUndoSuspended returns the schema in which no undo window ends before Undo.Resume.
func (s Schema) WithUndoSuspended() Schema {
	next := s.Clone()
	for _, t := range s.Tables {
		if t.Undoable() && !t.Merging() && !t.UndoSuspended() {
			next.editOffline(t).Until = t.Offline.Until.Add(suspensionShift)
		}
	}
	return next
}

// Resume gives each table whose undo window is suspended a whole new window. It shortens no window.
func (u Undo) Resume() Change {
	return func(s Schema) (Schema, error) {
		next, err := s.Clone(), ErrUnchanged
		for _, t := range s.Tables {
			if t.UndoSuspended() {
				until := max(t.Offline.Until.Add(-suspensionShift).Unix(), u.Now.Add(u.Window).Unix())
				next.editOffline(t).Until = time.Unix(until, 0).UTC()
				err = nil
			}
		}
		return next, err
	}
}
