// Package eventread has what the commands that read events share: event read and tail, query, and group
// consume. They print an event as the same line, and show the same progress and warnings.
package eventread

import (
	"bufio"
	"bytes"
	"io"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

const (
	// outputBytes is the size of a pipe's buffer on Linux.
	outputBytes = 64 << 10
	// usualFieldBytes is enough for what most lines have beside their stream, type and data.
	usualFieldBytes = 128
)

// NewWriter buffers the output of many events.
func NewWriter(out io.Writer) *bufio.Writer { return bufio.NewWriterSize(out, outputBytes) }

// WriteEvent writes an event as a line of NDJSON.
func WriteEvent(out *bufio.Writer, ev client.Event) error {
	return WriteMatch(out, client.Match{Event: ev})
}

// WriteMatch is WriteEvent with the line that a query has formatted, if any.
func WriteMatch(out *bufio.Writer, m client.Match) error {
	_, err := out.Write(appendMatch(out.AvailableBuffer(), &m))
	return err
}

// Lines returns what WriteEvent writes for each event.
func Lines(events []client.Event) []byte {
	size := 0
	for i := range events {
		size += len(events[i].Stream) + len(events[i].Type) + len(events[i].Data) + usualFieldBytes
	}
	lines := make([]byte, 0, size)
	for i := range events {
		lines = appendMatch(lines, &client.Match{Event: events[i]})
	}
	return lines
}

func appendMatch(dst []byte, m *client.Match) []byte {
	from := len(dst)
	dst = append(dst, '{')
	dst = appendUnlessEmpty(dst, `"stream":`, m.Stream)
	dst = appendField(dst, `"id":`, m.ID)
	dst = appendField(dst, `"time":`, m.Time)
	dst = appendUnlessEmpty(dst, `"expires":`, m.Expires)
	dst = appendUnlessEmpty(dst, `"type":`, m.Type)
	if m.Line != nil {
		dst = appendField(dst, `"line":`, *m.Line)
	}
	dst = appendUnlessEmpty(dst, `"__error__":`, m.Error)
	dst = append(append(dst, `"data":`...), m.Data...)
	return event.EndLine(append(dst, '}'), from)
}

func appendField(dst []byte, name, value string) []byte {
	return append(event.AppendString(append(dst, name...), []byte(value)), ',')
}

func appendUnlessEmpty(dst []byte, name, value string) []byte {
	if value == "" {
		return dst
	}
	return appendField(dst, name, value)
}

// OneLine returns JSON without the line breaks between its tokens.
func OneLine(data []byte) []byte {
	line := bytes.Clone(data)
	event.JoinLines(line)
	return line
}
