package ingest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// HeaderSuperseded has the newer timestamp that a write with the client's own timestamp has lost to.
const HeaderSuperseded = "Dunlin-Superseded"

// supersededLinesMax limits the memory of a summary, since a request may have any number of lines.
const supersededLinesMax = 1 << 16

// lineError is a line that was not stored, in a summary.
type lineError struct {
	Line  int             `json:"line"`
	ID    string          `json:"id,omitempty"`
	Error json.RawMessage `json:"error"`

	retriable bool
}

// Result is what became of a request: the answer when no lines are answered.
type Result struct {
	Accepted int `json:"accepted"`
	Failed   int `json:"failed"`
	// Refused are no events. They are in the stream RefusedStream, which has only the beginning of Cut of them.
	Refused int `json:"refused,omitempty"`
	Cut     int `json:"cut,omitempty"`
	// Repaired is how many of those accepted had a value that JSON cannot hold as it came.
	Repaired int `json:"repaired,omitempty"`
	// TimeMissing is how many of those accepted lack the field that was named for the time,
	// and have the time of their arrival.
	TimeMissing int `json:"time_missing,omitempty"`
	// TypeMissing is how many of those accepted lack the field that was named for the type.
	TypeMissing int `json:"type_missing,omitempty"`
	// MayDouble is how many of those accepted are stored again if the request is repeated.
	MayDouble int         `json:"may_double,omitempty"`
	Errors    []lineError `json:"errors"`
	// SupersededLines are those accepted that HeaderSuperseded is about. It is empty if they are too many.
	SupersededLines []int `json:"superseded_lines,omitempty"`
	// Warnings name parameters that are probably missing, or have no effect.
	Warnings []string `json:"warnings,omitempty"`
	// Error is why the body was not read to its end.
	Error *client.Problem `json:"error,omitempty"`
}

// report collects what becomes of lines and answers it in one of the forms. It
// belongs to answerAll until that has ended.
type report struct {
	form    Form
	w       http.ResponseWriter
	rc      *http.ResponseController
	g       *Ingester
	http1   bool
	begun   bool // the header is sent
	summary Result
	request *Request
	retry   *client.Problem // of the first line that may be tried again
	through int             // the last line whose fate is known
	said    int             // the last through that was sent
	saidAt  time.Time
	buf     []byte
	unsent  []string // warnings that wait for a line of the response

	hadRepeatedHour bool
	refusalReason   string // of the last line that was refused

	superseded hlc.Timestamp // the greatest coordinator.Result.Superseded so far
	clock      hlc.Timestamp // the greatest coordinator.Result.Clock so far

	paced atomic.Int64 // nanoseconds that the request has waited for the rate limit, and not yet reported

	writing atomic.Bool // a client that does not read may hold it up
	broken  bool        // nothing can be written any more
	cutOff  bool        // because the client did not read

	lastErr     error // whose problem is kept, since lines share errors
	lastProblem client.Problem
	lastText    []byte
}

func newReport(q *Request, w http.ResponseWriter, r *http.Request, g *Ingester) *report {
	return &report{
		form: q.Form, request: q, w: w, http1: r.ProtoMajor == 1, rc: http.NewResponseController(w), g: g,
		summary: Result{Errors: []lineError{}}, unsent: slices.Clone(q.Warnings),
	}
}

// begin sends the header of an answer of lines, before any line is decided. If the first
// lines will follow soon, the header leaves with them.
func (r *report) begin(soon bool) {
	h := r.w.Header()
	h.Set("Content-Type", MediaType)
	h.Set("Cache-Control", "no-store")
	r.w.WriteHeader(http.StatusOK)
	r.begun = true
	if !soon {
		r.leave()
	}
}

// take answers the lines of a batch.
func (r *report) take(x *batch) (stored, refused, failed int) {
	invalid, setAside := 0, 0 // shippers' records that are refused, and refusals that are stored
	for i := range x.lines {
		l := &x.lines[i]
		result, err := x.fate(l)
		if err == nil && l.why != nil {
			r.refusalReason = r.lineFailed(l, l.why).Detail
			r.summary.countRefused(l)
			invalid++
			continue
		}
		if err == nil && l.isRefusal {
			setAside++
			continue
		}
		if err == nil {
			stored++
			if newer := x.outcome.Superseded(l.row); newer > 0 {
				r.noteSuperseded(l, newer)
			}
			r.clock = max(r.clock, x.outcome.Clock)
			r.warnIfFirstInRepeatedHour(l)
			r.summary.countStored(l)
			if r.form == Lines {
				r.lineStored(x, l, result)
			}
			continue
		}
		p := r.lineFailed(l, err)
		if problem.Retriable(p) {
			failed++
		} else {
			refused++
		}
	}
	if setAside > 0 && r.request.Watch != nil {
		r.request.Watch.Refused(setAside, r.refusalReason)
	}
	r.through = x.lines[len(x.lines)-1].number
	r.summary.Accepted += stored
	r.summary.Failed += refused + failed
	return stored, refused + invalid, failed
}

