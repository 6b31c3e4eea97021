package tablemetrics

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// hottest lists the labels and values of a gauge's series.
func (f *fixture) hottest(gauge string) (series []any) {
	families, err := f.registry.Gather()
	if err != nil {
		f.tb.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() != "dunlin_table_hottest_partition_"+gauge {
			continue
		}
		for _, m := range family.Metric {
			series = append(series, m.Label[1].GetValue(), m.Label[2].GetValue(), m.Gauge.GetValue())
		}
	}
	return series
}

func TestHottestPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 2)
		f.set.Reads, f.set.Writes = hotspot.New(1), hotspot.New(1)
		reads, writes := f.set.Reads.Shard(0), f.set.Writes.Shard(0)
		reads.Add(schema.KVTable, []byte("a"), 30, 0)
		reads.Add(schema.KVTable, []byte("b"), 10, 0)
		writes.Add(kit.Rows.ID, []byte("a"), 1, 0)
		writes.Add(kit.Days.ID, []byte("a"), 5, 0)
		writes.Add(kit.Days.ID, []byte("b"), 5, 0)
		writes.Add(99, []byte("of a dropped table"), 100, 0)
		if got, want := f.hottest("share"), []any{"write", "(other)", .5, "read", "kv", .75}; !slices.Equal(got, want) {
			t.Errorf("shares %v, want %v", got, want)
		}
		if got, want := f.hottest("rate"), []any{"write", "(other)", 5., "read", "kv", 30.}; !slices.Equal(got, want) {
			t.Errorf("rates %v, want %v", got, want)
		}
		time.Sleep(4 * time.Minute)
		if got := f.hottest("share"); got != nil {
			t.Errorf("idle tables: %v", got)
		}
	})
}
