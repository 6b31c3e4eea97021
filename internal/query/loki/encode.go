package loki

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query"
)

// The functions of this file write one event or point at a time, so a response needs no memory
// beside its result. The writer keeps the first error for its Flush.

// Summary is what a response tells beside the result.
type Summary struct {
	Examined int64
	Duration time.Duration
	Warnings []string
}

// WriteLines writes the events of a log query as NDJSON, with the parsed labels if the request asks for them.
// An event has its line if the query formats lines, and __error__ if a stage could not process the event.
func (q *Request) WriteLines(w *bufio.Writer, events []query.Event) {
	withLine := q.Programs[0].HasLineFormat()
	var text []byte
	for i := range events {
		e := &events[i]
		text = withExactTime(event.AppendExpiringLine(text[:0], e.Stream, e.ID, query.Expires(e.Expiry), e.Type, e.Data), e)
		text = text[:len(text)-len("}\n")]
		added := len(text)
		if withLine {
			text = appendString(append(text, `,"line":`...), e.Entry.Line)
		}
		if q.Parsed {
			text = appendLabels(append(text, `,"parsed":`...), e.Entry.Parsed)
		}
		if e.Failure != "" {
			text = appendString(append(text, `,"`+logql.ErrorLabel+`":`...), e.Failure)
		}
		text = event.EndLine(append(text, '}'), added)
		w.Write(text)
	}
}

// withExactTime gives a pushed line its nanoseconds, in the result of event.AppendLine.
func withExactTime(text []byte, e *query.Event) []byte {
	exact := query.TimeOf(e.Stream, e.ID)
	if exact.Equal(e.ID.Time()) {
		return text
	}
	const key = `,"time":"` // only the stream and the id precede it, and their quotes have escapes
	from := bytes.Index(text, []byte(key)) + len(key)
	to := from + bytes.IndexByte(text[from:], '"')
	var room [len(time.RFC3339Nano)]byte
	return slices.Replace(text, from, to, event.AppendTime(room[:0], exact)...)
}

// WriteStreams writes events with entries, grouped by their labels. In a categorized response,
// only LabelNames split the groups, and the other labels belong to each entry.
func (q *Request) WriteStreams(w *bufio.Writer, events []query.Event, summary Summary) {
	var order []string
	groups := map[string][]*query.Event{}
	for i := range events {
		labels := string(q.appendStreamLabels(nil, &events[i].Entry))
		if groups[labels] == nil {
			order = append(order, labels)
		}
		groups[labels] = append(groups[labels], &events[i])
	}

	w.WriteString(`{"status":"success","data":{"resultType":"streams",`)
	if q.Categorized {
		w.WriteString(`"encodingFlags":["categorize-labels"],`) // Grafana needs it before the result
	}
	w.WriteString(`"result":`)
	writeArray(w, order, func(labels string) {
		w.WriteString(`{"stream":` + labels + `,"values":`)
		writeArray(w, groups[labels], func(e *query.Event) { w.Write(q.appendEntry(w.AvailableBuffer(), e)) })
		w.WriteByte('}')
	})
	writeEnd(w, summary, len(events))
}

func (q *Request) appendStreamLabels(dst []byte, e *logql.Entry) []byte {
	identifying := e.Labels
	if !q.OnLabels() {
		identifying, _ = q.splitLabels(e.Labels)
	}
	if q.Categorized {
		return appendLabels(dst, identifying)
	}
	return appendLabels(dst, identifying, e.Metadata, e.Parsed)
}

func (q *Request) appendMetadata(dst []byte, e *query.Event) []byte {
	if q.OnLabels() {
		return appendLabels(dst, e.Entry.Metadata)
	}
	_, metadata := q.splitLabels(e.Entry.Labels)
	return appendLabels(dst, logql.Labels{{Name: "id", Value: e.ID.String()}}, metadata)
}

func (q *Request) appendEntry(dst []byte, e *query.Event) []byte {
	dst = strconv.AppendInt(append(dst, `["`...), query.TimeOf(e.Stream, e.ID).UnixNano(), 10)
	dst = appendString(append(dst, `",`...), e.Entry.Line)
	if q.Categorized {
		dst = q.appendMetadata(append(dst, `,{"structuredMetadata":`...), e)
		dst = appendLabels(append(dst, `,"parsed":`...), e.Entry.Parsed)
		dst = append(dst, '}')
	}
	return append(dst, ']')
}

