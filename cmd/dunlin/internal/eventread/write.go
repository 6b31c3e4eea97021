// Package eventread has what the commands that read events share: event read and tail, query, and group
// consume. They print an event as the same line, and show the same progress and warnings.
package eventread

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/dunlindb/dunlin/client"
)

// WriteEvent writes an event as a line, its data as it was stored.
func WriteEvent(out *bufio.Writer, ev client.Event) error {
	return WriteMatch(out, client.Match{Event: ev})
}

// WriteMatch is WriteEvent with the line that a query has formatted, if any.
func WriteMatch(out *bufio.Writer, ev client.Match) error {
	head, err := json.Marshal(struct {
		Stream  string  `json:"stream,omitempty"`
		ID      string  `json:"id"`
		Time    string  `json:"time"`
		Expires string  `json:"expires,omitempty"`
		Type    string  `json:"type,omitempty"`
		Line    *string `json:"line,omitempty"`
		Error   string  `json:"__error__,omitempty"`
	}{ev.Stream, ev.ID, ev.Time, ev.Expires, ev.Type, ev.Line, ev.Error})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s,\"data\":%s}\n", head[:len(head)-1], OneLine(ev.Data))
	return err
}

// OneLine replaces the line breaks between the tokens of JSON.
func OneLine(data []byte) []byte {
	return bytes.Map(func(r rune) rune {
		if r == '\n' || r == '\r' {
			return ' '
		}
		return r
	}, data)
}
