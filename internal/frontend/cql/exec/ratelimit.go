package exec

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
)

// permitsToSuspend is nil if waiting would leave a write too little time. Its client would then get
// a timeout, which does not say that nothing was written.
func (s *Session) permitsToSuspend() usage.Permits {
	if time.Until(s.Deadline()) < usage.MaxWait*3/2 {
		return nil
	}
	return s.Permits
}

// admitWrite applies the user's write rate limit to a call, once.
func (c *call) admitWrite() error {
	if c.admitted {
		return nil
	}
	c.admitted = true
	c.usage = c.session.Caller.Usage().NewWrite()
	if c.session.admitted {
		return nil
	}
	permits := c.session.permitsToSuspend()
	if c.size > small { // the permit stands for parsed statements, which cannot be given back
		permits = nil
	}
	return c.usage.Admit(c.ctx, int64(c.input), permits)
}

// admitAll applies the limit to blind requests together. If it returns false, all have their answers.
func (e *Executor) admitAll(ctx context.Context, s *Session, used *usage.Write, requests []*wire.Request, answers []Answer) bool {
	estimate := 0
	for _, r := range requests {
		estimate += inputBytes(r)
	}
	err := used.Admit(ctx, int64(estimate), s.permitsToSuspend())
	if err == nil {
		return true
	}
	for i, r := range requests {
		refused := call{Executor: e, ctx: ctx, session: s, request: r}
		if prepared := e.prepared.get(r.ID); prepared != nil {
			refused.kind = prepared.kind
		}
		answers[i] = refused.answer(nil, err, s.Arrived, time.Since(s.Arrived))
	}
	return false
}
