package target

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// facts lists the values of each fact in testdata/decide.
var facts = map[string][]string{
	// The table with the name. An own table is from this backup, as is a pending one, which has steps left.
	"holder":  {"none", "created", "other-backup", "pending", "own"},
	"rows":    {"no", "yes"},                                     // in the holder
	"differs": {"nothing", "settings", "indexes", "columns"},     // between the holder and the backup
	"filling": {"no", "yes"},                                     // an offline table is being filled from this backup
	"backup":  {"empty", "rows"},                                 // the backup's table
	"replace": {"no", "yes"},                                     // --replace
	"asked":   {"nothing", "keep", "verified", "verified-other"}, // RestoreTable.Keep and Verified
}

// TestDecide runs testdata/decide, whose cases must cover each combination of the facts exactly once.
//
//	decide [FACT=VALUE | FACT=(VALUE,...)]...
//
// A case prints the distinct results of all combinations that it matches.
func TestDecide(t *testing.T) {
	all := combinations()
	covered := make([]int, len(all))
	datadriven.RunTest(t, "testdata/decide", func(t *testing.T, d *datadriven.TestData) string {
		results := map[string]bool{}
		for i, c := range all {
			excludes := func(a datadriven.CmdArg) bool { return !slices.Contains(a.Vals, c[a.Key]) }
			if !slices.ContainsFunc(d.CmdArgs, excludes) {
				covered[i]++
				results[describe(c)] = true
			}
		}
		return strings.Join(slices.Sorted(maps.Keys(results)), "\n")
	})
	for i, c := range all {
		if covered[i] != 1 {
			t.Fatalf("%d cases cover %v", covered[i], c)
		}
	}
}

func combinations() []map[string]string {
	all := []map[string]string{{}}
	for fact, values := range facts {
		var longer []map[string]string
		for _, c := range all {
			for _, value := range values {
				c[fact] = value
				longer = append(longer, maps.Clone(c))
			}
		}
		all = longer
	}
	return all
}

const holderID, fillingID = 7, 8

func situationOf(c map[string]string) *situation {
	backup := schema.Table{Columns: []schema.Column{{ID: 1, Name: "v", Type: types.Text}}}
	s := &situation{wanted: &protocol.RestoreTable{Definition: backup}, label: "this", replace: c["replace"] == "yes"}
	s.wanted.Keep = c["asked"] == "keep"
	s.wanted.Verified = map[string]uint32{"verified": holderID, "verified-other": fillingID}[c["asked"]]
	if c["backup"] == "rows" {
		s.wanted.Rows = 1
	}
	if c["filling"] == "yes" {
		s.filling = &schema.Table{ID: fillingID}
	}
	if c["holder"] == "none" {
		return s
	}
	s.holder = &schema.Table{ID: holderID, Columns: backup.Columns}
	s.holder.Restored = map[string]schema.Restored{
		"other-backup": {Label: "other", Pending: true},
		"pending":      {Label: "this", Pending: true},
		"own":          {Label: "this"},
	}[c["holder"]]
	switch c["differs"] {
	case "settings":
		s.holder.DefaultTTL = 1
	case "indexes":
		s.holder.Indexes = []schema.Index{{Column: 1}}
	case "columns":
		s.holder.Columns = []schema.Column{{ID: 1, Name: "w", Type: types.Text}}
	}
	s.hasRows = s.needsRows() && c["rows"] == "yes"
	return s
}

// describe decides a combination, and returns what the command would be told.
func describe(c map[string]string) string {
	s := situationOf(c)
	a := s.decide()
	switch a {
	case refuseRows:
		return "refused: it has rows"
	case refuseColumns:
		return "refused: it has other columns"
	}
	st := s.step(a)
	text := string(st.State)
	ids := map[protocol.State]uint32{protocol.Filling: fillingID, protocol.Named: holderID, protocol.Restored: holderID}
	if st.ID != ids[st.State] {
		text += fmt.Sprint("; wrong id ", st.ID)
	}
	if st.Replaces {
		text += "; replaces"
	}
	if st.Earlier == holderID {
		text += "; restored earlier"
	}
	if s.holder != nil && !s.needsRows() {
		text += "; no scan"
	}
	return text
}
