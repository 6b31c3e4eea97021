package target

import (
	"crypto/sha256"
	"fmt"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// situation is all that decides what a restore does with one table. Its methods are pure.
type situation struct {
	wanted  *protocol.RestoreTable
	saved   *schema.Table // the backup's definition, if wanted has another width of windows
	label   string        // of wanted: see labelOf
	replace bool          // the request allows the loss of rows
	filling *schema.Table // the offline table with the label, or nil
	holder  *schema.Table // the table that has the name, or nil
	hasRows bool          // the holder has a visible row; needed only if needsRows
}

// labelOf identifies the restore of one table of one backup under one name.
func labelOf(backup string, t *protocol.RestoreTable) string {
	label := backup + " " + t.Source
	if name := t.Definition.FullName(); name != t.Source {
		hash := sha256.Sum256([]byte(name)) // two of the longest names would not fit
		label += fmt.Sprintf(" %x", hash[:8])
	}
	return label
}

// action is what a restore does with a table.
type action uint8

const (
	fill          action = iota // fill an offline table and name it, which loses no row and no column
	finish                      // the table has its name: take the steps that follow the naming
	keep                        // leave the table alone
	replace                     // as fill, but the holder's rows or columns go offline
	refuseRows                  // the holder has rows
	refuseColumns               // the holder is empty, and has other columns than the backup's table
)

// decide applies the first line of this table that matches. An empty cell matches anything.
// testdata/decide has every combination.
//
//	   holder        confirmed  --replace  holder's rows  backup's rows  columns | action
//	-----------------------------------------------------------------------------+--------------
//	1  none                                                                      | fill
//	2  own, pending                                                              | finish
//	3  own           yes                                                         | keep
//	4  own                      no         some                                  | keep
//	5  own                      no                        none                   | keep
//	6                                      none                          same    | fill
//	7                           yes                                              | replace
//	8                                      some                                  | refuseRows
//	9                                                                            | refuseColumns
func (s *situation) decide() action {
	switch {
	case s.holder == nil:
		return fill
	case s.pending():
		return finish
	case s.ownsHolder() && s.confirmed():
		// Even with --replace. Otherwise a repeated Finish would want to replace its own result.
		return keep
	case s.ownsHolder() && !s.replace && s.hasRows:
		// Running a finished restore again succeeds, and keeps what clients have written since.
		return keep
	case s.ownsHolder() && !s.replace && s.wanted.Rows == 0:
		// The holder is empty, as the backup is. A holder that has lost all its rows goes on to line 6.
		return keep
	case !s.hasRows && sameColumns(s.holder, &s.wanted.Definition):
		// Applications create their tables when they start, and a cluster has its built-in ones.
		return fill
	case s.replace:
		return replace
	case s.hasRows:
		return refuseRows
	}
	return refuseColumns
}

// ownsHolder reports whether a run of this restore has named the holder. If a later run has begun to
// fill a successor, the holder counts as any other table. Otherwise the successor would never be named.
func (s *situation) ownsHolder() bool {
	return s.holder != nil && s.holder.Restored.Label == s.label && s.filling == nil
}

// pending reports whether a run of this restore has named the holder, and has steps left.
func (s *situation) pending() bool { return s.ownsHolder() && s.holder.Restored.Pending }

// confirmed reports whether the command has accepted the holder as the result of this restore.
func (s *situation) confirmed() bool { return s.wanted.Keep || s.wanted.Verified == s.holder.ID }

// needsRows reports whether the caller has to look for a row in the holder, and set hasRows.
func (s *situation) needsRows() bool { return s.holder != nil && !s.pending() }

// step describes an action for the command, and for the changes of the schema.
func (s *situation) step(a action) step {
	st := step{table: s.wanted, saved: s.saved, label: s.label}
	if s.saved != nil {
		st.Window = s.wanted.Definition.Window
	}
	if s.holder != nil {
		st.holder = s.holder.ID
	}
	switch {
	case a == finish:
		st.State = protocol.Named
		st.ID = s.holder.ID
	case a == keep:
		st.State = protocol.Restored
		st.ID = s.holder.ID
	case s.filling != nil:
		st.State = protocol.Filling
		st.ID = s.filling.ID
	default:
		st.State = protocol.Absent
		// The command compares such a holder's rows with the backup. If they are equal, it asks
		// again with Keep, which spares a needless copy of the table.
		if s.ownsHolder() && sameDefinition(s.holder, &s.wanted.Definition) {
			st.Earlier = s.holder.ID
		}
	}
	st.Replaces = a == replace
	return st
}

// sameDefinition reports whether a restored table has not been altered since.
func sameDefinition(restored, backup *schema.Table) bool {
	return sameColumns(restored, backup) && sameSettings(restored, backup) && sameIndexes(restored, backup)
}
