package sizelimit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// TestSettings follows the limit of dunlin.events through the changes of a catalog.
func TestSettings(t *testing.T) {
	doc := &document.Document{Schema: schema.Builtin(3, "dc1")}
	datadriven.RunTest(t, "testdata/settings", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for text := range strings.Lines(d.Input) {
			next, err := line{t, strings.Fields(text)}.apply(doc)
			if err != nil {
				fmt.Fprintln(&out, err)
				continue
			}
			doc.Schema = next
			fmt.Fprintln(&out, describeEvents(doc))
		}
		return out.String()
	})
}

func (l line) apply(doc *document.Document) (schema.Schema, error) {
	s := doc.Schema
	events := s.TableNamed("dunlin", "events")
	var offline *schema.Table
	if i := slices.IndexFunc(s.Tables, func(t *schema.Table) bool { return t.Offline != nil }); i >= 0 {
		offline = s.Tables[i]
	}
	switch l.words[0] {
	case "set":
		next, _, err := s.WithSettings("dunlin", l.value("table", "events"), l.settings())
		return next, err
	case "drop":
		return schema.DropForSize(events.ID, windowAt(events, now.Add(-l.period("keep", "").Duration())), now)(s)
	case "settle":
		s, _ = s.RaiseFloors(now)
		s, _ = s.Reopen(events.ID, now)
		s, _ = s.Reopen(events.ID, now)
	case "recover":
		return s.WithRetentionSuspended(), nil
	case "truncate":
		return schema.Undo{Now: now, Window: day, Mergeable: true}.Truncate("dunlin", "events")(s)
	case "undrop", "finish-restore":
		return schema.BringOnline(offline.ID, schema.Naming{Replaces: events.ID})(s)
	case "merge":
		return schema.Lineage{{Table: offline}, {Table: events}}.Hold()(s)
	case "forget":
		return schema.Forget(offline.ID)(s)
	case "restore":
		backup := *events
		backup.Floor, backup.SizeLimit = 0, schema.SizeLimit{Percent: 10, MinRetention: schema.Seconds(day), Floor: events.Floor, Pinned: true}
		return schema.CreateOffline(backup, "backup", now)(s)
	case "move":
		doc.Layout.Change = &ring.Change{}
	default:
		l.t.Fatalf("unknown line %q", l.words)
	}
	return s, nil
}

func (l line) settings() (to schema.Settings) {
	if percent := l.value("max", ""); percent != "" {
		to.MaxDiskPercent = new(l.number(percent))
	}
	if l.value("min", "") != "" {
		to.MinRetention = new(l.period("min", "").Duration())
	}
	if l.value("retention", "") != "" {
		to.Retention = new(l.period("retention", "").Duration())
	}
	return to
}

func describeEvents(doc *document.Document) string {
	t := doc.Schema.TableNamed("dunlin", "events")
	text := "off"
	if t.SizeLimit.IsSet() {
		text = fmt.Sprintf("%d%% %s", t.SizeLimit.Percent, units.FormatKept(t.SizeLimit.MinRetention.Duration()))
	}
	if t.SizeLimit.Suspended {
		text += " suspended"
	}
	if shape := t.Shape(); t.Cutoff() > 0 {
		text += ", cutoff " + units.FormatKept(now.Sub(shape.WindowStart(t.Cutoff())))
	}
	if t.Reopening(now) {
		text += " moving back"
	}
	if kept, shortened := t.ShortenedTo(now); shortened {
		text += ", keeps " + units.FormatKept(kept)
	}
	if paused := pause(doc, now); paused != "" {
		text += ": " + paused
	}
	return text
}
