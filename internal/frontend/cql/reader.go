package cql

import (
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// reader is what belongs to the goroutine that reads a connection.
type reader struct {
	*conn
	in        *wire.Reader
	impatient bool      // the client wants to be refused rather than to wait for memory
	arrived   time.Time // of the last bytes
	gathered  []*call   // writes that will run together
	segment   int64     // held of Server.segments
	inBody    bool      // memory is held for a frame that has not come whole
	owed      int       // bytes, until the client counts as silent no more; 0: it does not
}

// call is a request from its header to its answer.
type call struct {
	header         wire.Header
	body, expanded []byte
	request        wire.Request
	held           int64 // of Server.requests
	bulk           int64 // of Server.bulkRequests
	shared         bool  // a stuck read still refers to its body, so it is not used again
}

const (
	callBytes    = 1 << 10 // about what a call takes beside its bodies and values
	callBytesMax = 4 << 10 // larger calls are not used again
	gatheredMax  = 256
	// pieceBytes is what a client has to send, or to read, within bounds.Silence to keep memory that others wait for.
	pieceBytes = 64 << 10
)

func (k *call) footprint() int { return cap(k.body) + cap(k.expanded) + k.request.Footprint() }

var (
	errNoMemory = wire.Errorf(wire.CodeOverloaded, "Server is in overloaded state. Cannot accept more requests at this point: the memory for requests is full")
	errNoPlace  = wire.Errorf(wire.CodeOverloaded, "Server is in overloaded state. Cannot accept more requests at this point: too many statements are running")
)

func newReader(c *conn) *reader {
	r := &reader{conn: c}
	r.in = wire.NewReader(r)
	r.in.Hold = r.holdSegment
	return r
}

// Read reads the socket for r.in, which has used all that the last read brought.
func (r *reader) Read(p []byte) (int, error) {
	r.startGathered()
	if r.owed == 0 && (r.inBody || r.segment > 0) {
		r.owed = pieceBytes
		r.traffic.Wait()
	}
	n, err := r.socket.Read(p)
	if n < r.owed {
		r.owed -= n
	} else {
		r.heard()
	}
	r.arrived = time.Now()
	r.server.metrics.received.Add(float64(n))
	return n, err
}

// heard ends a wait for the client.
func (r *reader) heard() {
	if r.owed > 0 {
		r.owed = 0
		_ = r.traffic.Work() // if it was ended the socket is closed
	}
}

func (r *reader) holdSegment(bytes int) error {
	if r.traffic == nil {
		return errEarlyBulk
	}
	r.heard()
	r.server.segments.Give(r.traffic, r.segment)
	if r.segment = r.server.segments.cost(bytes); r.segment == 0 {
		return nil
	}
	r.startGathered()
	// There is no refusal: it is not known yet which requests are in it.
	return r.server.segments.Take(r.ctx, r.traffic, r.segment)
}

// next reads the header of a request.
func (r *reader) next() (wire.Header, error) {
	h, err := r.in.Next()
	r.heard()
	switch {
	case err != nil:
	case h.Response || h.Stream < 0:
		h.Stream, err = 0, wire.Protocolf("Wrong protocol direction: a client must send requests, with non-negative stream ids")
	case r.version != 0 && h.Version != r.version:
		err = wire.Protocolf("Invalid message version. Got %d/v%[1]d but previous messages on this connection had version %d/v%[2]d", h.Version, r.version)
	}
	return h, err
}

// read serves frames until it is not known where the next one begins.
func (r *reader) read() error {
	for {
		h, err := r.next()
		if err == nil {
			err = r.receive(h)
		}
		if err != nil {
			r.startGathered()
			if refusal, ok := errors.AsType[*wire.Error](err); ok {
				r.refuse(refusal, &call{header: h})
			}
			return err
		}
	}
}

// receive reads a body, and sees to its answer.
func (r *reader) receive(h wire.Header) error {
	k := r.server.calls.Get().(*call)
	k.header = h
	k.body = k.body[:0]
	if refusal := r.grow(k, &k.body, h.Length); refusal != nil {
		return r.skip(k, refusal)
	}
	r.inBody = true
	err := r.in.Body(k.body)
	r.inBody = false
	if r.heard(); err != nil {
		r.release(k)
		return err
	}
	err = r.dispatch(k)
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		r.refuse(refusal, k)
		return nil
	}
	return err
}

// skipFirstMax is the longest body that is skipped before its refusal is sent. A longer one is
// more likely a wrong length, whose bytes will never come.
const skipFirstMax = 256 << 20

// skip refuses a call whose body has not been read. Python's driver fails the requests that follow
// a response which comes while it is still writing a bulk body.
func (r *reader) skip(k *call, refusal *wire.Error) error {
	length := k.header.Length
	if length > bulk.Threshold && length <= skipFirstMax {
		defer r.refuse(refusal, k)
	} else {
		r.refuse(refusal, k)
	}
	defer r.heard()
	return r.in.Skip(length)
}

