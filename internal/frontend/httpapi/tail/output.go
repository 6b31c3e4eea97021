package tail

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// The media types of answers.
const (
	TypeLines  = "application/x-ndjson"
	TypeEvents = "text/event-stream"
)

// gatherBytes is how much output gathers before it is written, if a page has many watermarks.
const gatherBytes = 32 << 10

// output writes a response: a line for each event and each watermark, or server-sent events, of
// which watermarks have the cursor as their id.
type output struct {
	w      Answer
	sse    bool
	sink   Sink                           // if set, it gets the matches, and nothing is written
	record func(pages, events, bytes int) // Request.Record
	begun  bool
	marked time.Time // when the last watermark was written
	buf    []byte    // that is not written yet
	// reserved is memory that the request has beside its output.
	reserved int
}

// hold charges the request for so many bytes of output.
func (o *output) hold(ctx context.Context, bytes int) error { return o.w.Hold(ctx, o.reserved+bytes) }

// header writes the header, once.
func (o *output) header() {
	if o.begun {
		return
	}
	o.begun = true
	h := o.w.Header()
	h.Set("Content-Type", TypeLines)
	if o.sse {
		h.Set("Content-Type", TypeEvents)
	}
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // nginx would keep events until it has many
	o.w.WriteHeader(http.StatusOK)
}

// step is the events of a page that a client gets between two watermarks.
type step struct {
	text   []byte // in the response's format
	events int
	end    position
}

// stepBytes is what a step takes beside its text and the name of a stream.
const stepBytes = 160

// copySteps copies some lines of a batch, in steps of at most so many events; 0: in one step. The
// copy is charged to the request until flush, since a client may take its time.
func (o *output) copySteps(ctx context.Context, b *batch, lines []int, events int, byTime bool) ([]step, error) {
	if events == 0 || events > len(lines) {
		events = len(lines)
	}
	size := 0
	for _, i := range lines {
		size += len(b.line(i))
	}
	if o.record != nil {
		o.record(1, len(lines), size)
	}
	if o.sse {
		size += len(lines) * len("data: \n")
	}
	count := (len(lines) + events - 1) / events
	held := size
	if count > 1 { // steps are copied once more, between their watermarks
		held = 2*size + count*stepBytes + len(b.keys) + gatherBytes
	}
	if err := o.hold(ctx, held); err != nil {
		return nil, err
	}
	steps := make([]step, 0, count)
	text := make([]byte, 0, size+markBytes)
	for chunk := range slices.Chunk(lines, events) {
		from, end := len(text), b.positionAfter(chunk[len(chunk)-1])
		b.arrange(chunk, byTime)
		for _, i := range chunk {
			text = o.appendEvent(text, b.line(i))
		}
		steps = append(steps, step{text: text[from:], events: len(chunk), end: end})
	}
	return steps, nil
}

// markBytes is room for an ordinary watermark after a page's events.
const markBytes = 512

func (o *output) appendEvent(text, line []byte) []byte {
	if !o.sse {
		return append(text, line...)
	}
	text = append(text, "data: "...)
	text = append(text, line...)
	return append(text, '\n')
}

// addStep adds the events of a step that is not the last of its page.
func (o *output) addStep(s step) { o.buf = append(o.buf, s.text...) }

// addLastStep adds the events of a page's last step. Most pages have no other, and need no second copy.
func (o *output) addLastStep(s step) {
	if len(o.buf) > 0 {
		o.addStep(s)
		return
	}
	o.buf = s.text
}

// addMatches adds events as a log query returns them.
func (o *output) addMatches(matches []query.Event, search *loki.Request) error {
	if o.sink != nil {
		return o.sink.Add(matches)
	}
	var text bytes.Buffer
	w := bufio.NewWriter(&text)
	search.WriteLines(w, matches)
	if err := w.Flush(); err != nil {
		return err
	}
	for line := range bytes.Lines(text.Bytes()) {
		o.buf = o.appendEvent(o.buf, line)
	}
	return nil
}

// tick is a sink's substitute for a watermark.
func (o *output) tick() error {
	o.begun, o.marked = true, time.Now()
	return o.sink.Tick()
}

// addMark adds a watermark.
func (o *output) addMark(m *client.Mark) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	text = event.EscapeSeparators(text, 0)
	o.marked = time.Now()
	if o.sse {
		o.buf = append(append(append(o.buf, "event: mark\nid: "...), m.After...), "\ndata: "...)
		text = append(text, '\n')
	}
	o.buf = append(append(o.buf, text...), '\n')
	if len(o.buf) < gatherBytes {
		return nil
	}
	return o.write()
}

// write sends what has gathered.
func (o *output) write() error {
	if len(o.buf) == 0 {
		return nil
	}
	o.header()
	_, err := o.w.Write(o.buf)
	o.buf = nil
	if err != nil {
		return err
	}
	return o.w.Push()
}

// flush sends the rest of a page, and gives its memory back.
func (o *output) flush(ctx context.Context) error {
	if err := o.write(); err != nil {
		return err
	}
	return o.hold(ctx, 0)
}
