package define_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// cluster has two nodes in dc1 and one in dc2. It decides at once, and moves rows in no time.
type cluster struct {
	tb       testing.TB
	catalog  kit.Catalog
	view     *schema.View
	keyspace string
}

func newCluster(tb testing.TB) cluster {
	members := kit.Members(3)
	members[2].Datacenter = "dc2"
	c := kit.Cluster(tb, members, 1)
	return cluster{tb: tb, catalog: c, view: c.View()}
}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

// do runs a statement that is planned by some view, and tells what came of it.
func (c *cluster) do(text string, by *schema.View) (said []string, err error) {
	stmt, _, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	switch s := stmt.(type) {
	case *parse.Use:
		c.keyspace = s.Keyspace
		return nil, nil
	case *parse.Describe:
		return c.describe(s)
	}
	d, err := define.Plan(stmt, c.keyspace, by)
	if err != nil {
		return nil, err
	}
	for _, w := range d.Warnings {
		said = append(said, "warning: "+w)
	}
	before, was := c.view, must(json.Marshal(c.catalog.Schema))
	next, err := d.Change(c.catalog.Schema)
	if !slices.Equal(was, must(json.Marshal(c.catalog.Schema))) {
		c.tb.Fatalf("%s has written to the schema that it was given", text)
	}
	if errors.Is(err, schema.ErrUnchanged) {
		return append(said, "unchanged"), nil
	} else if err != nil {
		return nil, err
	}
	c.adopt(next)
	events := define.Changes(before, c.view)
	if result, ok := d.Result.(*wire.SchemaChange); ok && !slices.Contains(events, *result) {
		c.tb.Fatalf("%s answers %v, but others hear %v", text, result, events)
	}
	return slices.Concat([]string{fmt.Sprintf("%s (needs %s)", d.Did, d.Needs)}, told(events, d.Result), said), nil
}

func (c *cluster) adopt(next schema.Schema) {
	for i, k := range next.Keyspaces {
		next.Keyspaces[i].Replication = k.Replication.After()
	}
	before, after := c.catalog, c.catalog.At(c.catalog.Version.Number+1)
	next.Stamp(&before.Schema, after.Version.Number)
	after.Schema = next
	if err := before.Schema.CheckChange(&after.Schema, after.Version.Number); err != nil {
		c.tb.Fatal(err)
	}
	c.catalog, c.view = after, must(c.view.Next(after.Origin, &after.Layout, &after.Schema))
}

func told(events []wire.SchemaChange, besides wire.Result) (lines []string) {
	for _, e := range events {
		if !reflect.DeepEqual(&e, besides) {
			lines = append(lines, strings.TrimSpace(fmt.Sprintln("event:", e.Change, e.Target, e.Keyspace, e.Name)))
		}
	}
	return lines
}

// describe returns the last column.
func (c *cluster) describe(stmt *parse.Describe) (all []string, err error) {
	rows, err := system.New(system.Env{Cluster: func() string { return "test" }}).Describe(stmt, c.keyspace, c.view)
	for i := 0; err == nil && i < rows.Len(); i++ {
		all = append(all, string(rows.Row(i)[len(rows.Columns)-1]))
	}
	return all, err
}

// meaning is all of the schema but ids and what is built in.
func (c *cluster) meaning() map[string]string {
	all := map[string]string{}
	for _, k := range c.view.Keyspaces() {
		if k.Name != schema.BuiltinKeyspace {
			all["keyspace "+k.Name] = string(must(json.Marshal(k)))
		}
		for _, t := range c.view.TypesOf(k.Name) {
			all["type "+k.Name+"."+t.Name] = fmt.Sprintf("%q %q", t.Fields, t.Of)
		}
	}
	for _, t := range c.view.Tables() {
		if t.Identity() > schema.KVTable {
			all["table "+t.FullName()] = fmt.Sprint(t.Window, t.Retention, t.Sloppy, t.DefaultTTL, define.Options(t.Table))
		}
		for _, col := range t.Columns {
			all["column "+t.FullName()+"."+col.Name] = fmt.Sprintln(col.Type.Kind, col.Type, col.Role, col.Position, col.Desc)
		}
	}
	return all
}

// checkDescribed runs what DESCRIBE SCHEMA shows in an empty cluster.
func (c *cluster) checkDescribed(empty cluster) {
	statements, _ := parse.Split(strings.Join(must(c.do("DESCRIBE SCHEMA WITH INTERNALS", nil)), "\n"))
	for _, text := range statements {
		if _, err := empty.do(text, empty.view); err != nil {
			c.tb.Fatalf("%s: %v", text, err)
		}
	}
	if got, want := empty.meaning(), c.meaning(); !maps.Equal(got, want) {
		c.tb.Fatalf("what was described makes\n%v\nand not\n%v", got, want)
	}
}

// TestFiles has these commands:
//
//	cql [stale] [events]  runs statements; stale: planned by a node that has heard of none so far;
//	                      events: shows only what one hears who misses the versions between
//	options table=T       shows how a table's options differ from those of a plain one
func TestFiles(t *testing.T) {
	empty := newCluster(t)
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		empty.tb = t
		c := empty
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "options" {
				return c.options(d.CmdArgs[0].Vals[0])
			}
			var out []string
			before := c.view
			statements, _ := parse.Split(d.Input)
			for _, text := range statements {
				by := c.view
				if d.HasArg("stale") {
					by = empty.view
				}
				said, err := c.do(text, by)
				if out = append(out, said...); err != nil {
					out = append(out, fmt.Sprintf("%s: %s", err.(*wire.Error).Code, err))
				}
			}
			if c.checkDescribed(empty); d.HasArg("events") {
				out = told(define.Changes(before, c.view), nil)
			}
			return strings.Join(out, "\n")
		})
	})
}

func (c *cluster) options(table string) (out string) {
	all, usual := define.Options(c.view.TableNamed(c.keyspace, table).Table), define.Options(&schema.Table{})
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if o := all[name]; !reflect.DeepEqual(o, usual[name]) {
			out += name + " = " + o.Text + strings.TrimPrefix(fmt.Sprintln(o.Map), "map[]")
		}
	}
	return out
}

// FuzzDefinitions: whatever is accepted can be described and made again.
func FuzzDefinitions(f *testing.F) {
	for _, path := range must(filepath.Glob("testdata/*s")) {
		for _, block := range strings.Split(string(must(os.ReadFile(path))), "\ncql\n")[1:] {
			script, _, _ := strings.Cut(block, "----")
			f.Add(script)
		}
	}
	empty := newCluster(f)
	begun := empty
	for _, text := range []string{"CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy'}", "USE ks", "CREATE TABLE t (k int, c timeuuid, v text, PRIMARY KEY (k, c))"} {
		must(begun.do(text, begun.view))
	}
	f.Fuzz(func(t *testing.T, script string) {
		empty, c := empty, begun
		empty.tb, c.tb = t, t
		statements, _ := parse.Split(script)
		for _, text := range statements {
			_, _ = c.do(text, c.view) // most are refused
		}
		c.checkDescribed(empty)
	})
}
