package doctor

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func (e *exam) checkDisks() {
	for _, m := range e.reporting() {
		d := m.Report.Disk
		f := client.Finding{
			Check: "disk-filling", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
			Detail: fmt.Sprintf("%s of %s are free, and the node stores %s. It refuses writes while less than %s are free.",
				units.Bytes(d.Free), units.Bytes(d.Total), units.Bytes(d.Stored), units.Bytes(d.Reserve)),
		}
		switch {
		case d.Total == 0:
			continue
		case d.Full:
			f.Check = "disk-full"
			f.Severity = client.SeverityCritical
			f.Summary = fmt.Sprintf("The disk of node %s is full", m.name())
		case d.FullIn > 0:
			f.Summary = fmt.Sprintf("The disk of node %s will be full in about %s", m.name(), about(d.FullIn))
		case d.low():
			f.Summary = fmt.Sprintf("The disk of node %s is nearly full", m.name())
		default:
			continue
		}
		f.Fixes = []client.Fix{
			onMachine(m, "Grow this volume, or delete other files from it", "df -h "+Quote(m.Report.DataDir)),
			e.at(m, "Or find the largest tables, and drop what is not needed", "dunlin status"),
		}
		f.Fixes = append(f.Fixes, e.shortenRetention()...)
		switch {
		case d.Free < d.DeleteReserve:
			f.Detail += fmt.Sprintf(" It refuses deletes too while less than %s are free: first add at least %s.",
				units.Bytes(d.DeleteReserve), units.Bytes(d.DeleteReserve-d.Free))
		case d.Full && d.Free >= d.Reserve:
			f.Detail += " The reserve is free again, and writes resume once it has been free for 30 s."
		}
		e.add(f)
	}
}

// shortenRetention is the fix that previews a shorter retention of events: 30 days, or else half of
// the present period. There is none if the period is one window, which is the minimum.
func (e *exam) shortenRetention() []client.Fix {
	const day = 24 * time.Hour
	events := e.View.Builtin(schema.EventsTable)
	if events == nil || events.Retention == events.Window {
		return nil
	}
	shorter := 30 * day
	if present := events.Retention.Duration(); present > 0 && present <= shorter {
		shorter = max((present / 2).Truncate(min(day, events.Window.Duration())), events.Window.Duration())
	}
	description := "Or see what a shorter retention of events would free"
	if e.alone() {
		description += "; a single node drops windows a day late, and none in its first day"
	}
	command := fmt.Sprintf("dunlin table set dunlin.events --retention %s --dry-run", units.FormatDuration(shorter))
	return []client.Fix{e.anywhere(description, command)}
}

// low reports whether little room is left. The last tenth of a volume is not little while it is more
// than the node stores: that is a small cluster on a laptop.
func (d Disk) low() bool {
	room := d.Free - min(d.Free, d.Reserve)
	return room < d.Total/10 && room < max(d.Stored, d.Reserve)
}

func (e *exam) checkCertificates() {
	for _, m := range e.reporting() {
		c := m.Report.Certificate
		if c == nil || c.Left >= certificateMin {
			continue
		}
		f := client.Finding{
			Check: "certificate", Severity: client.SeverityWarning, Nodes: ids([]*Member{m}),
			Summary: fmt.Sprintf("The TLS certificate of node %s expires in %s", m.name(), about(c.Left)),
			Detail:  "Clients refuse an expired certificate. The node loads new files within a second, without a restart.",
			Fixes: []client.Fix{
				onMachine(m, "Renew tls.cert_file and tls.key_file, and check the new date", "openssl x509 -noout -enddate -in "+Quote(c.File)),
			},
		}
		if c.Left <= 0 {
			f.Severity = client.SeverityCritical
			f.Summary = fmt.Sprintf("The TLS certificate of node %s expired %s ago", m.name(), about(c.Left))
		}
		e.add(f)
	}
}

// checkInsecure is only a note: somebody chose the flag.
func (e *exam) checkInsecure() {
	insecure := e.where(func(m *Member) bool { return m.Report != nil && m.Report.Insecure != "" })
	if len(insecure) == 0 {
		return
	}
	f := client.Finding{
		Check: "insecure", Severity: client.SeverityNote, Nodes: ids(insecure),
		Summary: "The flag --insecure is set on " + names(insecure),
		Detail:  insecure[0].Report.Insecure + ".",
	}
	if !e.Protected {
		f.Fixes = []client.Fix{e.anywhere("Turn on authentication and TLS; clients then need credentials", "dunlin auth on")}
	}
	e.add(f)
}
