package causes

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the causes for a selector on pushed labels. Its warnings depend only on streams of
// the request's tenant that the user may read, so they tell nothing of other streams.

// maxLabelChecks limits the labels of a selector that are looked up, since each costs a request.
const maxLabelChecks = 3

// programOnLabels returns the program of a selector, or nil if the selector is on names.
func programOnLabels(tenant, selector string) *logql.Program {
	q, err := logql.ParseFor(tenant, selector)
	if err != nil || !q.OnLabels() {
		return nil
	}
	return q.Programs()[0]
}

// requires reports whether a matcher fails on every stream without its label.
func requires(m *syntax.Comparison) bool {
	value := valueOf(m.String)
	switch m.Operator.Value {
	case "=":
		return value != ""
	case "!=":
		return value == ""
	case "=~":
		matches, err := regexp.MatchString("^(?:"+value+")$", "")
		return err == nil && !matches
	}
	return false
}

func (r *review) checkPushedSelector(s *scan) {
	if !s.empty {
		return
	}
	var required []*syntax.Comparison
	for _, m := range s.matchers {
		switch {
		case m.Name.Value == "detected_level" && m.Operator.Value == "=":
			r.warnEvident(r.unknownLevel(valueOf(m.String)))
		case m.Name.Value != "detected_level" && requires(m):
			required = append(required, m)
		}
	}
	if r.result.HasPushed == nil {
		return
	}
	if !r.result.HasPushed("") {
		r.warn(r.nothingPushed(r.result.Tenant, required))
		return
	}
	for _, m := range required[:min(len(required), maxLabelChecks)] {
		if !r.result.HasPushed(m.Name.Value) {
			r.warn(fmt.Sprintf("No pushed stream that you may read has the label %s. For structured metadata, write | %s after the selector, and for a field of the line, after | json or | logfmt.",
				r.clip(m.Name.Value), r.clip(textOf(m))))
			return
		}
	}
}

func (q quoting) nothingPushed(tenant string, required []*syntax.Comparison) string {
	switch {
	case strings.Contains(tenant, "|"):
		return fmt.Sprintf("%s is one name here, and you can read no line that was pushed for the tenant %q. Query one tenant at a time.", labelset.Header, quoted.clip(tenant))
	case tenant != "":
		return fmt.Sprintf("You can read no line that was pushed for the tenant %q. %s must be the same as that of the shippers, or absent if they send none.", quoted.clip(tenant), labelset.Header)
	}
	warning := fmt.Sprintf("This selector is on pushed labels, and you can read no line that was pushed without %s. If the shippers send that header, send it too.", labelset.Header)
	if i := slices.IndexFunc(required, func(m *syntax.Comparison) bool { return !isEventLabel(m.Name.Value) }); i >= 0 {
		warning += " " + q.ordinaryRemedy(required[i])
	}
	return warning
}

var pushedLevels = []string{"trace", "debug", "info", "warn", "error", "critical", "fatal", "unknown"}

func (q quoting) unknownLevel(level string) string {
	if level == "" || slices.Contains(pushedLevels, level) {
		return ""
	}
	warning := fmt.Sprintf("The detected_level of a pushed line is one of %s.", strings.Join(pushedLevels, ", "))
	if logql.PushedLevel([]byte(level)) == "" {
		warning += fmt.Sprintf(" For a sender's own value, write | detected_level_extracted=%q after the selector.", q.clip(level))
	}
	return warning
}

// containerOutput is for the label stream of Kubernetes shippers, in a selector on names.
func (q quoting) containerOutput(m *syntax.Comparison) string {
	value := valueOf(m.String)
	matches := func(name string) bool { return name == value }
	if re, err := regexp.Compile("^(?:" + value + ")$"); err == nil && m.Operator.Value == "=~" {
		matches = re.MatchString
	}
	isGeneral := matches("x") // such as .+
	if strings.HasPrefix(m.Operator.Value, "!") || isGeneral || !matches("stdout") && !matches("stderr") {
		return ""
	}
	return fmt.Sprintf(`Alone, stream is the name of a stream. For the pushed label of that name, require another label too: {%s, service_name=~".+"}.`, q.clip(textOf(m)))
}

// checkPushedType is for the label type of a shipper, in a selector on names. A selector that names
// streams is cheap, and must not pay for a listing.
func (r *review) checkPushedType(s *scan, m *syntax.Comparison) {
	namesStreams := slices.ContainsFunc(s.matchers, func(m *syntax.Comparison) bool { return m.Name.Value == "stream" })
	if namesStreams || !requires(m) || r.result.HasPushed == nil {
		return
	}
	if r.result.HasPushed("type") {
		r.warn(fmt.Sprintf(`Alone, type is the type of an event. For the pushed label of that name, require another label too: {%s, service_name=~".+"}.`, r.clip(textOf(m))))
	}
}

// pushedFields are the labels that a pipeline can give a pushed event. Parser is "" for those that need none.
func pushedFields(program *logql.Program, e Event) []logql.Field {
	fields := []logql.Field{{Name: "detected_level"}}
	labels, _ := labelset.AppendLabels(nil, e.Stream)
	for _, l := range labels {
		name := string(l.Name)
		if name == "detected_level" || name == logql.ErrorLabel {
			name += extractedSuffix
		}
		fields = append(fields, logql.Field{Name: name, Value: string(l.Value)})
	}
	return append(fields, program.Fields(e.Stream, e.Data)...)
}

// checkPushedUse warns only if it can name a remedy, or if the scan is empty. Dashboards that
// serve many services rightly use labels which some of those services lack.
func (r *review) checkPushedUse(s *scan, u use) {
	events := r.sampleFor(s, u)
	if events == nil || len(events.events) == 0 {
		return
	}
	parser := ""
	for _, fields := range events.fields {
		for _, f := range fields {
			if f.Name != u.label {
				continue
			}
			if f.Parser == "" || slices.Contains(u.parsers, f.Parser) {
				return
			}
			parser = f.Parser
		}
	}
	missing := fmt.Sprintf("In a sample of %s, no event has the label %s.", countEvents(int64(len(events.events))), r.clip(u.label))
	switch similar := closest(u.label, slices.Sorted(maps.Keys(events.byName))); {
	case parser != "":
		r.warn(fmt.Sprintf("%s It is a field of the line: put | %s before its use.", missing, parser))
	case !s.empty:
	case similar != "":
		r.warn(fmt.Sprintf("%s A similar label is %s.", missing, r.clip(similar)))
	default:
		r.warn(missing)
	}
}
