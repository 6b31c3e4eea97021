package causes

import (
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// Ambiguity is a selector on names that may be meant for the pushed label stream or type.
// Only the stored streams can tell.
type Ambiguity struct {
	// ByName selects the streams that the selector names. If one exists, the selector means those.
	// ByName is empty if the selector names none.
	ByName string
	// ByLabel selects what the selector would in Loki.
	ByLabel string
	// Likely says that shippers usually send the label with this value.
	Likely bool
	// Refusal completes the sentence "query …" with both spellings.
	Refusal string
}

// Ambiguities returns those of a query's selectors that have not matched. They are numbered from left to right.
func Ambiguities(query, tenant string, matched func(selector int) bool) (found []Ambiguity) {
	tree, err := syntax.Parse(query)
	if err != nil {
		return nil
	}
	for i, s := range scansOf(tree, func(selector string) *logql.Program { return programOnLabels(tenant, selector) }) {
		if s.onLabels != nil || matched(i) {
			continue
		}
		if a, ok := s.ambiguity(); ok {
			found = append(found, a)
		}
	}
	return found
}

func (s *scan) ambiguity() (a Ambiguity, ok bool) {
	var all, names []string
	requiresType := false
	for _, m := range s.matchers {
		all = append(all, textOf(m))
		switch {
		case isNegated(m.Operator.Value) || !requires(m):
		case m.Name.Value == "type":
			requiresType = true
		case m.Name.Value != "stream":
		case !mayBeLabelValue(m):
			return a, false
		default:
			names = append(names, textOf(m))
			a.Likely = a.Likely || holdsFor(m, "stdout") || holdsFor(m, "stderr")
		}
	}
	matchers := strings.Join(all, ", ")
	// Every pushed stream has a service_name.
	a.ByLabel = "{" + matchers + `, service_name=~".+"}`
	meaning := "stream is the name of a stream, and no stream has that name"
	switch {
	case len(names) > 0:
		a.ByName = "{" + strings.Join(names, ", ") + "}"
	case requiresType:
		meaning = "type is the type of an event"
	default:
		return a, false
	}
	a.Refusal = fmt.Sprintf(`is ambiguous: in {%[1]s}, %[2]s, but pushed lines have such a label. `+
		`For those lines, write {%[1]s, service_name=~".+"}. For ordinary events, write {%[1]s, stream=~".+"}`, quoted.clip(matchers), meaning)
	return a, true
}

// mayBeLabelValue is false for a matcher of all streams, of a prefix, or of a name with a slash: that is how
// applications select streams, and their empty results must not cost a scan of all label sets. Only the prefix
// of stdout and stderr is more likely meant for the label.
func mayBeLabelValue(m *syntax.Comparison) bool {
	p := patternOf(m.Operator.Value, m.String, true)
	isOpenEnded := p.Match([]byte(p.Prefix() + "\x00/any name"))
	isPath := strings.Contains(valueOf(m.String), "/")
	return (!isOpenEnded && !isPath) || p.Prefix() == "std"
}