// grow gives a body of a call a length, if the bounds allow it.
func (r *reader) grow(k *call, body *[]byte, n int) *wire.Error {
	most := r.server.cfg.FrameBytes
	if body == &k.body && r.in.Compressed(k.header) {
		most += most / 128 // compression makes random bytes a little longer
	}
	if n > most {
		return tooBig(n, most)
	}
	var held bool
	if n > bulk.Threshold {
		held = r.holdBulk(k, n)
	} else {
		held = r.hold(k, k.smallBytes()+max(n-cap(*body), 0))
	}
	if !held {
		return errNoMemory
	}
	if n > cap(*body) {
		*body = make([]byte, n)
	}
	*body = (*body)[:n]
	return nil
}

// hold raises what a call holds to so many bytes. While it waits nothing is read, which slows the client.
func (r *reader) hold(k *call, bytes int) bool {
	requests := r.server.requests
	more := requests.cost(callBytes+bytes) - k.held
	if more <= 0 {
		return true
	}
	if !requests.Try(r.traffic, more) {
		r.startGathered() // they may have what this one waits for
		deadline := r.arrived
		if !r.impatient {
			deadline = deadline.Add(bounds.Patience)
		}
		if !r.take(requests.Bound, more, deadline) {
			return false
		}
	}
	k.held += more
	return true
}

// plain returns the body of a call, not compressed.
func (r *reader) plain(k *call) ([]byte, error) {
	if !r.in.Compressed(k.header) {
		return k.body, nil
	}
	n, err := r.in.Compression.ExpandedLen(k.body)
	if err != nil {
		return nil, err
	}
	if refusal := r.grow(k, &k.expanded, n); refusal != nil {
		return nil, refusal
	}
	defer r.shrinkBulk(k)
	return k.expanded, r.in.Compression.Expand(k.expanded, k.body)
}

// dispatch answers a call or has it run, unless it returns a refusal.
func (r *reader) dispatch(k *call) error {
	body, err := r.plain(k)
	if err != nil {
		return err
	}
	var frame []byte
	switch h, reply := k.header, r.reply(k); {
	case h.Op == wire.OpOptions:
		frame = reply.AppendSupported(nil, supported(r.version))
	case h.Op == wire.OpRegister:
		if err := r.register(h, body); err != nil {
			return err
		}
		frame = reply.AppendReady(nil)
	case h.Op == wire.OpAuthResponse && !r.server.env.Logins.Protected():
		frame = reply.AppendAuthSuccess(nil)
	case h.Op == wire.OpStartup || h.Op == wire.OpAuthResponse:
		return wire.Protocolf("Unexpected message with opcode %d, the connection is already initialized", h.Op)
	default:
		return r.statement(k, body)
	}
	r.send(&buffer{bytes: frame}, time.Time{})
	r.release(k)
	return nil
}

func (r *reader) statement(k *call, body []byte) error {
	// No job has the call yet, so a panic can be answered like a refusal, and the connection goes on.
	if err := r.guard(func() error { return k.request.Decode(k.header, body) }); err != nil {
		return err
	}
	if !r.hold(k, k.smallBytes()) {
		return errNoMemory
	}
	alone := false
	err := r.guard(func() error {
		if clock := r.server.env.Clock; clock != nil {
			exec.ClampTimestamp(clock, &k.request)
		}
		// Writes that run together are answered together, so a bulk one runs alone.
		alone = k.bulk > 0 || !r.server.env.Executor.Blind(&k.request)
		return nil
	})
	if err != nil {
		return err
	}
	if alone {
		r.start(&job{calls: []*call{k}})
	} else if r.gathered = append(r.gathered, k); len(r.gathered) == gatheredMax {
		r.startGathered()
	}
	return nil
}

func (r *reader) startGathered() {
	if len(r.gathered) == 0 {
		return
	}
	r.server.metrics.together.Observe(float64(len(r.gathered)))
	r.start(&job{calls: slices.Clone(r.gathered), blind: true})
	clear(r.gathered)
	r.gathered = r.gathered[:0]
}

// start has a job run as soon as it has its places.
func (r *reader) start(j *job) {
	places := r.places(j)
	if !r.take(r.server.statements, places, r.arrived.Add(bounds.Patience)) {
		r.refuse(errNoPlace, j.calls...)
		return
	}
	if refusal := r.begin(j); refusal != nil {
		r.server.statements.Give(r.traffic, places)
		r.refuse(refusal, j.calls...)
		return
	}
	j.conn = r.conn
	j.permits = places
	j.session.Permits = j
	j.session.Arrived = r.arrived
	j.session.Releases = true
	j.session.Standby = j
	r.jobs.Add(1)
	r.server.workers.Go(j.serve)
}
