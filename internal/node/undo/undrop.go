package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// probePatience is how long an undrop reads where the result only guides a choice or a message.
const probePatience = 3 * time.Second

// fallbackWindow is the undo window where neither the setting nor the undropped table gives one.
const fallbackWindow = 24 * time.Hour

// undropping is one table that is to come back.
type undropping struct {
	table  *schema.TableView
	to     schema.Naming
	holder *schema.TableView // has the name; nil: it is free
}

// Undrop undoes the DROP TABLE or TRUNCATE of "keyspace.table", or the DROP KEYSPACE of "keyspace",
// in one catalog version.
func (p *Policy) Undrop(ctx context.Context, name string, options client.UndropOptions) (done client.Undropped, err error) {
	v, err := p.view()
	if err != nil {
		return done, err
	}
	tables, err := p.chooseUndrop(ctx, v, name, options.ID, quorum.Quorum)
	if err != nil {
		return done, err
	}
	plan := make([]undropping, len(tables))
	for i, t := range tables {
		if plan[i], err = p.planUndrop(ctx, v, t, name, options); err != nil {
			return done, err
		}
	}
	p.keepHolders(plan)
	change := schema.BringOnline(plan[0].table.ID, plan[0].to)
	for _, u := range plan[1:] {
		change = change.Then(schema.BringOnline(u.table.ID, u.to))
	}
	_, err = p.env.Catalog.Define(ctx, change)
	if errors.As(err, new(*schema.ExistsError)) {
		return done, fmt.Errorf("%w: it was created or truncated just now, and nothing was changed: try again", err)
	}
	if err != nil {
		return done, err
	}
	if warning := p.env.Catalog.UntoldWarning(ctx, v, holdersOf(plan)); warning != "" {
		done.Warnings = append(done.Warnings, warning)
	}
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	for _, u := range plan {
		if u.holder != nil && slices.ContainsFunc(u.holder.StreamRules, hasPeriod) {
			done.Warnings = append(done.Warnings, fmt.Sprintf(`the retention rules are suspended until you repeat "dunlin stream retention set": %v`, u.holder.StreamRules))
		}
		if warning := p.retentionWarning(u); warning != "" {
			done.Warnings = append(done.Warnings, warning)
		}
		if online := p.env.Catalog.View().Table(u.table.ID); online != nil && online.SizeLimit.Suspended {
			done.Warnings = append(done.Warnings, "the size limit is suspended until you set it again: "+doctor.SizeLimitCommand(online.Table))
		}
		done.Tables = append(done.Tables, client.UndroppedTable{
			ID: u.table.ID, Table: u.to.Keyspace + "." + u.to.Name, Reason: string(u.table.Offline.Reason), Since: u.table.Offline.Since,
			Replaced: p.replaced(ctx, u.holder),
		})
	}
	return done, nil
}

func hasPeriod(r schema.StreamRule) bool { return r.Days > 0 }

// retentionWarning says which period applies after an undrop, if the two tables had different periods.
func (p *Policy) retentionWarning(u undropping) string {
	online := p.env.Catalog.View().Table(u.table.ID)
	if online == nil || u.holder == nil || periodText(u.holder) == periodText(u.table) {
		return ""
	}
	return fmt.Sprintf(`the retention of %s is now %s: the undropped table had %s, and the table that it replaced had %s. "dunlin table set" changes it`,
		online.FullName(), periodText(online), periodText(u.table), periodText(u.holder))
}

func periodText(t *schema.TableView) string {
	period := units.FormatDuration(t.RetentionPeriod().Duration())
	switch {
	case t.RetentionSuspended():
		return period + " (suspended)"
	case t.Retention == 0:
		return "unlimited"
	}
	return period
}

// holdersOf lists the tables that lose their names.
func holdersOf(plan []undropping) (holders []*schema.TableView) {
	for _, u := range plan {
		if u.holder != nil {
			holders = append(holders, u.holder)
		}
	}
	return holders
}

// chooseUndrop finds the table that an undrop is about, or all that one DROP KEYSPACE has dropped.
// Without an id it is the newest that has rows: a TRUNCATE that was sent twice, or a script that
// has run twice, leaves an empty one on top.
func (p *Policy) chooseUndrop(ctx context.Context, v *schema.View, name string, id uint32, level quorum.Level) ([]*schema.TableView, error) {
	candidates, err := findOffline(v, name, id)
	if err != nil {
		return nil, err
	}
	if t := candidates[0]; !t.Undoable() {
		return nil, fmt.Errorf("table %d is incomplete: it belongs to an unfinished restore, which goes on if you run it again", t.ID)
	}
	isKeyspace := !strings.Contains(name, ".")
	byOtherDrop := func(t *schema.TableView) bool { return t.Offline.Reason != schema.ReasonDropKeyspace }
	if isKeyspace {
		example := candidates[0].ClientName()
		candidates = slices.DeleteFunc(candidates, byOtherDrop)
		if len(candidates) == 0 {
			return nil, &admin.NotOfflineError{Detail: fmt.Sprintf("there is no DROP KEYSPACE %s to undo: name a table, such as %s", name, example)}
		}
	}
	chosen := p.firstWithRows(ctx, candidates, level)
	if !isKeyspace {
		return []*schema.TableView{chosen}, nil
	}
	return slices.DeleteFunc(undoable(v), func(t *schema.TableView) bool { return t.Keyspace != chosen.Keyspace || byOtherDrop(t) }), nil
}

