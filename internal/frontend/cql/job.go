package cql

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// job is what one goroutine runs: a request, or several blind writes.
type job struct {
	calls   []*call
	blind   bool
	session exec.Session

	conn    *conn
	permits int64 // of Server.statements
	delayed int64 // of Server.delayed

	takenOver bool // by another goroutine, which has ended the job
}

// rowsPatience is how long rows wait for the memory of their answer. Meanwhile they keep a place
// of the statements, which slow readers must not have for long.
const rowsPatience = 5 * time.Second

var errUnread = wire.Errorf(wire.CodeOverloaded, "Server is in overloaded state. The memory for responses is full of responses that clients have not read yet")

const untraced = "Dunlin does not support tracing: this request ran without a trace"

// A page is made before its size is known. So a statement takes a place for each placeBytes
// that the answers of its connection had lately.
const (
	placeBytes     = 64 << 10
	firstPageBytes = 256 << 10
)

func (c *conn) places(j *job) int64 {
	if j.blind {
		return 1
	}
	return 1 + min(c.page.Load()/placeBytes, int64(c.server.cfg.Statements-1)/16)
}

// begin counts a job as running, and gives it the session as it is now.
func (c *conn) begin(j *job) (refusal *wire.Error) {
	c.checkLogin()
	c.mu.Lock()
	if refusal = c.retired; refusal == nil {
		j.session = c.session
		c.requests += int64(len(j.calls))
		c.running++
	}
	c.mu.Unlock()
	if refusal == nil {
		_ = c.place.Work() // if it was ended the socket is closed
	}
	return refusal
}

func (c *conn) end() {
	c.place.Wait()
	c.mu.Lock()
	c.running--
	c.mu.Unlock()
	c.endIfRetired()
}

// serve runs a job that has its permits, and ends it.
func (j *job) serve() {
	j.conn.run(j)
	if j.takenOver {
		return
	}
	j.releasePermits()
	j.conn.end()
	j.conn.jobs.Done()
}

// TakeOver implements watchdog.Standby. A copy of the job inherits the job's permits and its memory, so
// that the stuck goroutine delays neither other statements nor the end of the connection. The session
// has the statement's deadline already.
func (j *job) TakeOver(time.Time) {
	j.calls[0].shared = true
	heir := *j
	heir.session.Standby = nil
	heir.session.Permits = &heir
	j.takenOver = true
	heir.serve()
}

// run runs a job, and answers all its calls.
func (c *conn) run(j *job) {
	out := c.server.buffer()
	var deadline time.Time
	var release func()
	defer func() {
		if release != nil {
			release()
		}
	}()
	err := c.guard(func() error {
		answers := c.execute(j)
		if j.takenOver {
			return nil
		}
		for i, a := range answers {
			release = a.Release // only a job of one call has one
			switch result := a.Result.(type) {
			case wire.SetKeyspace:
				c.use(string(result))
			case *wire.Rows, *wire.Prepared: // nothing was changed, so the client may be told to ask again
				deadline = time.Now().Add(min(rowsPatience, time.Until(j.session.Deadline())))
			}
			if a.Err == exec.ErrBug {
				c.server.metrics.panics.Inc()
			}
			out.bytes = c.appendAnswer(out.bytes, j.calls[i], a)
			// Large pages that time out must not make room for more. Those with a permit of their own
			// do not count: statements that wait for that permit would take all places.
			if !j.blind && a.Err == nil && release == nil {
				c.page.Store(max(int64(len(out.bytes)), c.page.Load()/4*3))
			}
		}
		return nil
	})
	switch {
	case j.takenOver:
	case err != nil:
		c.refuse(exec.ErrBug, j.calls...)
	case !c.send(out, deadline) && c.ctx.Err() == nil:
		c.refuse(errUnread, j.calls...)
	default:
		c.release(j.calls...)
	}
}

func (c *conn) execute(j *job) []exec.Answer {
	answers := make([]exec.Answer, len(j.calls))
	if !j.blind {
		answers[0] = c.server.env.Executor.Do(c.ctx, &j.session, &j.calls[0].request)
		return answers
	}
	requests := make([]*wire.Request, len(j.calls))
	for i, k := range j.calls {
		requests[i] = &k.request
	}
	c.server.env.Executor.DoAll(c.ctx, &j.session, requests, answers)
	return answers
}

func (c *conn) use(keyspace string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session.Keyspace = keyspace
}

func (c *conn) reply(k *call) wire.Reply {
	return wire.Reply{Version: c.version, Stream: k.header.Stream}
}

func (c *conn) appendAnswer(b []byte, k *call, a exec.Answer) []byte {
	reply := c.reply(k)
	reply.Warnings = a.Warnings
	if k.header.Flags&wire.FlagTracing != 0 {
		reply.Warnings = append(slices.Clip(a.Warnings), untraced)
	}
	if a.Err != nil {
		return reply.AppendError(b, a.Err)
	}
	return reply.AppendResult(b, a.Result)
}

// refuse answers calls with an error, and releases them.
func (c *conn) refuse(why *wire.Error, calls ...*call) {
	c.server.metrics.refusals.WithLabelValues(why.Code.String()).Add(float64(len(calls)))
	out := c.server.buffer()
	for _, k := range calls {
		out.bytes = c.reply(k).AppendError(out.bytes, why)
	}
	c.release(calls...)
	c.send(out, time.Time{})
}

// release gives back the memory of calls, which must not be used any more.
func (c *conn) release(calls ...*call) {
	var held int64
	for _, k := range calls {
		held, k.held = held+k.held, 0
		if k.bulk > 0 {
			c.server.bulkRequests.Give(c.traffic, k.bulk)
			k.bulk = 0
		}
		if k.footprint() <= callBytesMax && !k.shared {
			c.server.calls.Put(k)
		}
	}
	c.server.requests.Give(c.traffic, held)
}
