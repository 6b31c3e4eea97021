package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// checkSettings finds the settings that should be equal on all members, and are not. The finding is
// a note, because settings differ for a while whenever a rolling restart changes one.
func (e *exam) checkSettings() {
	// A member that does not report a setting runs an older release, and differs from nobody.
	holders := map[string]map[string][]*Member{} // by key and value
	for _, m := range e.reporting() {
		for key, value := range m.Report.Settings {
			if holders[key] == nil {
				holders[key] = map[string][]*Member{}
			}
			holders[key][value] = append(holders[key][value], m)
		}
	}
	var keys, sentences []string
	for _, key := range slices.Sorted(maps.Keys(holders)) {
		if len(holders[key]) < 2 {
			continue
		}
		var values []string
		for _, value := range slices.Sorted(maps.Keys(holders[key])) {
			values = append(values, fmt.Sprintf("%s on %s", value, names(holders[key][value])))
		}
		keys = append(keys, key)
		sentences = append(sentences, fmt.Sprintf("%s is %s.", key, strings.Join(values, "; ")))
	}
	if len(keys) == 0 {
		return
	}
	e.add(client.Finding{
		Check: "mixed-settings", Severity: client.SeverityNote,
		Summary: "Nodes have different values of " + strings.Join(keys, ", "),
		Detail: "The outcome of a request can depend on the node that serves it. " + strings.Join(sentences, " ") +
			" Give all nodes the same values, and restart the changed nodes one at a time.",
	})
}