func (r *report) noteSuperseded(l *line, newer hlc.Timestamp) {
	r.superseded = max(r.superseded, newer)
	if r.form == Summary && len(r.summary.SupersededLines) <= supersededLinesMax {
		r.summary.SupersededLines = append(r.summary.SupersededLines, l.number)
	}
}

func (r *report) warnIfFirstInRepeatedHour(l *line) {
	if l.inRepeatedHour && !r.hadRepeatedHour {
		r.hadRepeatedHour = true
		r.warn(fmt.Sprintf("record %d is the first whose time %s", l.number, timeparse.RepeatedHourWarning))
	}
}

func (r *report) warn(warning string) {
	r.summary.Warnings = append(r.summary.Warnings, warning)
	r.unsent = append(r.unsent, warning)
}

// endLine ends a line of the response with the unsent warnings. They get no line of their own, because
// clients count on one line for each event.
func (r *report) endLine() {
	if len(r.unsent) > 0 {
		text, _ := json.Marshal(r.unsent) // strings cannot fail
		r.buf = append(append(r.buf, `,"warnings":`...), event.EscapeSeparators(text, 0)...)
		r.unsent = nil
	}
	r.buf = append(r.buf, "}\n"...)
}

func (s *Result) countStored(l *line) {
	if l.notes.MayDouble {
		s.MayDouble++
	}
	if l.notes.Repaired {
		s.Repaired++
	}
	if l.notes.TimeMissing {
		s.TimeMissing++
	}
	if l.notes.TypeMissing {
		s.TypeMissing++
	}
}

func (s *Result) countRefused(l *line) {
	s.Refused++
	if l.cut {
		s.Cut++
	}
}

func (r *report) lineStored(x *batch, l *line, result *coordinator.GroupResult) {
	r.buf = strconv.AppendInt(append(r.buf, `{"line":`...), int64(l.number), 10)
	r.buf = append(l.id.AppendText(append(r.buf, `,"id":"`...)), `","status":"ok"`...)
	r.buf = strconv.AppendInt(append(r.buf, `,"timestamp":`...), int64(x.outcome.Timestamp(l.row)), 10)
	r.buf = strconv.AppendInt(append(r.buf, `,"acks":`...), int64(result.Acks), 10)
	r.buf = strconv.AppendInt(append(r.buf, `,"replicas":`...), int64(result.Replicas), 10)
	r.saySuperseded(x.outcome.Superseded(l.row))
	if l.notes.MayDouble {
		r.buf = append(r.buf, `,"may_double":true`...)
	}
	if result.Receipt != nil {
		if text, err := problem.ReceiptJSON(result.Receipt); err == nil {
			r.buf = append(append(r.buf, `,"receipt":`...), text...)
		}
	}
	r.endLine()
	r.spill()
}

// saySuperseded adds a newer timestamp, if there is one, to a line of a response whose header is already sent.
func (r *report) saySuperseded(newer hlc.Timestamp) {
	if newer > 0 {
		r.buf = strconv.AppendInt(append(r.buf, `,"superseded":`...), int64(newer), 10)
	}
}

// lineFailed notes or answers a line with an error.
func (r *report) lineFailed(l *line, err error) *client.Problem {
	if r.lastErr == nil || r.lastErr != err {
		r.lastErr, r.lastProblem = err, problem.OfWrite(err)
		if r.request.Refuse {
			r.lastProblem = problem.Shortened(r.lastProblem)
		}
		text, _ := json.Marshal(r.lastProblem) // no field of it can fail
		r.lastText = event.EscapeSeparators(text, 0)
	}
	p := &r.lastProblem
	if r.retry == nil && problem.Retriable(p) {
		first := *p
		r.retry = &first
	}
	if r.form == Summary {
		if len(r.summary.Errors) < r.g.cfg.Errors {
			e := lineError{Line: l.number, Error: r.lastText, retriable: problem.Retriable(p)}
			if l.made {
				e.ID = l.id.String()
			}
			r.summary.Errors = append(r.summary.Errors, e)
		}
		return p
	}
	r.buf = strconv.AppendInt(append(r.buf, `{"line":`...), int64(l.number), 10)
	if l.made {
		r.buf = append(l.id.AppendText(append(r.buf, `,"id":"`...)), '"')
	}
	r.buf = append(append(append(r.buf, `,"status":"error","error":`...), r.lastText...), "}\n"...)
	r.spill()
	return p
}

// progress says how far lines are decided, if that is due.
func (r *report) progress(now time.Time) {
	cfg := &r.g.cfg
	if r.form != Errors || r.said == r.through ||
		r.through-r.said < cfg.ReportLines && now.Sub(r.saidAt) < reportPeriod {
		return
	}
	r.sayThrough(now)
}

func (r *report) sayThrough(now time.Time) {
	r.buf = strconv.AppendInt(append(r.buf, `{"through":`...), int64(r.through), 10)
	if n := r.summary.MayDouble; n > 0 {
		r.buf = strconv.AppendInt(append(r.buf, `,"may_double":`...), int64(n), 10)
	}
	r.saySuperseded(r.superseded)
	if time.Duration(r.paced.Load()) >= noticeableWait {
		r.paced.Store(0)
		r.buf = append(r.buf, `,"rate_limited":true`...)
	}
	r.endLine()
	r.said, r.saidAt = r.through, now
}

