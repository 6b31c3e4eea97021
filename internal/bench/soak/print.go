package soak

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// Print writes the report as text, with the verdict last.
func (r *Report) Print(out io.Writer) error {
	var text strings.Builder
	for _, section := range []func(io.Writer){r.printLoad, r.printServices, r.printOutages, r.printChecks, r.printVerdict} {
		text.WriteString("\n")
		table := tabwriter.NewWriter(&text, 0, 8, 2, ' ', 0)
		section(table)
		_ = table.Flush() // a strings.Builder never fails
	}
	_, err := io.WriteString(out, text.String())
	return err
}

func (r *Report) printLoad(w io.Writer) {
	length := func(seconds float64) string { return units.FormatDuration(time.Duration(seconds) * time.Second) }
	fmt.Fprintf(w, "Run\t%s: %s of %s at w=%s, r=%s, checked at r=%s\n",
		r.Run, length(r.Seconds), length(r.PlannedSeconds), r.WriteLevel, r.ReadLevel, r.CheckLevel)
	fmt.Fprintf(w, "Events\t%d of %d acknowledged, %.0f/s; %d expired, %d delivered again\n",
		r.Events, r.PlannedEvents, r.EventsPerSecond, r.Expired, r.Redelivered)
	if r.BytesPerEvent == 0 {
		fmt.Fprintln(w, "Bytes\tunknown")
		return
	}
	fmt.Fprintf(w, "Bytes\t%.0f for an event, %.0f on each replica, by the growth of dunlin.events (other writers count too)\n",
		r.BytesPerEvent, r.BytesPerEvent/float64(r.Replicas))
}

func (r *Report) printServices(w io.Writer) {
	fmt.Fprintln(w, "SERVICE\tOP/S\tP50 MS\tP90\tP99\tP99.9\tMAX\tOUTAGES\tRETRIED ERRORS")
	for _, service := range services {
		s := r.Services[service.name]
		l := s.Latency
		fmt.Fprintf(w, "%s\t%.1f\t%.1f\t%.1f\t%.1f\t%.1f\t%.1f\t%d (%.0f s)\t%s\n", service.name, s.PerSecond,
			l.P50, l.P90, l.P99, l.P999, l.Max, s.Outages, s.OutageSeconds, cmp.Or(listCounts(s.Errors), "none"))
	}
}

func (r *Report) printOutages(w io.Writer) {
	if len(r.Outages) == 0 {
		fmt.Fprintln(w, "No period without service.")
		return
	}
	fmt.Fprintln(w, "WITHOUT SERVICE\tFROM\tFOR\tLAST ERROR")
	for _, o := range r.Outages {
		length := fmt.Sprintf("%.1f s", o.Seconds)
		if !o.Ended {
			length = "over " + length
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", o.Service, o.Start.Local().Format(time.DateTime), length, cmp.Or(o.Error, "no response"))
	}
	if len(r.Outages) == outagesMax {
		fmt.Fprintln(w, "Later periods are only counted.")
	}
}

func (r *Report) printChecks(w io.Writer) {
	fmt.Fprintln(w, "CHECK\tCHECKED\tRESULT")
	for _, name := range checkNames {
		c := r.Checks[name]
		result := c.Verdict
		if c.Verdict == Loss {
			result = "LOSS: " + listCounts(c.Defects)
		}
		if c.Verdict == Incomplete && r.Error == "" {
			result = "nothing checked"
		}
		if !c.Promised {
			result += fmt.Sprintf(" (not promised, %d tolerated)", c.Tolerated)
		}
		fmt.Fprintf(w, "%s\t%d\t%s\n", name, c.Checked, result)
	}
	for _, name := range checkNames {
		for _, example := range r.Checks[name].Examples {
			fmt.Fprintf(w, "  %s: %s\n", name, example)
		}
	}
}

func (r *Report) printVerdict(w io.Writer) {
	for _, caveat := range r.Caveats {
		fmt.Fprintln(w, caveat)
	}
	if r.Error != "" {
		fmt.Fprintln(w, "INCOMPLETE:", r.Error)
	}
	switch r.Verdict {
	case Pass:
		fmt.Fprintln(w, "PASS: no acknowledged write is lost, doubled or changed, and no deleted key is back.")
	case Loss:
		if r.Checks[checkDisks].Verdict == Loss {
			fmt.Fprintln(w, "LOSS: a node's disk has lost synced writes. Other replicas may hide that, until several nodes lose their power at once.")
			return
		}
		fmt.Fprintln(w, "LOSS: the cluster contradicts the ledger.")
	}
}

func listCounts(counts map[string]int64) string {
	var items []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		items = append(items, fmt.Sprintf("%d × %s", counts[kind], kind))
	}
	return strings.Join(items, ", ")
}
