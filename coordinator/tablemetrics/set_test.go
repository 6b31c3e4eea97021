package tablemetrics

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fixture is a Set over a changing catalog, in which every table takes 100 bytes.
type fixture struct {
	tb       testing.TB
	catalog  kit.Catalog
	view     *schema.View
	set      *Set
	registry *prometheus.Registry
	diskErr  error
}

// newFixture starts with the tables events, kv, rows and days, in that order.
func newFixture(tb testing.TB, limit int) *fixture {
	f := &fixture{tb: tb, registry: prometheus.NewPedanticRegistry()}
	f.catalog = kit.Cluster(tb, kit.Members(1), 1, kit.Rows, kit.Days)
	f.view = f.catalog.View()
	f.set = New(limit, func() *schema.View { return f.view }, func(ids []uint32) (map[uint32]uint64, error) {
		sizes := map[uint32]uint64{}
		for _, id := range ids {
			sizes[id] = 100
		}
		return sizes, f.diskErr
	})
	f.registry.MustRegister(f.set)
	return f
}

func (f *fixture) apply(change schema.Change) {
	f.catalog = f.catalog.WithSchema(change(f.catalog.Schema))
	f.view = f.catalog.View()
}

func (f *fixture) create(name string) {
	t := kit.Rows.Table
	t.Name = name
	t.Columns = slices.Clone(t.Columns)
	f.apply(schema.CreateTable(t))
}

func (f *fixture) write(table string, rows int) {
	f.set.Table(f.view.TableNamed("dunlin", table).ID).Record(Write, time.Millisecond, rows, false)
}

// expect compares the series of a counter or gauge, written as "table=value table=value".
func (f *fixture) expect(metric, want string) {
	f.tb.Helper()
	families, err := f.registry.Gather()
	if err != nil {
		f.tb.Fatal(err)
	}
	var got []string
	for _, family := range families {
		if family.GetName() != "dunlin_table_"+metric {
			continue
		}
		for _, m := range family.Metric {
			value := fmt.Sprint(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			if len(m.Label) > 0 {
				value = m.Label[1].GetValue() + "=" + value
			}
			got = append(got, value)
		}
	}
	if strings.Join(got, " ") != want {
		f.tb.Errorf("%s is %q, want %q", metric, got, want)
	}
}

func TestTablesOverTheLimitAreSummed(t *testing.T) {
	f := newFixture(t, 3)
	f.create("newest")
	f.write("newest", 1)
	f.write("days", 2)
	f.write("rows", 4)
	f.expect("rows_written_total", "(other)=3 events=0 kv=0 rows=4")
	f.expect("disk_bytes", "(other)=200 events=100 kv=100 rows=100")
	f.expect("unlabeled_tables", "2")

	f.create("later")
	if written, _ := f.set.Table(f.view.TableNamed("dunlin", "days").ID).Rows(); written != 2 {
		t.Errorf("a table over the limit counts %d rows of its own, want 2", written)
	}

	f = newFixture(t, 0)
	f.write("kv", 1)
	f.expect("rows_written_total", "(other)=1")
}

func TestSeriesFollowTheSchema(t *testing.T) {
	f := newFixture(t, 3)
	f.write("rows", 4)
	f.write("days", 2)

	f.apply(schema.Undo{}.Truncate("dunlin", "rows"))
	f.write("rows", 1)
	f.expect("rows_written_total", "(other)=2 events=0 kv=0 rows=5")

	dropped := f.view.TableNamed("dunlin", "rows").ID
	f.apply(schema.Undo{}.DropTable("dunlin", "rows"))
	f.set.Table(dropped).Record(Write, time.Second, 1, true) // a request that was in flight
	f.write("days", 7)
	f.expect("rows_written_total", "days=7 events=0 kv=0")
	f.expect("failed_requests_total", "days=0")
	f.expect("disk_bytes", "days=100 events=100 kv=100")
	f.expect("unlabeled_tables", "0")
}

func TestScrapeSurvivesAMissingViewOrDisk(t *testing.T) {
	f := newFixture(t, 1)
	view := f.view
	f.view = nil
	f.expect("rows_written_total", "")
	f.expect("offline_disk_bytes", "0")

	f.view = view
	f.diskErr = errors.New("checksum mismatch")
	f.expect("rows_written_total", "(other)=0 events=0")
	f.expect("disk_bytes", "")
}

func TestLatency(t *testing.T) {
	f := newFixture(t, 3)
	for _, elapsed := range []time.Duration{time.Millisecond, 30 * time.Millisecond, time.Minute} {
		f.set.Table(kit.Rows.ID).Record(Scan, elapsed, 0, false)
	}
	families, err := f.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		for _, m := range family.Metric {
			if h := m.Histogram; h != nil {
				got = append(got, fmt.Sprint(m.Label[1].GetValue(), " ", h.GetSampleCount(), h.GetSampleSum()))
				for _, b := range h.Bucket {
					got = append(got, fmt.Sprintf("%v:%d", b.GetUpperBound(), b.GetCumulativeCount()))
				}
			}
		}
	}
	const want = "scan 3 60.031 0.001:1 0.0025:1 0.005:1 0.01:1 0.025:1 0.1:2 0.25:2 1:2 5:2"
	if strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if problems, err := testutil.GatherAndLint(f.registry); err != nil || len(problems) > 0 {
		t.Error(problems, err)
	}
}

// BenchmarkRecord is what a request pays for the metrics of its table.
func BenchmarkRecord(b *testing.B) {
	for _, tables := range []int{100, 1000} {
		b.Run(fmt.Sprintf("tables=%d", tables), func(b *testing.B) {
			f := newFixture(b, 50)
			for i := range tables {
				f.create(fmt.Sprintf("t%d", i))
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				f.set.Table(uint32(1+i%tables)).Record(Write, 3*time.Millisecond, 1, false)
			}
		})
	}
}

func TestOfflineTablesAreSummedWithoutLabels(t *testing.T) {
	f := newFixture(t, 4)
	undo := schema.Undo{Now: kit.Day(1), Window: 24 * time.Hour}
	f.write("rows", 4)
	f.write("days", 2)
	f.apply(undo.Truncate("dunlin", "rows"))
	f.apply(undo.DropTable("dunlin", "days"))
	f.expect("rows_written_total", "events=0 kv=0 rows=4")
	f.expect("disk_bytes", "events=100 kv=100 rows=100")
	f.expect("offline_tables", "2")
	f.expect("offline_disk_bytes", "200")
}

func TestDiscardsAreNamedAlsoOverTheLimit(t *testing.T) {
	f := newFixture(t, 3)
	f.write("rows", 1)
	f.set.Table(f.view.TableNamed("dunlin", "kv").ID).Discard(2)
	f.set.Table(f.view.TableNamed("dunlin", "days").ID).Discard(3)
	f.expect("discarded_writes_total", "(other)=3 kv=2 rows=0")
	if all := f.set.Discards(); len(all) != 2 || all["dunlin.kv"].Rows != 2 || all["dunlin.days"].Rows != 3 {
		t.Errorf("the discards are %v", all)
	}
}
