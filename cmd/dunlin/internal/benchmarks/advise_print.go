package benchmarks

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/bench/stalecheck"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
)

func printAdvice(out io.Writer, a levelAdvice) error {
	header := []string{"W", "R", "STALE AT MOST", "LIKELY", "WRITE P99", "READ P99", "WRITES/READS SURVIVE", "COPIES"}
	if a.Check != nil {
		header = slices.Insert(header, 4, "SEEN")
	}
	var rows [][]string
	for _, p := range a.Pairs {
		rows = append(rows, a.row(p))
	}
	if err := text.Table(out, append(header, "ADVICE"), rows); err != nil {
		return err
	}
	fmt.Fprintln(out)
	for _, line := range a.notes() {
		if _, err := fmt.Fprintln(out, text.Plain(line)); err != nil {
			return err
		}
	}
	return nil
}

func (a levelAdvice) row(p staleness.Pair) []string {
	bound, likely := string(p.Bound.State), "-"
	if p.Bound.State == staleness.BoundMeasured {
		bound = staleness.FormatSeconds(p.Bound.Seconds)
		likely = staleness.FormatSeconds(p.Bound.LikelySeconds)
	}
	if p.Overlap == staleness.OverlapDatacenter {
		bound += " *"
	}
	row := []string{p.W, p.R, bound, likely}
	readP99 := p.ReadP99Seconds
	if a.Check != nil {
		seen := a.seen(p)
		row = append(row, describeSeen(seen))
		if readP99 == nil {
			readP99 = seen.ReadP99Seconds
		}
	}
	verdict := "-"
	switch {
	case p.Advised:
		verdict = "<- advised"
	case !p.Available:
		verdict = "unavailable"
	}
	survives := fmt.Sprintf("%d/%d nodes, %d/%d zones", p.WriteSurvives.Nodes, p.ReadSurvives.Nodes, p.WriteSurvives.Zones, p.ReadSurvives.Zones)
	return append(row, optionalSeconds(p.WriteP99Seconds), optionalSeconds(readP99), survives, strconv.Itoa(p.Copies), verdict)
}

// seen returns the zero Seen for a pair that was not probed.
func (a levelAdvice) seen(p staleness.Pair) stalecheck.Seen {
	for _, s := range a.Check.Pairs {
		if s.W == p.W && s.R == p.R {
			return s
		}
	}
	return stalecheck.Seen{}
}

func describeSeen(s stalecheck.Seen) string {
	switch {
	case s.Reads == 0:
		return "-"
	case s.Stale == 0:
		return "none"
	}
	return staleness.FormatSeconds(s.StaleSeconds)
}

func optionalSeconds(seconds *float64) string {
	if seconds == nil {
		return "-"
	}
	return staleness.FormatSeconds(*seconds)
}

// notes are the lines below the table.
func (a levelAdvice) notes() (lines []string) {
	if slices.ContainsFunc(a.Pairs, func(p staleness.Pair) bool { return p.Overlap == staleness.OverlapDatacenter }) {
		lines = append(lines, "* Never stale in the datacenter that took the write.")
	}
	if a.Advice.W == "" {
		lines = append(lines, a.Advice.Reason)
	} else {
		lines = append(lines, fmt.Sprintf("Use w=%s and r=%s. %s", a.Advice.W, a.Advice.R, a.Advice.Reason))
	}
	lines = append(lines, a.samplesNote())
	if a.Check != nil {
		lines = append(lines, checkNotes(a.Check)...)
	}
	for _, n := range a.WorstCase.Behind {
		lines = append(lines, fmt.Sprintf("Node %s (%s) is behind: %s.", text.Short(n.Node), n.Address, n.Reason))
	}
	for _, n := range a.WorstCase.Silent {
		lines = append(lines, fmt.Sprintf("Node %s (%s) is silent: %s.", text.Short(n.Node), n.Address, n.Reason))
	}
	return append(lines, a.WorstCase.Summary)
}

func (a levelAdvice) samplesNote() string {
	note := fmt.Sprintf("Staleness is the p%v of %s from the last %.0f minutes", a.Percentile, text.Count(a.Samples, "sample", "samples"), a.WindowSeconds/60)
	switch {
	case a.MissedShare > 0:
		note += fmt.Sprintf("; %.3g%% of the rows missed a replica", 100*a.MissedShare)
	case a.Samples > 0:
		note += "; none missed a replica"
	}
	if a.Samples < a.SamplesNeeded {
		note += fmt.Sprintf(". That percentile needs %d: --check adds up to %d a second", a.SamplesNeeded, stalecheck.Rate)
	}
	return note + "."
}

func checkNotes(r *stalecheck.Result) (lines []string) {
	var reads, stale, failed int
	for _, s := range r.Pairs {
		reads += s.Reads
		stale += s.Stale
		failed += s.Failed
		switch v := s.Violation; {
		case v != nil:
			lines = append(lines, fmt.Sprintf("The check FAILED at w=%s and r=%s: %s stale after %s or more, where the bound allows %.2g.",
				s.W, s.R, text.Count(v.Stale, "read was", "reads were"), staleness.FormatSeconds(v.AfterSeconds), v.Allowed))
		case !s.Passed:
			lines = append(lines, fmt.Sprintf("The check FAILED at w=%s and r=%s: every probe ended in an error.", s.W, s.R))
		}
	}
	summary := fmt.Sprintf("The check read %d keys of %s, and %d were stale", reads, r.Table, stale)
	if r.Passed {
		summary += ", which the bounds allow"
	}
	if failed > 0 {
		summary += "; " + text.Count(failed, "more probe", "more probes") + " ended in an error"
	}
	lines = append(lines, summary+".")
	if strings.HasSuffix(r.Table, "."+stalecheck.OwnTable) {
		lines = append(lines, "That table is only for checks, and can be dropped.")
	}
	return lines
}
