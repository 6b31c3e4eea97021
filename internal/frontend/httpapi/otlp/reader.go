package otlp

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// Limits bound what a request may be.
type Limits struct {
	EventBytes   int // of one event; longer ones are cut by whoever reads the lines
	RequestBytes int // of the request, which has to be there whole
	// Hold takes memory for so many bytes more, or says why there is none.
	Hold func(bytes int) error
}

// NewReader returns a request's records, a line for each. The errors of its Read are those
// of body, and *problem.DamagedError. Decode also tells what was repaired, and what a refusal is about.
func NewReader(body io.Reader, json bool, limits Limits) io.Reader {
	return &reader{body: body, json: json, limits: limits}
}

type reader struct {
	body   io.Reader
	json   bool
	limits Limits
	read   bool
	lines  bytes.Buffer
	err    error
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.read {
		r.read = true
		r.err = r.fill()
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.lines.Read(p)
}

func (r *reader) fill() error {
	body, err := bounds.ReadAll(r.body, r.limits.RequestBytes, r.limits.Hold)
	if errors.Is(err, bounds.ErrLong) {
		return TooLarge(r.limits.RequestBytes)
	}
	if err != nil {
		return err
	}
	request, err := Decode(body, Options{JSON: r.json, EventBytes: r.limits.EventBytes})
	if err != nil {
		return err
	}
	for record := range request.Records() {
		line := r.line(record)
		if err := r.limits.Hold(len(line)); err != nil {
			return err
		}
		r.lines.Write(line)
	}
	return nil
}

func (r *reader) line(record ingest.Record) []byte {
	text := bytes.ReplaceAll(loosejson.EscapeInvalidJSON(record.Text), []byte("\n"), []byte(" "))
	switch {
	case record.Size > 0: // the line stays as long as it must be to be refused for that
		text = append(text, bytes.Repeat([]byte(" "), max(r.limits.EventBytes+1-len(text), 0))...)
	case record.Err != nil:
		text = fmt.Appendf(nil, "a log record that cannot be read: %q", record.Err.Error())
	}
	return append(text, '\n')
}
