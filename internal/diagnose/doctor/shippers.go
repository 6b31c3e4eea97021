package doctor

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// shipperNotesMax keeps a fault that many tenants share from burying the other findings.
const shipperNotesMax = 10

// checkShippers reports only notes. Any client can cause a rejection, even without a login, and
// must not hold up scripts that wait for a healthy cluster.
func (e *exam) checkShippers() {
	var all []rejects.Tally
	for _, m := range e.reporting() {
		all = append(all, m.Report.Rejections...)
	}
	all = rejects.Merge(all)
	isAnonymous := func(t rejects.Tally) bool { return t.Anonymous }
	if i := slices.IndexFunc(all, isAnonymous); i >= 0 { // it takes no tenant's place among the notes
		e.add(e.shipperNote(all[i]))
		all = slices.DeleteFunc(all, isAnonymous)
	}
	for i, t := range all[:min(len(all), shipperNotesMax)] {
		f := e.shipperNote(t)
		if more := len(all) - shipperNotesMax; i == shipperNotesMax-1 && more > 0 {
			f.Detail += fmt.Sprintf(" The nodes' logs have %s of this check, in the lines with %q.", units.Count(more, "older finding", "older findings"), rejects.LogMessage)
		}
		e.add(f)
	}
}

func (e *exam) shipperNote(t rejects.Tally) client.Finding {
	isSame := func(other rejects.Tally) bool { return other.SameTally(t.Rejection) }
	nodes := e.where(func(m *Member) bool { return m.Report != nil && slices.ContainsFunc(m.Report.Rejections, isSame) })
	f := client.Finding{Check: "shipper", Severity: client.SeverityNote, Nodes: ids(nodes)}
	shippers := "Shippers"
	if t.Tenant != "" {
		shippers = fmt.Sprintf("Shippers of tenant %.64q", t.Tenant)
	}
	if t.Anonymous {
		shippers = "Senders without a login"
	}
	last := fmt.Sprintf("The last came %s ago from %.64q to %.64q", about(t.Age), t.Sender, t.Path)
	if t.Kind == rejects.Requests {
		f.Summary = fmt.Sprintf("%s had %s refused in the last %s", shippers, units.Count(t.Count, "whole request", "whole requests"), about(t.FirstAge))
		f.Detail = fmt.Sprintf("%s, and got %d: %q. Shippers drop such a batch. Correct the shipper's settings.", last, t.Status, t.Reason)
		return f
	}
	f.Summary = fmt.Sprintf("%s had %s refused in the last %s", shippers, units.Count(t.Count, "record", "records"), about(t.FirstAge))
	f.Detail = fmt.Sprintf("%s: %q. Shippers do not send such a record again.", last, t.Reason)
	f.Fixes = []client.Fix{{Description: "Read the records, which are kept for a week", Command: "dunlin event read dunlin/refused"}}
	return f
}
