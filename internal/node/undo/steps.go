package undo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// stepsByHand tells how to get at the rows of an offline table that cannot be merged. Each
// indented line is a shell command. Names of keyspaces and tables have only letters, digits and _.
func stepsByHand(v *schema.View, source *schema.TableView) string {
	keyspace, spare := source.ClientKeyspace(), spareName(v, source)
	present := v.TableNamed(keyspace, source.Name)
	inCQL := func(table string) string { return types.Quote(keyspace) + "." + types.Quote(table) }
	selection := fmt.Sprintf("dunlin cql -e 'SELECT JSON * FROM %s'", inCQL(spare))

	var b strings.Builder
	fmt.Fprintf(&b, "Bring the old rows back under another name:\n  %s\n", undropAs(v, source))
	switch {
	case present != nil && source.Identity() == schema.EventsTable:
		fmt.Fprintf(&b, "Then append its events again. That also brings back those that were deleted since, and consumers get them anew:\n"+
			"  dunlin backup create ./%[2]s --table %[1]s.%[2]s\n"+
			"  dunlin backup export ./%[2]s --table %[1]s.%[2]s | dunlin event load -f -\n"+
			"Delete the directory ./%[2]s afterwards: no erasure reaches it.\n", keyspace, spare)
	case source.HasCounters():
		fmt.Fprintf(&b, "Then list the old values, and add each to its counter in %s with an UPDATE, exactly once:\n  %s\n", source.ClientName(), selection)
	case present != nil && takesRowsOf(present, source):
		insert := strings.ReplaceAll(inCQL(source.Name), `"`, `\"`)
		fmt.Fprintf(&b, "Then insert those that %s lacks. That also brings back rows that were deleted since, and loses timestamps and TTLs:\n"+
			`  %s | sed "s/'/''/g; s/.*/INSERT INTO %s JSON '&' IF NOT EXISTS;/" | dunlin cql`+"\n", source.ClientName(), selection, insert)
	default:
		fmt.Fprintf(&b, "Then list them, and write those that you need to %s:\n  %s\n", source.ClientName(), selection)
	}
	fmt.Fprintf(&b, "Last, drop the copy:\n  dunlin cql -e 'DROP TABLE %s'\n", inCQL(spare))
	if !source.Merging() {
		fmt.Fprintf(&b, "Take the first step before %s", source.Offline.Until.Format(time.RFC3339))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// advised returns an error whose text ends with advice for the command line.
func advised(advice, format string, args ...any) error {
	return &admin.AdvisedError{Err: fmt.Errorf(format, args...), Advice: advice}
}

// stepsWithoutRoom tells how to get at the rows of an offline table whose merge does not fit.
func stepsWithoutRoom(v *schema.View, source *schema.TableView) string {
	steps := "Add disk space and run the merge again, or bring the old rows back under another name, which needs no space:\n  " + undropAs(v, source)
	if source.Merging() {
		return steps
	}
	return fmt.Sprintf("%s\nThe offline copy is deleted at %s, or as soon as a disk is full", steps, source.Offline.Until.Format(time.RFC3339))
}

// stepsToEndMerge tells how to end a merge that has begun and failed.
func stepsToEndMerge(v *schema.View, source *schema.TableView) string {
	table := fmt.Sprintf("%s --id %d", source.ClientName(), source.ID)
	var b strings.Builder
	b.WriteString("The merge is unfinished, so the offline copy is kept, even on a full disk and past its undo window.\n")
	if v.Mergeable(source.ID) {
		fmt.Fprintf(&b, "To finish the merge: dunlin table undrop %s --merge\n", table)
	}
	fmt.Fprintf(&b, "To have the old rows under another name instead: %s\n", undropAs(v, source))
	fmt.Fprintf(&b, "To delete the rows that were not merged, for good: dunlin table forget %s", table)
	return b.String()
}

// undropAs is the command that brings an offline table back under its spare name.
func undropAs(v *schema.View, source *schema.TableView) string {
	spare := cqlname.Argument(source.ClientKeyspace() + "." + spareName(v, source))
	return fmt.Sprintf("dunlin table undrop %s --id %d --as %s", source.ClientName(), source.ID, spare)
}

// spareName finds a name for a copy of a table that no table in its keyspace has.
func spareName(v *schema.View, t *schema.TableView) string {
	const suffixMax = len("_old_4294967295_9999")
	stem := strings.ToLower(t.Name[:min(len(t.Name), schema.TableNameMax-suffixMax)])
	name := fmt.Sprintf("%s_old_%d", stem, t.ID)
	for n := 2; v.TableNamed(t.ClientKeyspace(), name) != nil; n++ {
		name = fmt.Sprintf("%s_old_%d_%d", stem, t.ID, n)
	}
	return name
}

// takesRowsOf reports whether INSERT JSON … IF NOT EXISTS copies rows from one table to another
// without harm. It would overwrite a newer static value, and lose a value's content type.
func takesRowsOf(to, from *schema.TableView) bool {
	differs := func(c schema.Column) bool {
		same := to.ColumnNamed(c.Name)
		return c.Role == schema.Static || same == nil || same.Role != c.Role || !same.Type.Equal(c.Type)
	}
	lacked := func(c schema.Column) bool { return c.IsKey() && from.ColumnNamed(c.Name) == nil }
	return !from.HasContentTypes() && !slices.ContainsFunc(from.Columns, differs) && !slices.ContainsFunc(to.Columns, lacked)
}
