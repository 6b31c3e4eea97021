package loki

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query"
)

// This file describes a sample of events, for pickers and completion.

// LabelNames are the labels that identify a stream of entries.
//
// For Grafana, that is only the event's stream. Its "show context" selects by each of these labels
// of a line, and the context of an error would otherwise have only errors.
func (q *Request) LabelNames() []string {
	if q.Categorized {
		return []string{"stream"}
	}
	return []string{"detected_level", "stream", "type"}
}

// splitLabels divides an event's own labels into those of LabelNames and the others.
func (q *Request) splitLabels(labels logql.Labels) (identifying, metadata logql.Labels) {
	names := q.LabelNames()
	for _, l := range labels {
		if slices.Contains(names, l.Name) {
			identifying = append(identifying, l)
		} else {
			metadata = append(metadata, l)
		}
	}
	return identifying, metadata
}

func (q *Request) labelsOf(e *query.Event) logql.Labels {
	all := logql.Labels{
		{Name: "detected_level", Value: logql.DetectedLevel(e.Type, e.Data)},
		{Name: "stream", Value: string(e.Stream)},
		{Name: "type", Value: string(e.Type)},
	}
	return slices.DeleteFunc(all, func(l logql.Label) bool { return l.Value == "" })
}

// List is the response with labels, values or series.
type List[T any] struct {
	Status string `json:"status"`
	Data   []T    `json:"data"`
}

// NewList returns a response.
func NewList[T any](items []T) List[T] {
	if items == nil {
		items = []T{} // not null
	}
	return List[T]{"success", items}
}

// ValuesOf returns the distinct values of a label, sorted.
func (q *Request) ValuesOf(events []query.Event, label string) []string {
	values := map[string]bool{}
	for i := range events {
		values[q.labelsOf(&events[i]).Get(label)] = true
	}
	delete(values, "")
	return slices.Sorted(maps.Keys(values))
}

// SeriesOf returns the distinct sets of labels, sorted.
func (q *Request) SeriesOf(events []query.Event) (series []map[string]string) {
	sets := map[string]logql.Labels{}
	for i := range events {
		labels, _ := q.splitLabels(q.labelsOf(&events[i]))
		sets[labels.String()] = labels
	}
	for _, key := range slices.Sorted(maps.Keys(sets)) {
		series = append(series, sets[key].Map())
	}
	return series
}

// Field describes structured metadata, or a label that json or logfmt extracts.
type Field struct {
	Label       string   `json:"label"`
	Type        string   `json:"type"`
	Cardinality int      `json:"cardinality"`
	Parsers     []string `json:"parsers"` // null for structured metadata
	Path        []string `json:"jsonPath,omitempty"`
}

// fieldsOf returns the fields of an event, as the first selector that matches its stream sees them.
// Like Loki, it counts the level of a pushed line among the metadata.
func (q *Request) fieldsOf(e *query.Event) []logql.Field {
	i := slices.IndexFunc(q.Programs, func(p *logql.Program) bool { return p.MatchesStream(e.Stream) })
	if i < 0 {
		return logql.Fields(e.Data)
	}
	fields := q.Programs[i].Fields(e.Stream, e.Data)
	if q.Programs[i].OnLabels() {
		fields = slices.Insert(fields, 0, logql.Field{Name: "detected_level", Value: cmp.Or(string(e.Type), "unknown"), Type: "string"})
	}
	return fields
}

// maxFieldBytes ends the description of a sample. Nested names can be far larger than their events.
const maxFieldBytes = 4 << 20

// FieldsOf describes the first fields that it meets, up to a limit, sorted by name.
func (q *Request) FieldsOf(events []query.Event, limit int) []Field {
	const fieldOverhead, valueOverhead = 256, 24
	fields := map[string]*Field{}
	seen, seed := map[uint64]bool{}, maphash.MakeSeed() // hashes of a name and a value
	for i, size := 0, 0; i < len(events) && size < maxFieldBytes; i++ {
		for _, found := range q.fieldsOf(&events[i]) {
			field := fields[found.Name]
			if field == nil && len(fields) == limit {
				continue
			}
			if field == nil {
				field = &Field{Label: found.Name, Type: found.Type}
				fields[found.Name] = field
				size += fieldOverhead + 2*len(found.Name)
			}
			field.merge(found)
			if hash := maphash.Comparable(seed, [2]string{found.Name, found.Value}); !seen[hash] {
				seen[hash] = true
				field.Cardinality++
				size += valueOverhead
			}
		}
	}
	sorted := []Field{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		sorted = append(sorted, *fields[name])
	}
	return sorted
}

func (f *Field) merge(found logql.Field) {
	f.Type = commonType(f.Type, found.Type)
	if found.Parser != "" && !slices.Contains(f.Parsers, found.Parser) {
		f.Parsers = append(f.Parsers, found.Parser)
		slices.Sort(f.Parsers)
	}
	if f.Path == nil {
		f.Path = found.Path
	}
}

func commonType(a, b string) string {
	switch {
	case a == b:
		return a
	case a == "int" && b == "float", a == "float" && b == "int":
		return "float"
	}
	return "string"
}

// FieldValuesOf returns the first distinct values of a field or a label, up to a limit, sorted.
func (q *Request) FieldValuesOf(events []query.Event, name string, limit int) []string {
	values := map[string]bool{}
	for i := 0; i < len(events) && len(values) < limit; i++ {
		value := q.ownLabel(&events[i], name)
		for _, field := range q.fieldsOf(&events[i]) {
			if field.Name == name && value == "" {
				value = field.Value
			}
		}
		if value != "" {
			values[value] = true
		}
	}
	return append([]string{}, slices.Sorted(maps.Keys(values))...)
}

// ownLabel returns a label that an event has without a parser, other than structured metadata.
func (q *Request) ownLabel(e *query.Event, name string) string {
	if !q.OnLabels() {
		return q.labelsOf(e).Get(name)
	}
	labels, _ := labelset.AppendLabels(nil, e.Stream)
	logql.RenameListed(labels)
	return string(labelset.Value(labels, name))
}