// WriteSeries writes the result of a metric query: a matrix for Range, and else a vector or a scalar.
func WriteSeries(w *bufio.Writer, route Route, q *logql.Query, series []logql.Series, summary Summary) {
	w.WriteString(`{"status":"success","data":{"resultType":`)
	if route != Range && q.IsScalar() {
		w.WriteString(`"scalar","result":`)
		w.Write(appendPoint(w.AvailableBuffer(), series[0].Points[0]))
	} else {
		writeSeries(w, route == Range, series)
	}
	writeEnd(w, summary, len(series))
}

// writeSeries writes the value of resultType, and the result.
func writeSeries(w *bufio.Writer, matrix bool, series []logql.Series) {
	writePoint := func(p logql.Point) { w.Write(appendPoint(w.AvailableBuffer(), p)) }
	writeOne := func(s logql.Series) {
		w.WriteString(`{"metric":`)
		w.Write(appendLabels(w.AvailableBuffer(), s.Labels))
		if matrix {
			w.WriteString(`,"values":`)
			writeArray(w, s.Points, writePoint)
		} else {
			w.WriteString(`,"value":`)
			writePoint(s.Points[0])
		}
		w.WriteByte('}')
	}
	if matrix {
		w.WriteString(`"matrix","result":`)
	} else {
		w.WriteString(`"vector","result":`)
	}
	writeArray(w, series, writeOne)
}

// appendPoint appends [1767225600.5,"17"]. Times are cut to milliseconds, as in Prometheus.
func appendPoint(dst []byte, p logql.Point) []byte {
	seconds := float64(time.Unix(0, p.Time).UnixMilli()) / 1000
	dst = strconv.AppendFloat(append(dst, '['), seconds, 'f', -1, 64)
	dst = strconv.AppendFloat(append(dst, `,"`...), p.Value, 'f', -1, 64)
	return append(dst, `"]`...)
}

func writeEnd(w *bufio.Writer, summary Summary, returned int) {
	fmt.Fprintf(w, `,"stats":{"summary":{"totalLinesProcessed":%d,"totalEntriesReturned":%d,"execTime":%.6f}}}`,
		summary.Examined, returned, summary.Duration.Seconds())
	if len(summary.Warnings) > 0 {
		w.WriteString(`,"warnings":`)
		writeArray(w, summary.Warnings, func(warning string) { w.Write(appendString(w.AvailableBuffer(), warning)) })
	}
	w.WriteString("}\n")
}

// maxHeaderBytes keeps the headers of a response within the 4 KiB that proxies usually buffer.
const maxHeaderBytes = 3 << 10

// WarningsHeader returns a JSON array in ASCII, with as many of the warnings as fit into a header.
func WarningsHeader(warnings []string) string {
	var fitting []string
	size := 0
	for _, warning := range warnings {
		var text []byte
		for _, unit := range utf16.Encode([]rune(string(appendString(nil, warning)))) {
			if unit <= '~' {
				text = append(text, byte(unit))
			} else {
				text = fmt.Appendf(text, `\u%04x`, unit)
			}
		}
		if size += len(text) + len(","); size > maxHeaderBytes {
			break
		}
		fitting = append(fitting, string(text))
	}
	return "[" + strings.Join(fitting, ",") + "]"
}

func writeArray[T any](w *bufio.Writer, items []T, write func(T)) {
	w.WriteByte('[')
	for i, item := range items {
		if i > 0 {
			w.WriteByte(',')
		}
		write(item)
	}
	w.WriteByte(']')
}

// appendLabels appends one object with the labels of sets that share no name.
func appendLabels(dst []byte, sets ...logql.Labels) []byte {
	dst = append(dst, '{')
	separator := ""
	for _, labels := range sets {
		for _, l := range labels {
			dst = appendString(append(dst, separator...), l.Name)
			dst = appendString(append(dst, ':'), l.Value)
			separator = ","
		}
	}
	return append(dst, '}')
}

// AppendLabelSet appends the object of a stream's labels.
func AppendLabelSet(dst []byte, raw []labelset.RawLabel) []byte {
	labels := make(logql.Labels, len(raw))
	for i, l := range raw {
		labels[i] = logql.Label{Name: string(l.Name), Value: string(l.Value)}
	}
	return appendLabels(dst, labels)
}

// appendString repairs invalid UTF-8, which an escape in line_format can make.
func appendString(dst []byte, s string) []byte {
	return event.AppendString(dst, []byte(strings.ToValidUTF8(s, "\uFFFD")))
}
