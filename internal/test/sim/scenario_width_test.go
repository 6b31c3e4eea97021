package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestRestoreIntoAnotherWidth moves events through three clusters, each time with a tail that is in the
// middle of a slice. The second restore would give the events the table id that they have in its backup.
func TestRestoreIntoAnotherWidth(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		const events = 40
		found := func(width time.Duration) (*outage, *administrator) {
			o := newOutage(t, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor, c.EventsWindow = 1, width }))
			t.Cleanup(o.end)
			return o, newAdministrator(t, o.c)
		}
		tail := func(o *outage, q coordinator.ChangesRequest) *coordinator.ChangesPage {
			time.Sleep(10 * time.Second)
			q.Table, q.Ranges, q.After = o.node(0).View().Builtin(schema.EventsTable), token.AllRanges(), 1
			page, err := o.node(0).Coordinator().Changes(t.Context(), &q)
			if err != nil {
				t.Fatal(err)
			}
			return page
		}
		source, admin := found(24 * time.Hour)
		w := newWorkload(source.c, 1, 0)
		for i := range events {
			source.perform(w, Op{Kind: Append, Key: fmt.Sprint("s", i%3), Value: fmt.Sprint(i), Time: time.Duration(i) * 13 * time.Hour})
		}
		const all = "SELECT * FROM dunlin.events"
		want := source.statements()(all)

		for _, width := range []time.Duration{time.Hour, schema.EventsWindow} {
			half := tail(source, coordinator.ChangesRequest{MaxRows: events / 2})
			b := &backups{t: t, source: admin, repo: backup.Open(objstore.Dir(t.TempDir()))}
			b.target, b.admin = found(width)
			made, err := b.create(t.Context())
			if err == nil {
				err = b.restore(made.Manifest)
			}
			if err != nil {
				t.Fatalf("windows of %s: %v", width, err)
			}
			if got := b.target.node(0).View().Builtin(schema.EventsTable).Shape.Window; got != width {
				t.Errorf("the restore has changed the width from %s to %s", width, got)
			}
			if got := b.target.statements()(all); len(got) != events || !slices.Equal(got, want) {
				t.Errorf("windows of %s: the %d restored events differ from the source's", width, len(got))
			}
			if rest := tail(b.target, coordinator.ChangesRequest{To: half.Mark, From: half.Next}); half.Next == nil || len(rest.Rows) != events {
				t.Errorf("windows of %s: the tail gets %d events, want its whole slice of %d again", width, len(rest.Rows), events)
			}
			source, admin = b.target, b.admin
		}
	})
}

// TestNodeWithAnotherWidth joins all the same, and tells the doctor of its setting.
func TestNodeWithAnotherWidth(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday.with(func(c *node.Config) {
			c.EventsWindow = time.Hour
			if c.Bootstrap {
				c.EventsWindow = 24 * time.Hour
			}
		}))
		defer o.end()
		cluster, err := o.node(1).Reporter.Examine(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		const want = "time windows of 1d, but events.window differs on nodes"
		if found := fmt.Sprint(doctor.Diagnose(cluster, doctor.Options{}).Findings); !strings.Contains(found, want) {
			t.Errorf("the findings lack %q: %s", want, found)
		}
	})
}
