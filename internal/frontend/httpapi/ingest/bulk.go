package ingest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// bulk is one NDJSON body on its way in:
//
//	read ──batches, in order──→ answer
//	  └─→ commit (one goroutine a batch, in order: sequence.go)
//
// read cuts chunks into lines and adds their rows to the open batch, which is sent
// when it is full, or when no more input comes (grow.go). A batch takes
// a place in the pipeline when it is opened, and gives it back when its lines are
// answered: so a body is read as fast as its lines are stored and its answers
// are taken, and no faster.
//
// The reader commits the last batch itself, and also answers it if that is the only one.
type bulk struct {
	envelopes        *loosejson.Unwrapper // nil without Request.Array
	suggestedCharset bool

	g       *Ingester
	request Request
	rc      *http.ResponseController
	raw     io.Reader // the body as it comes
	ctx     context.Context
	cancel  context.CancelFunc
	report  *report
	// reading ends before ctx when the body must not be read on.
	reading     context.Context
	stopReading context.CancelCauseFunc

	contentLength int64 // negative if unknown
	receiver

	split    loosejson.Splitter
	event    event.Event
	maker    rows.Maker
	ids      idTable
	lines    int            // that were seen
	bad      int            // of them, in a row and last
	held     int64          // of memory, for the line that spans chunks
	now      time.Time      // of the open batch's lines; never goes back
	nowHolds bool           // for the next line too
	ticked   time.Time      // when now was read, by the clock of opened
	lastID   event.ID       // of the last event that has got that time
	open     *batch         // nil: none
	opened   time.Time      // when that began
	queue    chan *batch    // that were sent, in the order of their lines
	pipeline chan struct{}  // a place for each batch
	commits  sync.WaitGroup // answerAll waits for each of them too
	sequence sequence
	trouble  trouble
	growth   growth
	shipment shipment

	answered  chan error // has the result of respond; nil until that has a goroutine
	concluded bool
	err       error // of conclude: nothing was answered

	pacing     pacing
	pacedBytes int64 // the most that the user's rate limit allows a batch
}

// run reads the body, and answers.
func (b *bulk) run(body io.Reader) error {
	stopped := b.g.env.Panics.Do(panics.Ingest, func() error { return b.readAll(body) })
	if !b.concluded {
		b.conclude(stopped)
	}
	whole := b.drop()
	if b.report.cutOff {
		b.g.metrics.cutOffs.Inc()
		b.g.env.Logger.Warn("bulk request aborted: the client did not read the response; it should use ?ack=errors or the default summary",
			"waited", answerTimeout, "lines", b.lines)
	}
	if b.report.broken {
		panic(http.ErrAbortHandler) // so that the client does not take this for the end
	}
	if !whole && b.err == nil && b.report.http1 && b.report.summary.Error == nil {
		return ErrUnread // a summary with an error has said in its header that the connection ends
	}
	return b.err
}

// readAll puts the whole request into batches. The error is why it could not.
func (b *bulk) readAll(body io.Reader) error {
	stopped := b.read(body)
	if stopped == nil && b.request.Records != nil {
		stopped = b.readRecords()
	}
	if b.request.Refuse {
		return b.endShipment(stopped)
	}
	return stopped
}

// conclude writes the last batch, and ends the response. stopped is why the body was not read to its end.
func (b *bulk) conclude(stopped error) {
	b.concluded = true
	b.err = panics.ErrRecovered // unless the end is reached
	defer func() { b.limitDrop(stopped) }()
	if errors.Is(stopped, panics.ErrRecovered) {
		b.abandonOpen(stopped)
	}
	last := b.enqueueOpen()
	close(b.queue)
	b.request.Holder.Wait() // what is left to do is the commits' and the client's
	if last != nil {
		b.commit(last, b.sequence.last)
	}
	unanswered := b.awaitAnswers()
	stopped = cmp.Or(unanswered, stopped)
	b.settleClaim(stopped)
	b.err = b.finish(stopped)
}

// finish ends the response, if the client still takes it.
func (b *bulk) finish(stopped error) error {
	if b.report.broken {
		return nil
	}
	b.request.Stamped(b.report.clock) // a second round may have passed this node's clock
	b.report.summary.Warnings = append(b.warnings(), b.report.summary.Warnings...)
	decided := b.lines
	if errors.Is(stopped, panics.ErrRecovered) {
		decided = b.report.through // the client would take later lines, of which it has heard no error, for stored
	}
	return b.g.env.Panics.Do(panics.Ingest, func() error { return b.report.finish(decided, stopped) })
}

// interrupt ends a request that waits for its client, since others need its place.
func (b *bulk) interrupt() {
	b.stopReading(nil) // the holder knows why
	past := time.Unix(1, 0)
	b.rc.SetReadDeadline(past)
	if b.report.writing.Load() {
		b.rc.SetWriteDeadline(past)
	}
}

