package login

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// Audit writes the line of a change that the caller has made, or has tried to.
func (c *Caller) Audit(did, on string, err error) { c.audit(did, on, err) }

// AuditDetail is Audit with what exactly has changed, such as old and new values. detail may be empty.
func (c *Caller) AuditDetail(did, on, detail string, err error) {
	if detail == "" {
		c.audit(did, on, err)
		return
	}
	c.audit(did, on, err, "detail", detail)
}

// AuditStreamDelete writes the line of a delete of some times of a stream, or with "" of all of it.
func (c *Caller) AuditStreamDelete(stream, times string, err error) {
	did := "delete stream"
	if times != "" {
		did = "delete range"
	}
	c.AuditDetail(did, stream, times, err)
}

func (c *Caller) audit(did, on string, err error, more ...any) {
	line := []any{"who", c.Name, "from", c.From, "did", did, "on", on, "ok", err == nil}
	if err != nil {
		line = append(line, "error", cut(err.Error()))
	}
	c.logins.env.Audit.Info("audit", append(line, more...)...)
}

// cut bounds what a client can put into a line.
func cut(text string) string { return fmt.Sprintf("%.200s", text) }

// Refuse counts and audits that the caller was refused, and returns why.
func (c *Caller) Refuse(did, on string, why error) error {
	c.logins.refusals.WithLabelValues(reason(why)).Inc()
	c.AuditFailure(did, on, why)
	return why
}

// AuditFailure writes the line of something that certainly was not done. Clients can repeat that
// without end, so in a flood it may be left out.
func (c *Caller) AuditFailure(did, on string, why error) {
	switch leftOut, passes := c.logins.flood.pass(time.Now()); {
	case leftOut > 0:
		c.audit(did, cut(on), why, "left_out", leftOut)
	case passes:
		c.audit(did, cut(on), why)
	}
}

func reason(why error) string {
	switch {
	case errors.Is(why, ErrMissing):
		return "missing"
	case errors.Is(why, ErrWrong):
		return "wrong"
	case errors.Is(why, ErrPlain):
		return "plain"
	case errors.As(why, new(*bounds.FullError)), errors.Is(why, context.Canceled):
		return "busy"
	}
	return "denied"
}

// flood bounds the lines of refusals: else anybody could fill the disk.
type flood struct {
	mu      sync.Mutex // guards the fields below
	paid    time.Time  // when the lines so far will be paid for
	leftOut int
}

// So many lines pass at once, and then one in a while.
const (
	floodLines = 1000
	floodEach  = 200 * time.Millisecond
)

// pass decides on a line. One that passes says how many were left out before it.
func (f *flood) pass(now time.Time) (leftOut int, passes bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	owed := max(0, f.paid.Sub(now))
	if owed >= floodLines*floodEach {
		f.leftOut++
		return 0, false
	}
	leftOut, f.leftOut, f.paid = f.leftOut, 0, now.Add(owed+floodEach)
	return leftOut, true
}