// dropPartialLine removes the line that a panic has cut short.
func (r *report) dropPartialLine() {
	r.buf = r.buf[:bytes.LastIndexByte(r.buf, '\n')+1]
}

// spill writes what has gathered when it is much.
func (r *report) spill() {
	if len(r.buf) >= r.g.cfg.ChunkBytes/2 {
		r.write()
	}
}

// write sends what has gathered.
func (r *report) write() {
	if len(r.buf) > 0 && !r.broken {
		start := time.Now()
		r.rc.SetWriteDeadline(start.Add(answerTimeout))
		r.writing.Store(true)
		_, err := r.w.Write(r.buf)
		r.writing.Store(false)
		r.check(start, err)
	}
	r.buf = r.buf[:0]
}

// flush writes what has gathered, and sees that it leaves.
func (r *report) flush() {
	r.write()
	if !r.broken {
		r.leave()
	}
}

// leave sends what the connection has gathered.
func (r *report) leave() {
	start := time.Now()
	r.rc.SetWriteDeadline(start.Add(answerTimeout))
	r.writing.Store(true)
	err := r.rc.Flush()
	r.writing.Store(false)
	r.check(start, err)
	r.rc.SetWriteDeadline(time.Time{})
}

// check notes that the client cannot be answered any more.
func (r *report) check(start time.Time, err error) {
	if err == nil || r.broken || errors.Is(err, http.ErrNotSupported) {
		return
	}
	r.broken = true
	r.cutOff = time.Since(start) >= answerTimeout
}

// finish ends the answer. err is why the body was not read on after so many
// lines, all of which are decided.
func (r *report) finish(lines int, err error) error {
	if r.form == Summary {
		return r.finishSummary(err)
	}
	if !r.begun {
		r.begin(true)
	}
	if r.form == Errors {
		r.through = max(r.through, lines)
		if r.said != r.through || lines == 0 {
			r.sayThrough(time.Now())
		}
	}
	if err != nil { // of no line: of the request
		text, _ := json.Marshal(problem.OfWrite(err)) // no field of it can fail
		r.buf = append(append(append(r.buf, `{"status":"error","error":`...), event.EscapeSeparators(text, 0)...), "}\n"...)
	}
	r.flush()
	return nil
}

// finishSummary writes the summary. Its status is what most clients look at, and
// nothing else: 200 only if all lines are stored, or decided where Request.Refuse asks for that.
func (r *report) finishSummary(err error) error {
	if len(r.summary.SupersededLines) > supersededLinesMax {
		r.summary.SupersededLines = nil // a part would pass for all
	}
	status := http.StatusOK
	if r.summary.Failed > 0 {
		status = http.StatusUnprocessableEntity
	}
	if err != nil {
		p := problem.OfWrite(err)
		r.summary.Error, status = &p, p.Status
		if r.request.Watch != nil {
			r.request.Watch.Failed(p.Detail)
		}
		if r.http1 {
			r.w.Header().Set("Connection", "close") // the rest of the body is in the way
		}
		if r.retry == nil && problem.Retriable(&p) {
			r.retry = &p
		}
	}
	if r.retry != nil {
		status = r.retry.Status
		if r.retry.RetryAfter > 0 {
			r.w.Header().Set("Retry-After", strconv.Itoa(r.retry.RetryAfter))
		}
	}
	if r.request.Refuse && status != http.StatusOK {
		status = problem.Again
		if r.retry == nil && r.summary.Failed == 0 {
			status = problem.ForShipper(err)
		}
		if p := r.summary.Error; p != nil {
			p.Status = status
		}
		if status == problem.Again { // nothing is set aside
			r.summary.Refused, r.summary.Cut = 0, 0
		}
	}
	if r.request.Refuse {
		r.summary.fitForShipper()
	}
	if status == http.StatusOK && r.request.Tell != nil {
		return r.answer(r.request.Tell(&r.summary))
	}
	if status != http.StatusOK && r.request.TellError != nil {
		p := *cmp.Or(r.summary.Error, r.retry, &r.lastProblem)
		p.Status = status
		media, body := r.request.TellError(p)
		return r.answer(status, media, body)
	}
	body, err := json.Marshal(&r.summary)
	if err != nil {
		return fmt.Errorf("ingest: encode the summary: %w", err)
	}
	return r.answer(status, "application/json", append(body, '\n'))
}

// answer writes the whole answer.
func (r *report) answer(status int, media string, body []byte) error {
	h := r.w.Header()
	if r.superseded > 0 {
		h.Set(HeaderSuperseded, strconv.FormatInt(int64(r.superseded), 10))
	}
	if status != http.StatusNoContent {
		h.Set("Content-Type", media)
		h.Set("Content-Length", strconv.Itoa(len(body)))
	}
	h.Set("Cache-Control", "no-store")
	r.w.WriteHeader(status)
	r.buf = body
	r.flush()
	return nil
}