// readRecords takes the records that the handler has decoded.
func (b *bulk) readRecords() error {
	for r := range b.request.Records {
		if b.reading.Err() != nil {
			return context.Cause(b.reading)
		}
		b.g.metrics.bodyBytes.Add(float64(len(r.Text)))
		b.lines++
		if err := b.put(r, b.lines); err != nil {
			return err
		}
	}
	return nil
}

// cut takes the lines that end in the splitter's chunk.
func (b *bulk) cut() error {
	for {
		r, ok := b.split.Next()
		if !ok {
			return b.hold()
		}
		if err := b.take(r); err != nil {
			return err
		}
	}
}

// hold takes memory for what is kept of a line that spans chunks; the batch that the
// line comes to gives it back.
func (b *bulk) hold() error {
	more := int64(b.split.Buffered()-b.g.cfg.ChunkBytes) - b.held
	if more <= 0 {
		return nil
	}
	b.send()
	if err := b.g.env.Memory.Take(b.reading, b.request.Holder, more); err != nil {
		return err
	}
	b.held += more
	return nil
}

// take adds a line to the open batch. The error ends the request.
func (b *bulk) take(r loosejson.Record) error {
	b.lines++
	switch {
	case r.Long:
		return b.put(Record{Text: r.Text, Size: r.Size, Err: b.tooLarge()}, b.lines)
	case !blank(r.Text):
		return b.put(Record{Text: r.Text}, b.lines)
	}
	b.giveHeld()
	return nil
}

// giveHeld gives back the memory of a line that comes to no batch.
func (b *bulk) giveHeld() {
	if b.held > 0 {
		b.g.env.Memory.Give(b.request.Holder, b.takeHeld())
	}
}

// blank reports whether a line has nothing but white space.
func blank(line []byte) bool {
	return len(line) == 0 || line[0] <= ' ' && len(bytes.Trim(line, " \t\r")) == 0
}

func (b *bulk) tooLarge() error {
	return &rows.TooLargeError{Field: "event", Limit: b.g.limits.EventBytes}
}

// takeHeld ends the splitter's use of the memory for a long line, and returns how much that is.
func (b *bulk) takeHeld() int64 {
	held := b.held
	b.held = 0
	b.split.Shrink()
	return held
}

// put adds the record of a line to the open batch. The error ends the request.
func (b *bulk) put(r Record, number int) error {
	l := line{number: number, row: noRow, err: r.Err, notes: rows.Notes{Repaired: r.Repaired}}
	var stream []byte
	if l.err == nil {
		stream, l.err = b.prepare(r, &l)
		l.inRepeatedHour = r.InRepeatedHour || b.event.InRepeatedHour
	}
	if stream == nil {
		stream = b.request.Stream // which its refusal names
	}
	err := b.admit(r, stream, &l)
	if err == nil && b.shipment.doubtsTimes {
		if isDone, err := b.judgeTime(r, &l); isDone {
			return err
		}
	}
	if err == nil && l.err == nil {
		b.restrict(stream)
	}
	if err == nil && b.open == nil {
		err = b.openBatch()
	}
	if err != nil {
		b.lines-- // it was not read
		return err
	}
	if l.err == nil {
		l.err = b.add(stream, &l)
	}
	if b.request.Refuse {
		return b.putShipped(r, stream, &l)
	}
	b.appendLine(l, stream, len(r.Text))
	return b.despair(l.err)
}

// admit decides whether the current event may be written. The error ends the request.
func (b *bulk) admit(r Record, stream []byte, l *line) error {
	if err := b.pace(len(r.Text)); err != nil {
		return err
	}
	if err := b.request.Allowed(stream); err != nil {
		return err
	}
	if l.err != nil || b.request.Unrepeatable == nil || rows.ChoosesID(&b.event) {
		return nil
	}
	if b.request.Refuse { // the record is sound, and the sender's settings are not
		return b.request.Unrepeatable
	}
	l.err = b.request.Unrepeatable
	l.made = false
	return nil
}

// putShipped ends put for a shipper.
func (b *bulk) putShipped(r Record, stream []byte, l *line) (err error) {
	if l.err != nil {
		err = b.refuse(r, l)
	}
	b.suggestArray(r, l)
	b.suggestCharset(r, l)
	b.appendLine(*l, stream, len(r.Text))
	if err != nil || b.shipment.refused.isEmpty() {
		return err
	}
	return b.addOverdueRefusals()
}

// appendLine adds a line of so many bytes to the open batch, and sends that if it is full.
func (b *bulk) appendLine(l line, stream []byte, bytes int) {
	x := b.open
	x.lines = append(b.g.lines.Grow(x.lines, 1), l)
	x.bytes += bytes
	if b.held > 0 {
		x.held += b.takeHeld()
	}
	if !x.grown && b.request.Stream == nil {
		x.streams.add(stream)
	}
	if b.isFull() {
		b.send()
	}
}

