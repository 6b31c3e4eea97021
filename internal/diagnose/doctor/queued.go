package doctor

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
)

// checkQueue reports the changes of replication that have not begun. checkChange has the one that is copying.
func (e *exam) checkQueue() {
	for _, c := range e.Replication {
		f := client.Finding{
			Check: "queued-replication", Severity: client.SeverityWarning, Keyspace: c.Keyspace,
			Summary: fmt.Sprintf("The change of keyspace %s from %s to %s is %s", c.Keyspace, c.From, c.To, c.State),
		}
		switch {
		case c.State == client.ReplicationCopying:
			continue
		case c.State == client.ReplicationBlocked:
			f.Detail = "Its next step was refused: " + c.Detail + ". It is tried again after each topology change."
			f.Fixes = []client.Fix{e.anywhere("To cancel it, set the keyspace's present replication again, or abort all changes of replication", "dunlin layout abort")}
		case c.Detail != "":
			f.Detail = "It is waiting: " + c.Detail + "."
			f.Fixes = []client.Fix{e.anywhere("See the queue", "dunlin layout status")}
		default:
			f.Severity = client.SeverityNote
		}
		e.add(f)
	}
}

// aboutToBegin reports whether a change is queued, and waits for no node. It counts as in progress.
func aboutToBegin(c client.ReplicationChange) bool {
	return c.State == client.ReplicationQueued && c.Detail == ""
}
