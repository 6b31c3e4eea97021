package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestReadErrorsNameTheNodeAndTheFile(t *testing.T) {
	const file = "rows/000123.sst"
	for name, c := range map[string]struct {
		repair  Repair
		check   string
		says    string
		healthy bool
	}{
		"lasting":            {Repair{UnreadableFiles: []string{file}}, "unreadable-files", file, false},
		"many":               {Repair{UnreadableFiles: []string{file, "b", "c", "d"}}, "unreadable-files", file + ", b, c and others", false},
		"repaired":           {Repair{ReplacedFiles: []string{file}}, "disk-errors", file, true},
		"on all replicas":    {Repair{UnreadableFiles: []string{file}, Quarantined: []int{7}, Unreadable: 1}, "damaged-blocks", "may pass", false},
		"GC, in quarantine":  {Repair{Quarantined: []int{7}}, "tombstone-gc", "02000000 (10.0.0.2) cannot read", false},
		"GC, the whole disk": {Repair{UnreadableFiles: []string{file}}, "tombstone-gc", "02000000 (10.0.0.2) cannot read", false},
	} {
		s := healthy(kit.Cluster(t, kit.Members(3), 3))
		s.Members[1].Report.Repair = c.repair
		s.GCBlockers = []GCBlocker{{Node: kit.Node(1), Age: time.Hour, Reason: "has not verified all of its ranges with its peers"}}
		d := Diagnose(s, Options{})
		names := func(f client.Finding) bool {
			return f.Check == c.check && slices.Equal(f.Nodes, []string{kit.Node(2).String()}) && strings.Contains(f.Summary+f.Detail, c.says)
		}
		if !slices.ContainsFunc(d.Findings, names) || d.Healthy != c.healthy {
			t.Errorf("%s: %+v", name, d)
		}
	}
}