// prepare makes a record the current event, with its id, and returns its stream. The error is the line's.
func (b *bulk) prepare(r Record, l *line) (stream []byte, err error) {
	if r.Event != nil {
		return r.Event.Stream, b.adopt(r.Event, l)
	}
	stream, text, err := b.parseRecord(r, l)
	if err == nil {
		err = rows.CheckExpiry(&b.event, stream, b.request.Restricted)
	}
	if err != nil {
		return stream, err
	}
	return stream, b.identify(stream, text, l)
}

// adopt checks an event that the handler has made. The error is the line's.
func (b *bulk) adopt(ev *event.Event, l *line) (err error) {
	if len(ev.Data)+len(ev.Type) > b.g.limits.EventBytes {
		return b.tooLarge()
	}
	b.event = *ev
	l.id, err = b.makeID()
	l.made = err == nil
	return cmp.Or(b.g.limits.CheckName("stream", ev.Stream), err)
}

// despair ends a request whose lines are all bad, unless it is a shipper's. Events that are older than what is
// kept are not: newer ones may follow. Neither are those whose time this node cannot check.
func (b *bulk) despair(err error) error {
	if err == nil || errors.As(err, new(*coordinator.RetiredError)) || errors.As(err, new(*coordinator.SkewedError)) {
		b.bad = 0
		return nil
	}
	if b.bad++; b.bad < b.g.cfg.BadLines {
		return nil
	}
	return &problem.BadLinesError{Count: b.bad, Last: err}
}

// parse reads a line's event, and returns its stream. The error is the line's.
func (b *bulk) parse(text []byte, l *line) (stream []byte, err error) {
	ev := &b.event
	if err := b.scan(text, l); err != nil {
		return nil, err
	}
	switch stream = b.request.Stream; {
	case stream == nil && !ev.HasStream:
		return nil, &event.FieldError{Field: "stream", Reason: "is missing: each line must name its stream"}
	case stream == nil:
		stream = ev.Stream
		if err := b.g.limits.CheckName("stream", stream); err != nil {
			return nil, err
		}
	case ev.HasStream && string(ev.Stream) != string(stream):
		return nil, &event.FieldError{Field: "stream", Reason: "does not match the stream in the URL"}
	}
	return stream, nil
}

// identify makes that event's id. The error is the line's.
func (b *bulk) identify(stream, text []byte, l *line) error {
	ev := &b.event
	chosen := ev.HasID || ev.HasKey
	if b.request.Lines.Identify(ev, l.number, text) {
		l.notes.MayDouble = true
	}
	id, err := b.makeID()
	if err != nil {
		return err
	}
	l.id, l.made = id, true
	if !chosen {
		return nil
	}
	return b.claimID(stream, l)
}

// add adds that event to the open batch's write. The error is the line's.
func (b *bulk) add(stream []byte, l *line) error {
	if !b.openWrite() {
		return nil // the line shares why
	}
	row, err := b.maker.AppendUntil(b.open.write, b.event.Expires, stream, l.id, b.event.Type, b.event.Data)
	if err != nil {
		return err // l.row stays noRow: the write has no result for this line
	}
	l.row = row
	return nil
}

// makeID checks the current event, and returns its id.
func (b *bulk) makeID() (event.ID, error) {
	ev := &b.event
	b.tick()
	id, err := b.g.limits.Identify(ev, b.now, b.g.env.IDs)
	if err != nil || ev.HasID || ev.HasTime {
		return id, err
	}
	b.lastID = b.g.env.IDs.After(b.lastID, id)
	return b.lastID, nil
}

// tick looks at the clock, once for each batch. The ids of concurrent batches of one stream then do not
// interleave, and replicas can store their blocks whole.
func (b *bulk) tick() {
	if b.nowHolds {
		return
	}
	b.nowHolds = true
	b.ticked = time.Now()
	if now := b.g.env.Physical(); now.After(b.now) {
		b.now = now
	}
}

// scan reads a line's event.
func (b *bulk) scan(text []byte, l *line) error {
	if b.request.Mapping == nil {
		return b.g.limits.Scan(text, &b.event, &b.request.Times)
	}
	notes, err := b.request.Mapping.Read(text, &b.event)
	notes.Repaired = notes.Repaired || l.notes.Repaired
	l.notes = notes
	if err == nil && len(b.event.Data) > b.g.limits.EventBytes { // repairs make it longer
		return b.tooLarge()
	}
	return err
}

// openWrite sees that the open batch has a write; false: there can be none.
func (b *bulk) openWrite() bool {
	x := b.open
	if x.write == nil && x.err == nil {
		if x.write, x.err = b.g.env.Coordinator.NewWrite(b.ctx, b.request.Options); x.err == nil {
			b.request.Stamped(max(x.write.Timestamp(), x.write.Place()))
		}
	}
	return x.err == nil
}
