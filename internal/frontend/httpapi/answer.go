package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
)

// answer is a ResponseWriter that stamps every answer with the clock, remembers
// its status, and gives up on clients that do not read.
type answer struct {
	http.ResponseWriter
	api    *API
	rc     *http.ResponseController
	status int
	clock  hlc.Timestamp // at least this is what Dunlin-Clock must show
	behind int64         // milliseconds that the client's timestamp lies far behind; 0: it does not
	unread time.Duration // how long the client may leave a piece unread
	level  string        // of a path that begins with /r/LEVEL

	warnings []string // of a write

	pattern string // of the route that has taken the request; empty: none has
	failure string // why the whole request has failed

	trace        requestlog.Trace
	traced       http.Request // the request, with trace as its context
	hasItems     bool         // which fail by themselves
	ownShortfall error        // of replicas, if that has failed the whole request

	caller login.Caller
	grant  access.Grant // that the request needs
	tenant tenancy.Scope
	usage  usage.Write

	refused map[access.Grant]error // for the items of its body

	holder  *bounds.Holder // the request
	asked   bool           // for its place
	noPlace error          // why it has none
	held    int            // bytes of memory, beside the free ones
	large   int            // of them, bytes of a large page
	writing atomic.Bool    // since the first Write
	gone    bool           // the client: a Write failed
}

func (a *API) newAnswer(w http.ResponseWriter, r *http.Request) *answer {
	out := &answer{ResponseWriter: w, api: a, rc: http.NewResponseController(w), unread: answerTimeout}
	out.holder = bounds.NewHolder(r, out.interrupt)
	return out
}

// place takes the request's place among all. It asks once.
func (w *answer) place(r *http.Request) error {
	if !w.asked {
		w.asked, w.noPlace = true, w.api.requests.Take(r.Context(), w.holder, 1)
	}
	return w.noPlace
}

// interrupt ends waits for a client whose place others need.
func (w *answer) interrupt() {
	past := time.Unix(1, 0)
	w.rc.SetReadDeadline(past)
	if w.writing.Load() {
		w.rc.SetWriteDeadline(past) // it would reset a stream of HTTP/2
	}
}

// freeBytes is what a request may hold uncounted: its place stands for it.
const freeBytes = 4 << 10

// hold takes memory, or gives it back, so that the request has so many bytes of it.
func (w *answer) hold(ctx context.Context, bytes int) error {
	bytes = max(0, bytes-freeBytes)
	if bytes < w.held {
		w.api.memory.Give(w.holder, int64(w.held-bytes))
	} else if bytes > w.held {
		if err := w.api.memory.Take(ctx, w.holder, int64(bytes-w.held)); err != nil {
			return err
		}
	}
	w.held = bytes
	return nil
}

// rowSize is what a row of a page is taken to have before it is read: about what rows had
// lately. It follows larger ones at once.
type rowSize struct{ bytes atomic.Int64 }

// readBytes is the least that a read takes: how large a row is shows only when it is there,
// and thousands of reads may begin at once.
const readBytes = 128 << 10

// largeBytes is what makes a page large: these wait for one another, and leave memory for
// all others.
const largeBytes = 512 << 10

// holdPage takes memory for a page that is about to be read.
func (w *answer) holdPage(ctx context.Context, rows int, each *rowSize) error {
	bytes := min(max(rows*int(each.bytes.Load()), readBytes), pageBytes)
	if rows > 1 && bytes > largeBytes {
		if err := w.api.pages.Take(ctx, w.holder, int64(bytes)); err != nil {
			return err
		}
		w.large = bytes
	}
	return w.hold(ctx, bytes)
}

// havePage keeps the memory that a page turned out to need until the client has read it.
func (w *answer) havePage(ctx context.Context, rows, bytes int, each *rowSize) error {
	each.note(rows, bytes)
	if bytes < w.large {
		w.api.pages.Give(w.holder, int64(w.large-bytes))
		w.large = bytes
	}
	return w.hold(ctx, bytes)
}

// note hears what was read. Of two at once it may forget one.
func (s *rowSize) note(rows, bytes int) {
	size, was := int64(bytes/max(rows, 1))+1, s.bytes.Load()
	if size < was {
		size = was - (was-size+63)/64
	}
	s.bytes.Store(size)
}

