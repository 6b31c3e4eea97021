package restore

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Report says what a restore will do, or has done.
type Report struct {
	Backup  string    `json:"backup"`
	Started time.Time `json:"backup_started"`
	DryRun  bool      `json:"dry_run,omitempty"`
	// Extract is set if the backup has only the events of some times.
	Extract *backup.Extract `json:"extract,omitempty"`
	// UndoSeconds is for how long a replaced table can be undropped.
	UndoSeconds  int64                   `json:"undo_seconds"`
	NewKeyspaces []protocol.KeyspacePlan `json:"new_keyspaces"`
	Tables       []TableReport           `json:"tables"`
	NewUsers     []string                `json:"new_users,omitempty"`
	KeptUsers    []string                `json:"kept_users,omitempty"` // they exist, and are not changed
	Notes        []string                `json:"notes,omitempty"`
}

// Action is what a restore does about a table.
type Action string

// The actions.
const (
	ActionRestore Action = "restore"
	ActionResume  Action = "resume"
	ActionKeep    Action = "keep" // it was restored from this backup before
)

// TableReport is one table of a Report.
type TableReport struct {
	Name   string `json:"table"`
	Source string `json:"source"` // its name in the backup
	Action Action `json:"action"`
	// Replaces: a table with rows, or with another definition, has or had the name.
	Replaces  bool      `json:"replaces,omitempty"`
	UndoUntil time.Time `json:"undo_until,omitzero"` // of the table that was replaced
	Bytes     int64     `json:"bytes"`               // in the backup

	// Rows are those of the backup, static rows included. Once the table has been filled, they
	// are those that were restored.
	Rows    int64 `json:"rows"`
	Expired int64 `json:"expired_rows,omitempty"`        // left out
	Erased  int64 `json:"erased_rows,omitempty"`         // left out
	Trimmed int64 `json:"partly_expired_rows,omitempty"` // restored without some cells
	Skipped int64 `json:"already_sent_rows,omitempty"`   // by an interrupted run
}

// Report says what Run will do.
func (r *Restore) Report() *Report {
	report := r.newReport()
	report.Notes = append(report.Notes, r.erasureForecast()...)
	return report
}

// newReport has what holds both before and after Run.
func (r *Restore) newReport() *Report {
	m, plan := r.manifest, r.plan
	report := &Report{
		Backup: m.ID, Started: m.Started, Extract: m.Extract, UndoSeconds: plan.UndoSeconds, NewKeyspaces: plan.NewKeyspaces,
		Tables: []TableReport{}, NewUsers: plan.NewUsers, KeptUsers: plan.KeptUsers, Notes: slices.Concat(m.Warnings, plan.Notes),
	}
	for i, t := range plan.Tables {
		source := r.sources[i]
		table := TableReport{
			Name: r.request.Tables[i].Definition.FullName(), Source: source.Name(), Action: ActionResume,
			Replaces: t.Replaces, Bytes: source.Bytes, Rows: source.Rows,
		}
		switch t.State {
		case protocol.Absent:
			table.Action = ActionRestore
		case protocol.Restored:
			table.Action = ActionKeep
		}
		if t.Earlier != 0 && t.Replaces {
			report.Notes = append(report.Notes, table.Name+" was restored from this backup before, and has changed since")
		}
		report.Tables = append(report.Tables, table)
	}
	switch {
	case !r.options.Users && len(m.Users) > 0 && len(r.options.Tables) == 0:
		report.Notes = append(report.Notes, "the backup has users, which only --users restores")
	case r.options.Users && len(m.Users) == 0:
		report.Notes = append(report.Notes, "the backup has no users")
	}
	if len(m.Only) > 0 && len(r.options.Tables) == 0 {
		report.Notes = append(report.Notes, "the backup is of some tables, and not of the whole cluster")
	}
	if note := r.unlistedNote(); note != "" {
		report.Notes = append(report.Notes, note)
	}
	return report
}

func (t *TableReport) count(j *job) {
	t.Rows = j.expected.Rows()
	t.Expired = j.expired
	t.Erased = j.omitted
	t.Trimmed = j.trimmed
	t.Skipped = min(j.skipped.Load(), t.Rows) // the parts of a large row count separately
}

func (r *Restore) addResult(report *Report, result *protocol.RestoreResult) {
	report.Notes = append(report.Notes, result.Notes...)
	for i, now := range result.Tables {
		t := &report.Tables[i]
		if t.Action == ActionKeep {
			continue
		}
		t.UndoUntil = now.UndoUntil
		if note := t.retentionNote(r.definition(i).Retention, now); note != "" {
			report.Notes = append(report.Notes, note)
		}
	}
}

// retentionNote says which period a restored table has now, unless neither it nor the backup has any.
func (t *TableReport) retentionNote(inBackup schema.Seconds, now protocol.TableResult) string {
	command := func(period schema.Seconds) string {
		return fmt.Sprintf("to set it again: dunlin table set %s --retention %s", cqlname.Argument(t.Name), units.FormatDuration(period.Duration()))
	}
	switch {
	case now.Retention > 0:
		return fmt.Sprintf("%s keeps its retention of %s, which goes on deleting rows as they reach that age", t.Name, units.FormatDuration(now.Retention.Duration()))
	case now.SuspendedRetention > 0:
		return fmt.Sprintf("the retention of %s is suspended; %s", t.Name, command(now.SuspendedRetention))
	case inBackup == 0:
		return ""
	case t.Replaces:
		return fmt.Sprintf("the retention of %s is off, because it would delete restored rows at once, or the replaced table had none; %s", t.Name, command(inBackup))
	}
	return fmt.Sprintf("the retention of %s is off, because it would delete restored rows at once; %s", t.Name, command(inBackup))
}
