package replica

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func TestWindowSumsFollowChanges(t *testing.T) {
	leaf := daysLeaf("p", 1)
	for name, change := range map[string]func(*testing.T, *fixture){
		"a row": func(t *testing.T, f *fixture) { f.mustApply(t, group(kit.Days.Entry("p", 1, 11, "other"))) },
		"a partition tombstone": func(t *testing.T, f *fixture) {
			f.mustApply(t, group(kit.Days.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 1}})))
		},
		"damage": func(t *testing.T, f *fixture) { f.addGap(t, gap(storage.Damaged, leaf)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, 1, nil)
			shows := func() bool {
				q := wire.ScanRequest{Version: f.View().Version.Number, Table: kit.Days.ID, Ranges: token.Between(leaf.Range, leaf.Range), SumWindows: []uint32{leaf.Window}}
				a := f.Scan(t.Context(), self, &q)
				if a.Verdict.Code != wire.OK || len(a.Parts) != 1 {
					t.Fatalf("%+v", a)
				}
				sums, err := wire.DecodeWindowSums(a.Parts[0].Entries)
				return err == nil && sums[leaf.Window] == wire.WindowSum{Sum: sample.Sum}
			}
			f.mustApply(t, group(dayEntry("p", 1)))
			if !f.clean(t, leaf, nil) || !shows() {
				t.Fatal("the replica does not show a clean leaf's sum")
			}
			change(t, f)
			if shows() {
				t.Error("the replica still shows the old sum")
			}
		})
	}
}
