package queryprint

import (
	"fmt"
	"io"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// batchRows is how many events are aligned together. A result may have any number of events.
const batchRows = 100

// EventTable prints events as they arrive.
type EventTable struct {
	out     io.Writer
	table   table
	waiting []client.Match // to be aligned
	common  *commonLabels  // nil: the table has a column of streams
}

// NewEventTable makes a table that prints nothing, not even a header, until it has an event.
func NewEventTable(out io.Writer) *EventTable { return &EventTable{out: out} }

// NewLabelTable is NewEventTable for a query on labels. Common labels stand above the rows.
func NewLabelTable(out io.Writer) *EventTable {
	return &EventTable{out: out, common: new(commonLabels)}
}

// Add adds an event. The caller calls Flush after the last.
func (t *EventTable) Add(m client.Match) error {
	t.waiting = append(t.waiting, m)
	if len(t.waiting) < batchRows {
		return nil
	}
	return t.Flush()
}

// Flush prints the events that wait to be aligned.
func (t *EventTable) Flush() error {
	if len(t.waiting) == 0 {
		return nil
	}
	isFirst := t.table.widths == nil
	streams, heading := t.streamCells(isFirst)
	switch {
	case isFirst && t.common == nil:
		t.table.add("TIME", "STREAM", "TYPE", "LINE")
	case isFirst:
		t.table.add("TIME", "LABELS", "LEVEL", "LINE")
	}
	for i, m := range t.waiting {
		t.table.add(eventTime(m.Time), streams[i], m.Type, mark(m)+line(m))
	}
	t.waiting = t.waiting[:0]
	if heading != "" {
		if _, err := fmt.Fprintln(t.out, text.Plain(heading)); err != nil {
			return err
		}
	}
	return t.table.flush(t.out, nil)
}

// streamCells describes the streams of the waiting events, with a line that must come before them.
func (t *EventTable) streamCells(isFirst bool) (cells []string, heading string) {
	if t.common == nil {
		for _, m := range t.waiting {
			cells = append(cells, Stream(m.Stream))
		}
		return cells, ""
	}
	for _, m := range t.waiting {
		t.common.add(m.Stream)
	}
	for _, m := range t.waiting {
		cells = append(cells, t.common.others(m.Stream))
	}
	return cells, t.common.heading(isFirst)
}

// eventTime gives all times the same width.
func eventTime(rfc3339 string) string {
	at, err := time.Parse(time.RFC3339Nano, rfc3339)
	if err != nil {
		return rfc3339
	}
	return at.UTC().Format(millisecondLayout)
}

// mark precedes the line of an event that a stage could not process. A column would have to be
// known before the first row is printed.
func mark(m client.Match) string {
	if m.Error == "" {
		return ""
	}
	return "[" + m.Error + "] "
}

// line is the text that a query's filters see, unless the query has formatted another. A pushed
// line is shown as it was sent.
func line(m client.Match) string {
	switch {
	case m.Line != nil:
		return *m.Line
	case len(m.Data) > 0 && m.Data[0] == '"':
		return string(jsonwalk.Text(m.Data, new([]byte)))
	}
	return Data(m.Event, string(m.Data))
}
