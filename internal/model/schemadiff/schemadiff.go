// Package schemadiff lists how a change of the schema alters what is kept, and how safely (ADR 94).
// The audit log shows that list, and CQL decides by it whether a statement needs an administrator.
// It compares schemas and not statements, so the result is the same for every spelling and every port.
package schemadiff

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Difference is one setting with another value.
type Difference struct {
	Keyspace string
	Table    string // empty: the setting is the keyspace's
	Setting  string
	Old, New string
}

// String is like "dunlin.events retention: 90d -> 30d".
func (d Difference) String() string {
	name := strings.TrimSuffix(d.Keyspace+"."+d.Table, ".")
	return fmt.Sprintf("%s %s: %s -> %s", name, d.Setting, d.Old, d.New)
}

// Differences are in the order of the schema.
type Differences []Difference

// textMax limits a line of the audit log. One statement can drop a thousand columns or tables.
const textMax = 4 << 10

// String joins as many as fit into a line of the audit log.
func (all Differences) String() string {
	var parts []string
	size := 0
	for i, d := range all {
		if size > textMax {
			parts = append(parts, fmt.Sprintf("and %d more", len(all)-i))
			break
		}
		parts = append(parts, d.String())
		size += len(parts[i])
	}
	return strings.Join(parts, "; ")
}

// Between compares the keyspaces and tables of before with what has become of them. It leaves out what is
// new, and the options that are only stored.
func Between(before, after *schema.Schema) (all Differences) {
	for _, old := range before.Keyspaces {
		k := after.Keyspace(old.Name)
		if k != nil && !k.Target().Equal(old.Target()) {
			all = append(all, Replication(&old, k))
		}
	}
	for _, old := range before.Tables {
		all = append(all, ofTable(old, after.Table(old.ID))...)
	}
	return all
}

// Replication shows the replication that a keyspace has or is moving to, before and after a change.
func Replication(before, after *schema.Keyspace) Difference {
	show := func(k *schema.Keyspace) string { return strings.ReplaceAll(k.Target().String(), `"`, "") }
	return Difference{Keyspace: before.Name, Setting: "replication", Old: show(before), New: show(after)}
}

// A table that is dropped or truncated differs in the setting Rows, whose old value is Online.
const (
	Rows   = "rows"
	Online = "online"
)

// ofTable takes nil for a table that is gone.
func ofTable(before, after *schema.Table) (all Differences) {
	if before == after {
		return nil
	}
	keyspace, table, _ := strings.Cut(before.ClientName(), ".")
	compare := func(setting string, was, is any) {
		if was != is {
			all = append(all, Difference{keyspace, table, setting, fmt.Sprint(was), fmt.Sprint(is)})
		}
	}
	compare(Rows, rowsOf(before), rowsOf(after))
	if after == nil || after.Offline != nil {
		return all
	}
	compare("retention", retentionOf(before), retentionOf(after))
	compare("size limit", sizeLimitOf(before), sizeLimitOf(after))
	compare("default TTL", period(time.Duration(before.DefaultTTL)*time.Second), period(time.Duration(after.DefaultTTL)*time.Second))
	compare("sloppy", before.Sloppy, after.Sloppy)
	compare("read repair", repairOf(before), repairOf(after))
	for _, prefix := range changedRules(before.StreamRules, after.StreamRules) {
		compare("rule '"+prefix+"*'", ruleFor(before.StreamRules, prefix), ruleFor(after.StreamRules, prefix))
	}
	for _, old := range before.Columns {
		setting := fmt.Sprintf("column %.100s", old.Name)
		switch i := slices.IndexFunc(after.Columns, func(c schema.Column) bool { return c.ID == old.ID }); {
		case i < 0:
			compare(setting, fmt.Sprintf("%.100s", old.Type), "dropped")
		case after.Columns[i].Name != old.Name:
			compare(setting, fmt.Sprintf("%.100s", old.Name), fmt.Sprintf("renamed to %.100s", after.Columns[i].Name))
		}
	}
	return all
}

func rowsOf(t *schema.Table) string {
	switch {
	case t == nil:
		return "deleted for good"
	case t.Offline != nil:
		return "offline"
	}
	return Online
}

func period(d time.Duration) string {
	if d == 0 {
		return "unlimited"
	}
	return units.FormatDuration(d)
}

func retentionOf(t *schema.Table) string {
	return markSuspended(period(t.RetentionPeriod().Duration()), t.RetentionSuspended())
}

func sizeLimitOf(t *schema.Table) string {
	limit := t.SizeLimit
	if !limit.IsSet() {
		return "off"
	}
	return markSuspended(fmt.Sprintf("%d%% with a minimum of %s", limit.Percent, period(limit.MinRetention.Duration())), limit.Suspended)
}

func repairOf(t *schema.Table) schema.Repair {
	if t.ReadRepair == "" {
		return schema.RepairBlocking
	}
	return t.ReadRepair
}

func markSuspended(value string, suspended bool) string {
	if suspended {
		return value + " (suspended)"
	}
	return value
}

// changedRules lists the prefixes whose own rule was set, changed or dropped.
func changedRules(before, after schema.StreamRules) (prefixes []string) {
	for _, r := range slices.Concat(before, after) {
		if ruleFor(before, r.Prefix) != ruleFor(after, r.Prefix) && !slices.Contains(prefixes, r.Prefix) {
			prefixes = append(prefixes, r.Prefix)
		}
	}
	return prefixes
}

// ruleFor shows the rule that applies to a prefix. Dropping a rule deletes events if a shorter prefix takes over.
func ruleFor(rules schema.StreamRules, prefix string) string {
	r := rules.For(prefix)
	if !slices.Contains(rules, r) {
		return "no rule"
	}
	text := markSuspended(r.Period(), r.Suspended)
	if r.Prefix != prefix {
		text += " of '" + r.Pattern() + "'"
	}
	return text
}
