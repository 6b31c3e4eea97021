package ingest

import (
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/slabs"
)

// MediaType is that of bodies, and of answers with lines.
const MediaType = "application/x-ndjson"

// Env is what ingest uses of the node around it. Every field but Space and Panics is needed.
type Env struct {
	Coordinator rows.Coordinator
	Physical    func() time.Time // the wall clock, for events that name no time
	IDs         *event.IDs
	Memory      *bounds.Bound // bytes, for lines that are longer than a chunk
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
	// Space has the temporary files of shippers' invalid records. Nil: the system's directory has them.
	Space *extsort.Space
	// Panics recovers the panics of requests. Nil: they are not recovered.
	Panics *panics.Guard
}

// Ingester serves bulk requests.
type Ingester struct {
	cfg     Config
	limits  rows.Limits
	env     Env
	metrics *metrics

	requests, slots *bounds.Bound   // slots: one for each batch of any request
	growing         *bounds.Bound   // Config.GrowthBytes
	stopping        context.Context // until Stop
	stop            context.CancelFunc

	rooms rooms

	chunks  sync.Pool // of *[]byte of Config.ChunkBytes
	batches sync.Pool // of *batch
	lines   slabs.Pool[line]
}

// New checks the configuration and registers metrics.
func New(cfg Config, limits rows.Limits, env Env) (*Ingester, error) {
	if env.Space == nil {
		env.Space = extsort.TempSpace()
	}
	g := &Ingester{
		cfg: cfg, limits: limits, env: env,
		requests: bounds.NewPlaces("bulk requests", int64(cfg.Requests), bounds.Patience),
		slots:    bounds.New("batches", int64(cfg.Batches), 0),
		growing:  bounds.NewStrict("bytes of large batches", max(int64(cfg.GrowthBytes), cfg.reservationBytes())),
	}
	g.stopping, g.stop = context.WithCancel(context.Background())
	var err error
	if g.metrics, err = newMetrics(env.Registerer, g); err != nil {
		return nil, err
	}
	return g, nil
}

// Stop lets all requests end with the lines that they have read.
func (g *Ingester) Stop() { g.stop() }

// Form is how a request is answered.
type Form int

// The forms.
const (
	Summary Form = iota // one summary at the end: what plain HTTP clients can take
	Lines               // a line for each line
	Errors              // a line for each error, and how far everything is decided
)

// Request is one bulk request.
type Request struct {
	Options coordinator.WriteOptions // Timeout must be set; it is for each batch
	Stream  []byte                   // of all lines; nil: each names its own
	Lines   *rows.Lines              // makes the ids of events that bring none; nil: each is new
	Form    Form
	Stamped func(hlc.Timestamp) // hears the timestamp of each batch before its lines are answered
	Holder  *bounds.Holder
	Usage   *usage.Write // counts and paces the rows; nil: neither
	// LikelyBytes is about how large the body is after decompression.
	LikelyBytes int
	// Allowed is asked before each line is written, with its stream; with nil if none is known. An
	// error ends the request.
	Allowed func(stream []byte) error
	// Restricted reports whether a line of a stream must not replace a stored event.
	Restricted func(stream []byte) bool

	// Mapping reads any JSON as events; nil: each line is one in Dunlin's own form.
	Mapping *rows.Mapping
	// TimeField is the field that the sender has named for the time; empty: a record need not have a time.
	TimeField string
	// Transcoded, which may be nil, reports whether the body has been converted to UTF-8. Bytes that are
	// still invalid then count as U+FFFD in every id. It needs Mapping.
	Transcoded func() bool
	// Array is the path of the array that has the records, in each object of the body; empty: the
	// objects are the records. With SuggestArray, the summary names an array that seems to be meant.
	// Both need Mapping.
	Array        string
	SuggestArray bool
	// Warnings go into the summary, or else into the first line of the response that is no error.
	Warnings []string
	// ClosingWarnings, which may be nil, returns more warnings for the summary, once the body has been read.
	ClosingWarnings func() []string
	// Unrepeatable, if set, is the error for an event that a retry would store again. It fails the line,
	// or the whole request of a shipper.
	Unrepeatable error
	// Times reads the times of events in Dunlin's own form.
	Times timeparse.Parser
	// Records takes the place of the body's lines, for a handler that has decoded the body itself.
	Records iter.Seq[Record]
	// Refuse keeps what is no event in the stream RefusedStream, for clients that drop what
	// is refused. They get 200, or the status that problem.ForShipper gives.
	Refuse       bool
	Sender, User string // for what is refused
	// Watch, if set, hears what is refused.
	Watch watcher
	// Tell makes the answer when all is decided; nil: the summary.
	Tell func(*Result) (status int, media string, body []byte)
	// TellError makes the response when not all is decided; nil: the summary.
	TellError func(client.Problem) (media string, body []byte)
}

