package exec

import (
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/schemadiff"
)

// decide has the catalog make the change of a DDL statement, and sets the warnings for its client. It returns
// the differences also after a timeout, which may have made them.
func (c *call) decide(stmt parse.Statement, d *define.Definition) (changed bool, differences schemadiff.Differences, err error) {
	view := c.env.Catalog.View()
	removed := removedTables(view, d.Removal)
	if r := d.Removal; r != nil && c.env.Undo != nil {
		var tables []uint32
		for _, t := range removed {
			tables = append(tables, t.ID)
		}
		r.Undo, r.WhyNot = c.env.Undo.UndoFor(c.ctx, tables)
	}
	// The catalog applies a change to each version that it tries to follow, on any goroutine.
	var last atomic.Pointer[[2]schema.Schema]
	user, administers := c.session.Caller.Name, c.session.Caller.Administers()
	changed, err = c.env.Catalog.Define(c.ctx, func(before schema.Schema) (schema.Schema, error) {
		after, err := d.Change(before)
		if err == nil && !administers {
			err = checkBuiltins(user, stmt, schemadiff.Between(&before, &after))
		}
		if err == nil {
			last.Store(&[2]schema.Schema{before, after})
		}
		return after, err
	})
	c.warnings = d.Warnings
	step := last.Load()
	if step != nil {
		differences = schemadiff.Between(&step[0], &step[1])
	}
	if changed && step != nil {
		c.warnIfUntold(view, removed)
		c.warnings = append(c.warnings, d.UndoWarnings(&step[0], &step[1])...)
		c.warnIfStaged(d)
	}
	if err == nil {
		c.warnings = append(c.warnings, d.QueueWarnings(c.env.Catalog.View())...)
	}
	return changed, differences, err
}

// removedTables lists the tables that a statement drops or truncates; r is nil for any other statement.
func removedTables(v *schema.View, r *define.Removal) (removed []*schema.TableView) {
	if r == nil {
		return nil
	}
	for _, t := range v.Tables() {
		if r.Covers(t.Table) {
			removed = append(removed, t)
		}
	}
	return removed
}

func (c *call) warnIfUntold(before *schema.View, removed []*schema.TableView) {
	if c.env.Untold == nil {
		return
	}
	if warning := c.env.Untold.UntoldWarning(c.ctx, before, removed); warning != "" {
		c.warnings = append(c.warnings, warning)
	}
}

// warnIfStaged tells the creator of a keyspace that it depends on a topology change, during which
// the keyspace has a lower replication than the statement.
func (c *call) warnIfStaged(d *define.Definition) {
	created, ok := d.Result.(*wire.SchemaChange)
	if !ok || created.Change != wire.Created || created.Target != wire.TargetKeyspace {
		return
	}
	if k := c.env.Catalog.View().Keyspace(created.Keyspace); k != nil && k.Replication.Next != nil {
		c.warn(`Keyspace %s needs nodes that hold no data yet, which a topology change now prepares. It can be used meanwhile, but at first `+
			`consistency levels count only the replicas of %v. Its full replication is shown once reads use it: see "dunlin layout status"`, k.Name, k.Replication)
	}
}
