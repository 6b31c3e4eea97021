package query

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

func TestBuildSynopses(t *testing.T) {
	done, working := backfill.Member{Node: "a"}, backfill.Member{Node: "b", Runs: 2, Bytes: 3 << 20}
	silent, full := backfill.Member{Node: "c", Error: "no response"}, backfill.Member{Node: "d", Runs: 1, Bytes: 1, Blocked: "no space"}
	for name, c := range map[string]struct {
		reports      [][]backfill.Member
		printed, err string
	}{
		"nothing to do":       {[][]backfill.Member{{done}}, synopsesComplete, ""},
		"progress":            {[][]backfill.Member{{done, working}, {done, done}}, "left, in 2 runs on 1 node\n" + synopsesComplete, ""},
		"a node returns":      {[][]backfill.Member{{silent, working}, {done, done}}, synopsesComplete, ""},
		"a node stays silent": {[][]backfill.Member{{silent, working}, {silent, done}}, "left", "node c: no response"},
		"a disk is full":      {[][]backfill.Member{{done, full}}, "", "node d: no space"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			err := buildSynopses(t.Context(), &out, func(context.Context) (r backfill.Report, _ error) {
				r.Members, c.reports = c.reports[0], c.reports[1:]
				return r, nil
			})
			failed := err != nil
			if failed != (c.err != "") || failed && !strings.Contains(err.Error(), c.err) || len(c.reports) > 0 {
				t.Errorf("%s: the error is %v, with %d reports to come; want %q", name, err, len(c.reports), c.err)
			}
			if !strings.Contains(out.String(), c.printed) || failed && strings.Contains(out.String(), synopsesComplete) {
				t.Errorf("%s: printed %q, want %q", name, &out, c.printed)
			}
		})
	}
}

// TestEmptySynopsesReportAdmitsExceptions: members count neither interim packs nor those that a salvage has kept.
func TestEmptySynopsesReportAdmitsExceptions(t *testing.T) {
	var out strings.Builder
	err := printSynopses(&out, backfill.Report{Members: []backfill.Member{{Node: "a"}}})
	if err != nil || !strings.Contains(out.String(), "may still lack synopses") {
		t.Errorf("printed %q: %v", &out, err)
	}
}
