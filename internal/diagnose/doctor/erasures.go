package doctor

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
)

// An erasure that takes this much longer than usual gets a note, and after gcBlockedMax a warning.
const erasureLate = 30 * time.Minute

// Erasures describes the running erasures by the oldest.
type Erasures struct {
	Running int
	At      int64 // its timestamp
	Age     time.Duration
	Usual   time.Duration // how long an erasure takes with the asked node's settings
	Waiting []ErasureWait
}

// ErasureWait is what an erasure waits for on one member.
type ErasureWait struct {
	Node   ring.NodeID
	Reason string // completes a sentence that begins with the node
}

// checkErasures reports the erasures that cannot finish, and those that are late.
func (e *exam) checkErasures() {
	oldest := e.Erasures
	if oldest.Running == 0 {
		return
	}
	f := client.Finding{Check: "erasure", Severity: client.SeverityWarning}
	silent := e.where(func(m *Member) bool { return !m.responded() })
	switch {
	case len(silent) > 0: // the proof needs all members
		f.Nodes = ids(silent)
		f.Summary = "No erasure can finish without " + names(silent)
		f.Detail = fmt.Sprintf("Erasure %d has been running for %s.", oldest.At, about(oldest.Age))
		f.Fixes = e.reviveAll(e.where(e.down))
	case oldest.Age > oldest.Usual+erasureLate:
		f.Summary = fmt.Sprintf("Erasure %d has been running for %s", oldest.At, about(oldest.Age))
		f.Detail = fmt.Sprintf("An erasure usually takes about %s.", about(oldest.Usual))
		e.explainWaits(&f, oldest.Waiting)
		if e.uninterrupted(oldest.Age) <= oldest.Usual+gcBlockedMax {
			f.Severity = client.SeverityNote
		}
	default:
		return
	}
	if oldest.Running > 1 {
		f.Detail += fmt.Sprintf(" It is the oldest of %d that are running.", oldest.Running)
	}
	f.Detail += " Until an erasure ends, files may still hold its events."
	f.Fixes = append(f.Fixes, client.Fix{Description: "See what each erasure waits for", Command: "dunlin erasure list"})
	e.add(f)
}

// uninterrupted is how much of an age all members have been running. An erasure is not stuck for the time of an outage.
func (e *exam) uninterrupted(age time.Duration) time.Duration {
	for _, m := range e.reporting() {
		age = min(age, m.Report.Uptime)
	}
	return age
}

func (e *exam) explainWaits(f *client.Finding, waits []ErasureWait) {
	for _, w := range waits[:min(len(waits), namesMax)] {
		if m := e.member(w.Node); m != nil {
			f.Detail += fmt.Sprintf(" Node %s %s.", m.name(), w.Reason)
		}
	}
}
