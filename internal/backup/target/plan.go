package target

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// Service takes the steps of restores on one node. It is safe for concurrent use.
type Service struct {
	Catalog     *catalog.Catalog
	Coordinator *coordinator.Coordinator
	Erasures    Erasures
	// Undo returns the cluster's time, and for how long a replaced table is kept.
	Undo func(context.Context) schema.Undo
	// Now is the clock by which this node's reads expire cells.
	Now func() time.Time
}

// survey is what a request meets in one version of the catalog.
type survey struct {
	doc       *document.Document
	undo      schema.Undo
	keyspaces []schema.Keyspace // that are missing
	steps     []step
	notes     []string
}

// Plan says what Begin and Finish would do, refuses what they would, and changes nothing.
func (s *Service) Plan(ctx context.Context, req *protocol.RestoreRequest) (*protocol.RestorePlan, error) {
	found, err := s.survey(ctx, req)
	if err != nil {
		return nil, err
	}
	plan, err := found.plan(req)
	if err != nil {
		return nil, err
	}
	plan.Erasures, err = s.listErasures(ctx, found)
	return plan, err
}

// Begin creates the missing keyspaces, and the offline tables that do not exist yet.
func (s *Service) Begin(ctx context.Context, req *protocol.RestoreRequest) (*protocol.RestorePlan, error) {
	found, err := s.survey(ctx, req)
	if err != nil {
		return nil, err
	}
	plan, err := found.plan(req)
	if err != nil {
		return nil, err
	}
	err = s.define(ctx, func(before schema.Schema) (schema.Schema, error) {
		next, err := createTables(before, found.keyspaces, found.steps, found.undo.Now)
		if err == nil && next.NextTable == before.NextTable && len(next.Keyspaces) == len(before.Keyspaces) {
			err = schema.ErrUnchanged
		}
		return next, err
	})
	if err != nil {
		return nil, err
	}
	// From here on no erasure can end, because each waits for the offline tables.
	if _, err := s.markErasures(ctx, req, found.steps); err != nil {
		return nil, err
	}
	view := s.Catalog.View()
	for i, st := range found.steps {
		if st.State != protocol.Absent {
			continue
		}
		t := view.Restoring(st.label)
		if t == nil {
			return nil, errChanged
		}
		plan.Tables[i].State = protocol.Filling
		plan.Tables[i].ID = t.ID
	}
	return plan, nil
}

// Abort removes what a restore has created. It never removes a table that has its name.
func (s *Service) Abort(ctx context.Context, req *protocol.AbortRequest) error {
	return s.define(ctx, func(before schema.Schema) (schema.Schema, error) { return discard(before, req) })
}

// define makes a change of the schema.
func (s *Service) define(ctx context.Context, change schema.Change) error {
	return s.enact(ctx, func(d document.Document) (document.Document, error) { return d.Define(change) })
}

// enact makes a change of the catalog. What the change itself objects to is refused.
func (s *Service) enact(ctx context.Context, change func(document.Document) (document.Document, error)) error {
	_, err := s.Catalog.Enact(ctx, func(d document.Document) (document.Document, error) {
		next, err := change(d)
		return next, asRefusal(err)
	})
	return err
}

func (s *Service) survey(ctx context.Context, req *protocol.RestoreRequest) (*survey, error) {
	if err := validate(req); err != nil {
		return nil, &RefusedError{err}
	}
	found := &survey{doc: s.Catalog.Document(), undo: s.Undo(ctx)}
	var err error
	if found.keyspaces, found.notes, err = placeKeyspaces(found.doc, req); err != nil {
		return nil, err
	}
	var occupied, different []string
	for i := range req.Tables {
		table, err := s.surveyTable(ctx, &found.doc.Schema, req, &req.Tables[i])
		if err != nil {
			return nil, err
		}
		switch decision := table.decide(); decision {
		case refuseRows:
			occupied = append(occupied, table.holder.FullName())
		case refuseColumns:
			different = append(different, table.holder.FullName())
		default:
			found.steps = append(found.steps, table.step(decision))
		}
	}
	if err := refuseToReplace(occupied, different); err != nil {
		return nil, err
	}
	return found, nil
}

// surveyTable gathers the facts about one table of a request.
func (s *Service) surveyTable(ctx context.Context, current *schema.Schema, req *protocol.RestoreRequest, t *protocol.RestoreTable) (*situation, error) {
	label := labelOf(req.Backup, t)
	found := &situation{
		wanted:  t,
		label:   label,
		replace: req.Replace,
		filling: current.Restoring(label),
		holder:  current.TableNamed(t.Definition.Keyspace, t.Definition.Name),
	}
	found.adoptWidth()
	if !found.needsRows() {
		return found, nil
	}
	hasRows, err := s.hasRows(ctx, found.holder.ID)
	if err != nil {
		return nil, fmt.Errorf("look for rows in %s: %w", found.holder.FullName(), err)
	}
	found.hasRows = hasRows
	return found, nil
}

func refuseToReplace(occupied, different []string) error {
	var reasons []string
	if len(occupied) > 0 {
		reasons = append(reasons, "there are rows in "+someOf(occupied))
	}
	if len(different) > 0 {
		reasons = append(reasons, "the definition of "+someOf(different)+" differs from the backup's")
	}
	if len(reasons) == 0 {
		return nil
	}
	return refusef("%s: add --replace to replace what is there, or choose tables with --table, or another name with --as", strings.Join(reasons, ", and "))
}