// firstWithRows returns the first of some tables that is not known to be empty, or else the first.
func (p *Policy) firstWithRows(ctx context.Context, tables []*schema.TableView, level quorum.Level) *schema.TableView {
	if len(tables) == 1 {
		return tables[0]
	}
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	for _, t := range tables {
		if rows, err := p.hasRows(ctx, t, level); rows || err != nil {
			return t
		}
	}
	return tables[0]
}

// planUndrop finds a table's name, and refuses to take it from a table with rows unless asked to.
func (p *Policy) planUndrop(ctx context.Context, v *schema.View, t *schema.TableView, name string, options client.UndropOptions) (undropping, error) {
	keyspace, table, _ := strings.Cut(cmp.Or(options.As, name), ".")
	u := undropping{table: t, to: schema.Naming{Keyspace: keyspace, Name: cmp.Or(table, t.Name)}}
	u.holder = v.TableNamed(u.to.Keyspace, u.to.Name)
	if u.holder == nil {
		return u, nil
	}
	u.to.Replaces = u.holder.ID
	if options.Replace {
		// A refusal deletes nothing, so it need not wait for the shortage to last.
		if id, full := p.findDisk(ctx, []uint32{u.holder.ID}, mayEndUndo); full {
			return u, advised(": undrop under another name with --as",
				"the disk of node %s is full, so the present rows of %s could not be kept, and nothing was changed", id, u.holder.FullName())
		}
		return u, nil
	}
	advice := "undrop under another name with --as, or add --replace, which takes the present table offline in turn"
	if u.holder.FullName() != t.ClientName() {
		return u, advised(": "+advice, "table %s already exists, and nothing was changed", u.holder.FullName())
	}
	if v.Mergeable(t.ID) {
		advice = "add --merge to have the old rows beside the new ones, " + advice
	}
	rows, err := p.hasRows(ctx, u.holder, quorum.Quorum)
	switch {
	case err != nil:
		return u, advised(": "+advice, "cannot tell whether rows were written to %s since (%w), and nothing was changed", u.holder.FullName(), err)
	case !rows:
		return u, nil
	}
	// An undrop that is repeated finds the empty table that it has replaced. --replace would undo it.
	if rows, err := p.hasRows(ctx, t, quorum.Quorum); !rows && err == nil {
		return u, fmt.Errorf("table %s is online and has rows, while its offline copy (id %d) has none: there are no rows to bring back", u.holder.FullName(), t.ID)
	}
	return u, advised(": "+advice, "table %s has rows that the undrop would hide, and nothing was changed", u.holder.FullName())
}

// keepHolders gives the tables that lose their names an undo window, even where undo is turned
// off: a table that was found empty may have got rows since.
func (p *Policy) keepHolders(plan []undropping) {
	was := plan[0].table.Offline
	window := was.Until.Sub(was.Since)
	if plan[0].table.Merging() { // the hold has moved the window's end, and is not passed on
		window = fallbackWindow
	}
	undo := p.undoFor(cmp.Or(p.env.Window, window))
	for i := range plan {
		plan[i].to.Undo = undo
	}
}

// replaced describes a table after it has lost its name; nil for nil. It takes no more writes, so
// what is read of it now is final.
func (p *Policy) replaced(ctx context.Context, holder *schema.TableView) *client.ReplacedTable {
	if holder == nil {
		return nil
	}
	replaced := &client.ReplacedTable{ID: holder.ID}
	v := p.env.Catalog.View()
	if t := v.Table(holder.ID); t != nil && t.Offline != nil {
		replaced.Mergeable = v.Mergeable(t.ID)
		rows, err := p.hasRows(ctx, t, quorum.Quorum)
		replaced.Empty = !rows && err == nil
		replaced.Until = t.Offline.Until
	}
	return replaced
}

// hasRows reports whether a read at a level finds a row in a table.
func (p *Policy) hasRows(ctx context.Context, t *schema.TableView, level quorum.Level) (bool, error) {
	scan := coordinator.ScanRequest{Table: t, First: token.Min, Last: token.Max, MaxRows: 1, Options: coordinator.ReadOptions{Level: level}}
	for {
		page, err := p.env.Coordinator.Scan(ctx, &scan)
		if err != nil {
			return false, err
		}
		if len(page.Partitions) > 0 || !page.More {
			return len(page.Partitions) > 0, nil
		}
		scan.After = page.End
	}
}
