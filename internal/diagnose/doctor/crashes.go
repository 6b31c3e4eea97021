package doctor

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// A bug is a warning for as long as its alert fires. Then it is a note, so that it does not hold up
// scripts that wait for a healthy cluster, such as those of the upgrade that fixes it.
const (
	bugWarningFor = time.Hour
	bugNoteFor    = 7 * 24 * time.Hour
)

// Crash is the last crash of a member's process.
type Crash struct {
	Age   time.Duration `json:"age"`
	Cause string        `json:"cause"` // the first line of the trace
	File  string        `json:"file"`  // that has the trace
}

// Panics are those that a member has recovered since it started.
type Panics struct {
	Count int64 `json:"count"`
	// Age, Cause and Place describe the last one.
	Age   time.Duration `json:"age"`
	Cause string        `json:"cause"`
	Place string        `json:"place"` // in the source
}

func bugSeverity(age time.Duration) string {
	if age < bugWarningFor {
		return client.SeverityWarning
	}
	return client.SeverityNote
}

func (e *exam) checkCrashes() {
	for _, m := range e.reporting() {
		c := m.Report.Crash
		if c == nil || c.Age >= bugNoteFor {
			continue
		}
		e.add(client.Finding{
			Check: "crash", Severity: bugSeverity(c.Age), Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("Node %s crashed %s ago", m.name(), about(c.Age)),
			Detail:  fmt.Sprintf("The trace begins with %q. Unless somebody sent the node SIGQUIT or SIGABRT, this is a bug in Dunlin.", c.Cause),
			Fixes: []client.Fix{
				onMachine(m, "Please report it, with the trace", "cat "+Quote(c.File)),
				onMachine(m, "Then remove the trace, which ends this finding", "rm "+Quote(c.File)),
			},
		})
	}
}

func (e *exam) checkPanics() {
	for _, m := range e.reporting() {
		p := m.Report.Panics
		if p == nil || p.Age >= bugNoteFor {
			continue
		}
		e.add(client.Finding{
			Check: "panic", Severity: bugSeverity(p.Age), Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("A request hit a bug on node %s %s ago", m.name(), about(p.Age)),
			Detail: fmt.Sprintf("The node has recovered from %s since it started, and keeps serving. The last was %q at %s. Its log has the trace, in the line %q.",
				units.Count(p.Count, "panic", "panics"), p.Cause, p.Place, panics.LogMessage),
			Fixes: []client.Fix{onMachine(m, "Please report it, with the trace. Under systemd, this prints it", "journalctl -u dunlin --grep "+Quote(panics.LogMessage))},
		})
	}
}