// plan tries all changes of the restore on a copy of the catalog.
func (f *survey) plan(req *protocol.RestoreRequest) (*protocol.RestorePlan, error) {
	plan := &protocol.RestorePlan{Now: f.undo.Now, UndoSeconds: int64(f.undo.Window / time.Second), NewKeyspaces: []protocol.KeyspacePlan{}, Notes: f.notes}
	plan.TakesCluster = true
	trial, err := f.doc.Define(func(s schema.Schema) (_ schema.Schema, err error) {
		if s, err = createTables(s, f.keyspaces, f.steps, f.undo.Now); err != nil {
			return s, err
		}
		if s, err = nameTables(s, f.steps, req.Replace, f.undo); err != nil {
			return s, err
		}
		s, notes, err := createTypes(s, req.Types)
		plan.Notes = append(plan.Notes, notes...)
		return s, err
	})
	if err != nil {
		return nil, asRefusal(err)
	}
	if trial.Layout.Change != nil && f.doc.Layout.Change == nil {
		plan.Notes = append(plan.Notes, `a new keyspace needs nodes that hold no data yet, so the restore begins a topology change: see "dunlin layout status"`)
	}
	_, users, err := addUsers(trial, req.Users)
	if err != nil {
		return nil, &RefusedError{err}
	}
	plan.NewUsers = users.added
	plan.KeptUsers = users.kept
	plan.Notes = append(plan.Notes, users.notes...)
	for _, k := range f.keyspaces {
		plan.NewKeyspaces = append(plan.NewKeyspaces, protocol.KeyspacePlan{Name: k.Name, Replication: k.Replication})
	}
	for _, st := range f.steps {
		plan.Tables = append(plan.Tables, st.TablePlan)
		plan.Notes = append(plan.Notes, st.notes(&f.doc.Schema)...)
	}
	return plan, nil
}

// notes tell what a person might not expect about a table.
func (st *step) notes(s *schema.Schema) (notes []string) {
	wanted := &st.table.Definition
	for _, t := range s.Tables {
		if t.Restoring() && t.ClientName() == wanted.FullName() && t.Offline.Label != st.label {
			backup, _, _ := strings.Cut(t.Offline.Label, " ")
			notes = append(notes, fmt.Sprintf(`another restore of %s, from the backup %s, is unfinished: resume it with --backup, or free its disk space with "dunlin table forget"`,
				t.ClientName(), backup))
		}
	}
	if st.unnamed() {
		notes = append(notes, sizeLimitNotes(s.Table(st.holder), wanted)...)
	}
	if holder := s.Table(st.holder); holder != nil && st.unnamed() {
		notes = append(notes, st.widthNotes()...)
		switch period := holder.RetentionPeriod(); {
		case st.keepsRetentionOf(holder):
			notes = append(notes, fmt.Sprintf("%s does not take the backup's retention of %s, which would delete more than its present setting",
				wanted.FullName(), units.FormatDuration(wanted.Retention.Duration())))
		case period > 0 && period != wanted.RetentionPeriod():
			notes = append(notes, fmt.Sprintf("%s takes its settings from the backup, and loses its retention of %s", wanted.FullName(), units.FormatDuration(period.Duration())))
		}
		for _, name := range lostIndexes(holder, wanted) {
			notes = append(notes, fmt.Sprintf("%s takes its indexes from the backup, and loses %s: create it again afterwards", wanted.FullName(), name))
		}
		if holder.Identity() == schema.EventsTable {
			notes = append(notes, streamRuleNotes(holder.StreamRules, wanted.StreamRules)...)
		}
	}
	return notes
}

// RefusedError is a request that will fail again as long as nobody changes it, or the cluster.
// Any other error of this package may pass.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

func refusef(format string, args ...any) error { return &RefusedError{fmt.Errorf(format, args...)} }

// Refused reports whether an error is a *RefusedError.
func Refused(err error) bool { return errors.As(err, new(*RefusedError)) }

// asRefusal marks the error of a pure change, unless another attempt may get past it.
func asRefusal(err error) error {
	if err == nil || errors.Is(err, schema.ErrUnchanged) || errors.Is(err, errChanged) || errors.Is(err, ring.ErrChanging) {
		return err
	}
	return &RefusedError{err}
}

// validate checks what is looked at before package schema validates it.
func validate(r *protocol.RestoreRequest) error {
	if r.Backup == "" || strings.Contains(r.Backup, " ") {
		return errors.New("the id of the backup is missing, or has a space")
	}
	for _, t := range r.Types {
		if t.Validate() != nil || t.Kind != types.KindUDT {
			return errors.New("a user-defined type is malformed")
		}
	}
	names := map[string]bool{}
	for i := range r.Tables {
		t := &r.Tables[i].Definition
		if names[t.FullName()] {
			return fmt.Errorf("table %s is listed twice", t.FullName())
		}
		names[t.FullName()] = true
		for _, c := range t.Columns {
			if err := c.Type.Validate(); err != nil {
				return fmt.Errorf("table %s: column %q: %w", t.FullName(), c.Name, err)
			}
		}
		for _, x := range t.Indexes {
			if t.Column(x.Column) == nil {
				return fmt.Errorf("table %s: index %q: its column is missing", t.FullName(), x.Name)
			}
		}
	}
	return nil
}
