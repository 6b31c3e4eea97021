package exec

import (
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
)

// tracedCall is a call and its trace, in one allocation.
type tracedCall struct {
	call
	own requestlog.Trace
}

// logRequest writes the line of a statement that was slow, or has failed for lack of replicas. Its time
// counts from its arrival, as it does for its client.
func (c *call) logRequest(ended time.Time, err error) {
	if c.trace == nil || c.timeoutLogged {
		return
	}
	took := ended.Sub(c.session.Arrived)
	if !c.trace.IsShortfall(err) {
		err = nil
	}
	isLong := c.kind == kindDefinition || c.kind == kindRole // these wait for other nodes to agree
	if err == nil && (isLong || !c.trace.IsSlow(took)) {
		return
	}
	id := requestlog.ID(string(c.request.Traceparent), string(c.request.RequestID))
	c.trace.Write(requestlog.Request{Protocol: "cql", Operation: kindNames[c.kind], User: c.session.Caller.Name, ID: id}, took, err)
}
