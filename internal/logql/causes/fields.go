package causes

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql"
)

// This file has the causes that only events can show: a field is missing, or has another label.

// sampleBytes ends a sample early. Nested names can be far larger than their events.
const sampleBytes = 1 << 20

// sample is some events and their fields.
type sample struct {
	events []Event
	fields [][]logql.Field        // of each event
	byName map[string]logql.Field // the first field with each label
}

func (s *scan) fieldsOf(e Event) []logql.Field {
	if s.onLabels == nil {
		return logql.Fields(e.Data)
	}
	return pushedFields(s.onLabels, e)
}

func newSample(of *scan, events []Event) *sample {
	s := &sample{byName: map[string]logql.Field{}}
	size := 0
	for _, e := range events[:min(len(events), SampleEvents)] {
		fields := of.fieldsOf(e)
		s.events, s.fields = append(s.events, e), append(s.fields, fields)
		for _, f := range fields {
			size += len(f.Name) + len(f.Value)
			if _, known := s.byName[f.Name]; !known {
				s.byName[f.Name] = f
			}
		}
		if size > sampleBytes {
			break
		}
	}
	return s
}

// sampleFor returns the events by which to judge a use, or nil if the result gives no reason to look.
func (r *review) sampleFor(s *scan, u use) *sample {
	selector := s.selector()
	unlabelled := u.place == inGrouping && u.origin != fromEventOnly && r.result.lacks(u.label)
	switch {
	case r.result.Matched != nil && !s.empty && !unlabelled:
		return nil
	case r.samples[selector] != nil:
	case len(r.result.Events) > 0:
		r.samples[selector] = newSample(s, r.result.Events)
	case r.result.Sample != nil && len(r.samples) < maxSamples:
		r.samples[selector] = newSample(s, r.result.Sample(selector))
	}
	return r.samples[selector]
}

func (r *review) checkField(s *scan, u use) {
	if u.origin == fromPushed {
		r.checkPushedUse(s, u)
		return
	}
	readsField := u.origin == fromAnyField || u.origin == fromPath
	mayMeanField := u.origin == fromEventOnly && u.place == inFilter
	if !readsField && !mayMeanField {
		return
	}
	events := r.sampleFor(s, u)
	switch {
	case events == nil || len(events.events) == 0:
	case mayMeanField:
		r.warn(events.shadowedField(u, s.empty))
	case events.meansEventID(u):
		r.warn(fmt.Sprintf("After json, id is a field of the data. For the event's id, put | %s before json.", r.clip(textOf(u.comparison))))
	case !events.has(u):
		remedy := events.remedy(u, r.quoting)
		// A filter such as a!="x" rightly returns events without the label. Only a similar name shows a mistake.
		if remedy != "" || u.place != inFilter || s.empty {
			r.warn(events.missing(u, r.quoting) + remedy)
		}
	}
}

// shadowedField explains a filter on stream, type or detected_level that may mean a field of that name.
func (s *sample) shadowedField(u use, empty bool) string {
	excluded := ""
	if u.comparison.Operator.Value == "!=" {
		excluded = valueOf(u.comparison.String)
	}
	for i, e := range s.events {
		own := map[string]string{"stream": string(e.Stream), "type": string(e.Type)}[u.label]
		if u.comparison.Operator.Value == "=" && own == valueOf(u.comparison.String) {
			return "" // the filter finds the event's own label, as it says
		}
		for _, f := range s.fields[i] {
			if f.Name == u.label+extractedSuffix && f.Value != own && (empty || f.Value == excluded) {
				return fmt.Sprintf("The label %s is the event's own. The field %[1]q of the data has the label %s.", u.label, f.Name)
			}
		}
	}
	return ""
}

var timeUUID = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-1[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$`)

// meansEventID reports whether a filter compares the field id with what only an event's id looks like.
func (s *sample) meansEventID(u use) bool {
	return u.label == "id" && u.place == inFilter && timeUUID.MatchString(valueOf(u.comparison.String)) && !timeUUID.MatchString(s.byName["id"].Value)
}

// has reports whether json gives the label of a use a value in some event.
func (s *sample) has(u use) bool {
	if u.origin != fromPath {
		_, found := s.byName[u.label]
		return found
	}
	query, err := logql.Parse(`{stream=~".+"} | json value=` + logql.Quote(u.path) + ` | value!=""`)
	if err != nil {
		return true // the path is near the limit of a query's size
	}
	runner := query.Programs()[0].NewRunner()
	return slices.ContainsFunc(s.events, func(e Event) bool { return runner.Matches(e.Stream, e.Type, e.Data) })
}

func (s *sample) missing(u use, q quoting) string {
	subject := "In a sample of " + countEvents(int64(len(s.events)))
	switch {
	case len(s.byName) == 0:
		return fmt.Sprintf("%s, json finds no fields, so the label %s is empty. For plain text, use a line filter such as |= \"text\".", subject, q.clip(u.label))
	case u.origin == fromPath:
		return fmt.Sprintf("%s, json finds nothing at the path %q.", subject, q.clip(u.path))
	}
	return fmt.Sprintf("%s, no event has the label %s.", subject, q.clip(u.label))
}

// remedy returns a further sentence that names the field which a use probably means, or "".
func (s *sample) remedy(u use, q quoting) string {
	wanted := u.label
	if u.origin == fromPath {
		wanted = u.path
	}
	name := closest(wanted, slices.Sorted(maps.Keys(s.byName)))
	if name == "" {
		return ""
	}
	keys := s.byName[name].Path
	field := q.clip(strings.Join(keys, "."))
	switch {
	case u.origin != fromPath && strings.Join(keys, ".") == name:
		return fmt.Sprintf(" A similar label is %s.", field)
	case u.origin != fromPath:
		return fmt.Sprintf(" The field %q has the label %s.", field, q.clip(name))
	}
	path := ""
	for _, key := range keys {
		path += "[" + logql.Quote(key) + "]"
	}
	return fmt.Sprintf(" For the field %q, write json %s=`%s`.", field, q.clip(u.label), q.clip(path))
}