// watcher hears what a request with Refuse has lost.
type watcher interface {
	// Refused is called for each batch with invalid records, with the reason of the last one.
	Refused(records int, reason string)
	// Failed is called before a summary that has an error of the whole request.
	Failed(reason string)
}

// Record is what should become one event.
type Record struct {
	Text     []byte
	Size     int   // bytes that were sent, if Text is only their beginning; else 0
	Repaired bool  // a value had to be changed to make Text, or a string in Text has bytes that are not UTF-8
	Err      error // why it is no event, if that is known
	// InRepeatedHour is as in event.Event, for a time that the handler has read.
	InRepeatedHour bool
	// Event is the event, if the handler has made it already. Text is then its data. The handler
	// must give different events of a request different ids. With Err, it is what the refusal shows.
	Event *event.Event
}

// ErrUnread means that all was answered, but that the body was not read to its end. What
// comes next on a connection of HTTP/1 is then no request, and net/http would take it for
// one: a handler that answers while it reads has to end the connection itself.
var ErrUnread = errors.New("ingest: the body was not read to its end")

// Serve stores the lines of a body, which it closes, and answers. Errors of body are why it could
// not be read on, as the client should be told. An error of Serve other than
// ErrUnread means that nothing was answered. A client that is gone, or was cut off, makes Serve panic with
// http.ErrAbortHandler, so that it cannot take what it has for the whole answer.
func (g *Ingester) Serve(w http.ResponseWriter, r *http.Request, body io.ReadCloser, request Request) error {
	defer body.Close()
	if err := g.requests.Take(r.Context(), request.Holder, 1); err != nil {
		return err
	}
	b := &bulk{
		g: g, request: request, raw: r.Body, rc: http.NewResponseController(w), report: newReport(&request, w, r, g),
		split:    loosejson.Lines(g.limits.LineBytes()),
		queue:    make(chan *batch, pipelineDepth),
		pipeline: make(chan struct{}, pipelineDepth),
		trouble:  trouble{giveUp: make(chan error, 1)},

		contentLength: r.ContentLength,
		receiver:      receiver{lent: make(chan struct{}, 1)},
		growth:        growth{expected: request.LikelyBytes > g.cfg.BatchBytes},
		shipment:      shipment{claim: claim{user: request.User}, doubtsTimes: request.Refuse},

		pacing:     pacingOf(&request, r.ContentLength),
		pacedBytes: math.MaxInt64,
	}
	defer b.shipment.close()
	if request.Mapping != nil {
		b.split = loosejson.Values(g.limits.EventBytes)
	}
	if request.Records != nil {
		b.raw = http.NoBody // the handler has read it to its end
	}
	// A client that is gone shows in the body. Lines that came whole are stored even
	// then, so only answers that cannot be written cancel.
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(r.Context()))
	defer b.cancel()
	b.request.Options.CallerGone = r.Context().Done()
	b.reading, b.stopReading = context.WithCancelCause(b.ctx)
	defer b.stopReading(nil)
	defer context.AfterFunc(g.stopping, func() { b.stopReading(coordinator.ErrStopping) })()
	request.Holder.OnEnd(b.interrupt)
	b.rc.SetReadDeadline(time.Time{})  // the body may come for days
	b.rc.SetWriteDeadline(time.Time{}) // each piece of the answer has its own
	b.rc.EnableFullDuplex()            // of HTTP/1.1; an error says that it always is
	if request.Array != "" {
		b.envelopes = loosejson.Unwrap(body, request.Array)
		return b.run(b.envelopes)
	}
	return b.run(body)
}

// takeChunk and putChunk lend the buffers that bodies are read into.
func (g *Ingester) takeChunk() *[]byte {
	if buf, ok := g.chunks.Get().(*[]byte); ok {
		return buf
	}
	buf := make([]byte, g.cfg.ChunkBytes)
	return &buf
}

func (g *Ingester) putChunk(buf *[]byte) { g.chunks.Put(buf) }
