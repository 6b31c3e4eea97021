package doctor

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// The values of one label from which it is reported. A large Kubernetes cluster has thousands of pods.
const (
	labelValuesNoted = 1_000
	// LabelValuesMax is excessive. Counting beyond it changes no finding.
	LabelValuesMax = 50_000
)

// Label is the pushed label with the most values among a node's recent streams.
type Label struct {
	Tenant, Name string
	Values       int // at least
}

func (e *exam) checkLabels() {
	l := e.Label
	if l.Values < labelValuesNoted {
		return
	}
	f := client.Finding{
		Check: "label-values", Severity: client.SeverityNote,
		Summary: fmt.Sprintf("Label %.64q of tenant %.64q has at least %s", l.Name, l.Tenant, units.Count(l.Values, "value", "values")),
		Detail: "No label has more among this node's recent streams. Each value makes a stream, and many streams slow queries and lists of labels. " +
			"No line is dropped for that. If the values are ids of requests or users, have the shipper send them as structured metadata.",
	}
	if l.Values >= LabelValuesMax {
		f.Severity = client.SeverityWarning
	}
	e.add(f)
}