// Unwrap lets http.ResponseController reach the connection.
func (w *answer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader begins the answer.
func (w *answer) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		if clock := w.session(); clock > 0 {
			w.Header().Set(headerClock, clockText(clock))
		}
		if w.api.draining.Load() || w.lacksQuorum(status) {
			w.Header().Set("Connection", "close") // HTTP/2 sends GOAWAY for it
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// session is the clock value for the client's next request; 0 if this node's clock
// is not to be relied on.
func (w *answer) session() hlc.Timestamp {
	return w.api.env.Coordinator.SessionAfter(w.clock)
}

// seen notes a timestamp that the client's next write must be above.
func (w *answer) seen(t hlc.Timestamp) { w.clock = max(w.clock, t) }

func clockText(t hlc.Timestamp) string { return strconv.FormatInt(int64(t), 10) }

// pieceBytes is what a client must read within answerTimeout.
const pieceBytes = 64 << 10

// Write writes a piece at a time, each of which has its own deadline. Writers
// that cannot have one (in tests) do without.
func (w *answer) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	w.writing.Store(true)
	written := 0
	for {
		piece := p[written:min(len(p), written+pieceBytes)]
		w.rc.SetWriteDeadline(time.Now().Add(w.unread))
		w.holder.Wait()
		n, err := w.ResponseWriter.Write(piece)
		if ended := w.holder.Work(); ended != nil {
			return written, ended
		}
		written += n
		w.gone = err != nil
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// Push sends on what was written. Until the next write there is no deadline.
func (w *answer) Push() error {
	defer w.rc.SetWriteDeadline(time.Time{})
	w.rc.SetWriteDeadline(time.Now().Add(w.unread))
	w.holder.Wait()
	err := w.rc.Flush()
	if ended := w.holder.Work(); ended != nil {
		return ended
	}
	w.gone = err != nil
	return err
}

// hangUp ends an answer, and its connection of HTTP/1, of whose request not all was read.
// lines: it has no Content-Length.
func (w *answer) hangUp(r *http.Request, lines bool) {
	conn, _, err := w.rc.Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer conn.Close()
	if !lines || !r.ProtoAtLeast(1, 1) {
		return
	}
	trailer := ""
	if clock := w.session(); clock > 0 {
		trailer = headerClock + ": " + clockText(clock) + "\r\n"
	}
	conn.SetWriteDeadline(time.Now().Add(answerTimeout))
	_, _ = io.WriteString(conn, "0\r\n"+trailer+"\r\n") // the last chunk; a client that is gone hears nothing
}

// json writes a small answer.
func (w *answer) json(status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.text(status, append(body, '\n'))
}

// Values of headers that most answers share, which spares each an allocation. Nothing changes them.
var (
	sameOrigin = []string{"same-origin"}
	jsonMedia  = []string{typeJSON}
	noStore    = []string{"no-store"}
)

// jsonHeader sets the headers of an answer in JSON.
func (w *answer) jsonHeader() {
	h := w.Header()
	h["Content-Type"] = jsonMedia
	h["Cache-Control"] = noStore
}

// text writes a small answer that is JSON already.
func (w *answer) text(status int, body []byte) error {
	w.jsonHeader()
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}

// written answers a write, as json would: most requests come here.
func (w *answer) written(status int, a *client.Appended) error {
	if a.Receipt != nil || w.warnings != nil {
		return w.json(status, struct {
			*client.Appended
			Warnings []string `json:"warnings,omitempty"`
		}{a, w.warnings})
	}
	b := append(make([]byte, 0, 256), '{')
	if a.ID != "" { // ids and times need no escapes
		b = append(append(append(b, `"id":"`...), a.ID...), `","time":"`...)
		b = append(append(b, a.Time...), `",`...)
	}
	b = strconv.AppendInt(append(b, `"timestamp":`...), a.Timestamp, 10)
	if a.Behind != 0 {
		b = strconv.AppendInt(append(b, `,"behind_ms":`...), a.Behind, 10)
	}
	if a.MayDouble {
		b = append(b, `,"may_double":true`...)
	}
	b = strconv.AppendInt(append(b, `,"acks":`...), int64(a.Acks), 10)
	b = strconv.AppendInt(append(b, `,"replicas":`...), int64(a.Replicas), 10)
	return w.text(status, append(b, "}\n"...))
}

// setReceipt adds a receipt to answers whose body has no place for one.
func setReceipt(h http.Header, r *coordinator.Receipt) error {
	if r == nil {
		return nil
	}
	text, err := problem.ReceiptJSON(r)
	if err == nil {
		h.Set(headerReceipt, string(text))
	}
	return err
}

// fail answers a request with a problem, unless its answer has begun.
func (a *API) fail(out *answer, r *http.Request, err error) {
	p := problem.Of(err)
	if (isLoki(r) && !isPush(r)) || out.pattern == scrapeRoute {
		p = lokiProblem(err)
	} else if r.Method != http.MethodGet && r.Method != http.MethodHead && out.pattern != readManyRoute {
		p = problem.OfWrite(err)
	}
	if p.Type == problem.TypePrefix+"internal" && !out.gone {
		a.env.Logger.Error("request failed", "route", r.Pattern, "error", err)
	}
	if out.trace.IsShortfall(err) {
		out.ownShortfall = err
	}
	if out.status != 0 {
		panic(http.ErrAbortHandler) // the client must not take what it has for the whole answer
	}
	if p.Status == http.StatusUnauthorized {
		login.Challenge(out.Header(), r)
	}
	p = forSender(r, p, err)
	out.failure = p.Detail
	// A client of HTTP/2 can leave hundreds of bodies unread on each connection, but no header.
	headerOnly := r.ProtoMajor == 2 && out.place(r) != nil
	asEvent := retriesAsEvent(r, p)
	switch {
	case asEvent && headerOnly:
		out.eventStreamHeader()
	case asEvent:
		out.problemEvent(r, p)
	case headerOnly:
		out.Header().Set("Retry-After", "1")
		out.WriteHeader(p.Status)
	default:
		out.problem(r, p)
	}
}

// problem writes a problem as the whole answer.
func (w *answer) problem(r *http.Request, p client.Problem) {
	h := w.Header()
	media, body := problemBody(r, p)
	h.Set("Content-Type", media)
	h.Set("Cache-Control", "no-store")
	if p.RetryAfter > 0 {
		h.Set("Retry-After", strconv.Itoa(p.RetryAfter))
	}
	w.WriteHeader(p.Status)
	w.Write(body)
}

// problemBody is a problem in the form that the request's protocol has for errors.
func problemBody(r *http.Request, p client.Problem) (media string, body []byte) {
	if isOTLP(r) && r.Method == http.MethodPost {
		return logsError(r, p)
	}
	if wantsPlainErrors(r) {
		return "text/plain; charset=utf-8", []byte(p.Detail + "\n")
	}
	body, _ = json.Marshal(p) // no field of a problem can fail
	return "application/problem+json", append(body, '\n')
}
