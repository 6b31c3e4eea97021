package target

import (
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestMissingRulesArePrintedExceptionsFirst(t *testing.T) {
	live := schema.Builtin(1, "dc")
	saved := protocol.RestoreTable{Definition: *live.Tables[0]}
	live.Tables[0].StreamRules = schema.StreamRules{{Prefix: "a/", Days: 9, Cutoff: 2}}
	saved.Definition.StreamRules = schema.StreamRules{{Prefix: "a/", Days: 9, Cutoff: 1}, {Prefix: "b/", Days: 3}, {Prefix: "b/it's/"}}
	st := step{table: &saved, holder: schema.EventsTable}
	st.State = protocol.Absent
	want := []string{`restored events: "a/*" 9d`, `set 'b/it'\''s/*' none`, `set 'b/*' 3d`}
	if notes := st.notes(&live); !slices.EqualFunc(notes, want, strings.HasSuffix) {
		t.Errorf("the notes are %q", notes)
	}
}
