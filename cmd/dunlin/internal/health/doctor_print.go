package health

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// findingIndent is the width of the column with the severity.
const findingIndent = 10

// printFindings puts each command on a line of its own, so that it can be copied.
func printFindings(out io.Writer, findings []client.Finding) {
	line := func(label, content string) {
		fmt.Fprintf(out, "%-*s%s\n", findingIndent, text.Plain(label), text.Plain(content))
	}
	for _, f := range findings {
		line(strings.ToUpper(f.Severity), f.Summary)
		if f.Detail != "" {
			line("", f.Detail)
		}
		for _, fix := range f.Fixes {
			where := ""
			if fix.Host != "" {
				where = " (on " + fix.Host + ")"
			}
			line("", fix.Description+where+":")
			line("", "    "+fix.Command)
		}
		fmt.Fprintln(out)
	}
}

func printDiagnosis(out io.Writer, d client.Diagnosis) {
	printFindings(out, d.Findings)
	nodes := text.Count(d.Members, "node", "nodes")
	switch {
	case !d.Healthy:
	case slices.ContainsFunc(d.Findings, concernsClient):
		fmt.Fprintf(out, "The cluster of %s is healthy, but a client needs attention: see the notes above.\n", nodes)
	default:
		fmt.Fprintf(out, "No problems found on %s.\n", nodes)
	}
}

// concernsClient reports whether a finding is a problem even as a note, though not the cluster's.
func concernsClient(f client.Finding) bool { return f.Check == "group" || f.Check == "shipper" }

func countFindings(d client.Diagnosis) string {
	counts := map[string]int{}
	for _, f := range d.Findings {
		counts[f.Severity]++
	}
	var parts []string
	if n := counts[client.SeverityCritical]; n > 0 {
		parts = append(parts, text.Count(n, "critical problem", "critical problems"))
	}
	if n := counts[client.SeverityWarning]; n > 0 {
		parts = append(parts, text.Count(n, "warning", "warnings"))
	}
	return "found " + strings.Join(parts, " and ")
}

func printVerdict(out io.Writer, v client.StopVerdict) {
	var ids []string
	for _, id := range v.Nodes {
		ids = append(ids, text.Short(id))
	}
	subject := "the node"
	if len(ids) > 0 {
		subject = strings.Join(ids, ", ")
	}
	if v.Safe {
		fmt.Fprintf(out, "It is safe to stop %s.\n", subject)
		return
	}
	fmt.Fprintf(out, "It is NOT safe to stop %s:\n", subject)
	for _, reason := range v.Reasons {
		fmt.Fprintf(out, "  - %s\n", text.Plain(reason))
	}
	if v.Permanent && len(ids) > 0 {
		fmt.Fprintln(out, "Waiting does not help: too few replicas or voters remain even with all other nodes up.")
		fmt.Fprintln(out, "--ignore-keyspace NAME accepts the outage of a keyspace, but not that of the catalog.")
	}
}
