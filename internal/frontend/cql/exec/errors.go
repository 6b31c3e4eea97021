package exec

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// ErrBug answers a request that has panicked.
var ErrBug = wire.Errorf(wire.CodeServer, "This request hit a bug in Dunlin. The node's log has the details: please report it")

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// tell maps every error to what the client is told. Drivers decide by the code, and by the numbers
// that go with it, whether they try again.
func (c *call) tell(err error) *wire.Error {
	if told, ok := errors.AsType[*wire.Error](err); ok {
		return told
	}
	if errors.Is(err, panics.ErrRecovered) {
		return ErrBug
	}
	told := &wire.Error{Message: quorum.Explain(err), Consistency: c.request.Consistency, WriteType: c.writing}
	if is[*coordinator.LogError](err) {
		told.WriteType = wire.WriteBatchLog
	}
	c.describeSerial(told, err)
	defer c.logTimeout(told, err)
	switch {
	case c.tellOfFullDisk(told, err):
	case c.tellOfReplicas(told, err):
	case c.sent: // whatever went wrong: only a timeout says that a write may be stored
		c.timedOut(told, 1, 0)
	case is[*quorum.OverloadedError](err), is[*bounds.FullError](err), is[*usage.LimitError](err):
		told.Code = wire.CodeOverloaded
	case is[*coordinator.SkewedError](err), errors.Is(err, coordinator.ErrNoCatalog), errors.Is(err, coordinator.ErrStopping),
		errors.Is(err, hlc.ErrCeiling), errors.Is(err, nospace.ErrNoSpace):
		told.Code = wire.CodeBootstrapping // drivers go to the next node, whatever the statement
	case is[*document.DatacenterError](err):
		told.Code = wire.CodeConfig
	case is[*quorum.LevelError](err), is[*coordinator.TooLargeError](err), is[*coordinator.RetiredError](err),
		is[*rows.TooLargeError](err), is[*event.FieldError](err), errors.Is(err, quorum.ErrRowTooLarge),
		is[*document.InvalidError](err), is[*document.ConflictError](err), errors.Is(err, ring.ErrChanging):
		told.Code = wire.CodeInvalid
	case gone(err), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		c.timedOut(told, 1, 0)
	default:
		c.env.Logger.Error("statement failed", "kind", kindNames[c.kind], "error", err)
		told.Code = wire.CodeServer
	}
	return told
}

// tellOfReplicas fills in an error if it is that too few nodes have answered.
func (c *call) tellOfReplicas(told *wire.Error, err error) bool {
	if e, ok := errors.AsType[*quorum.TimeoutError](err); ok {
		c.timedOut(told, e.Need, e.Got)
	} else if e, ok := errors.AsType[*quorum.UnavailableError](err); ok && c.sent {
		c.timedOut(told, e.Need, 0) // after Unavailable, drivers take it that nothing was written
	} else if ok {
		unavailable(told, e.Need, e.Alive)
	} else if e, ok := errors.AsType[*quorum.LevelError](err); ok && e.Need > 0 {
		unavailable(told, e.Need, e.Factor)
	} else if e, ok := errors.AsType[*document.NoMajorityError](err); ok {
		c.tellOfVoters(told, e)
	} else {
		return false
	}
	return true
}

// tellOfVoters leaves the cause to the log: it is about one call between nodes.
func (c *call) tellOfVoters(told *wire.Error, e *document.NoMajorityError) {
	c.env.Logger.Info("schema or role change did not reach a majority of voters", "kind", kindNames[c.kind], "error", e)
	told.Consistency = wire.Quorum
	if e.Offered || e.Alive >= e.Need {
		told.Message = "the nodes did not agree on the change in time; it may still be applied: check before you retry"
		c.timedOut(told, e.Need, min(e.Alive, e.Need-1))
		return
	}
	told.Message = fmt.Sprintf(`a schema or role change needs %d of the %d voting nodes, but %d responded in time: "dunlin status" shows whether any are down`, e.Need, e.Voters, e.Alive)
	unavailable(told, e.Need, e.Alive)
}

// unsure stands in for a refusal by a schema that may be old. It does not quote the refusal:
// applications act on its words. After Unavailable, drivers try another node.
func unsure(why error) error {
	return unconfirmed("the statement does not match this node's schema, and too few nodes responded to tell whether a newer schema exists", why)
}

// unconfirmed is the Unavailable of a statement for which the catalog could not be confirmed.
func unconfirmed(message string, why error) error {
	need, alive := 1, 0
	if e, ok := errors.AsType[*document.NoMajorityError](why); ok {
		need, alive = e.Need, min(e.Alive, e.Need-1)
	}
	told := &wire.Error{Consistency: wire.Quorum, Message: message + `: try again; "dunlin status" shows whether any are down`}
	unavailable(told, need, alive)
	return told
}

func unavailable(told *wire.Error, need, alive int) {
	told.Code, told.Required, told.Alive = wire.CodeUnavailable, need, alive
	told.Message = fmt.Sprintf("Cannot achieve consistency level %s (%s)", told.Consistency, told.Message)
}

func (c *call) timedOut(told *wire.Error, need, got int) {
	told.Code, told.Required, told.Received, told.DataPresent = wire.CodeReadTimeout, need, got, got > 0
	told.Message = fmt.Sprintf("Operation timed out - received only %d responses. (%s) To wait longer, raise the driver's timeout together with timeouts.cql_statement (%s for this client) or, for each replica response, timeouts.cql (%s)", got, told.Message, c.session.Timeout, c.env.Timeout)
	if c.writing != "" || c.kind == kindDefinition || c.kind == kindRole {
		told.Code, told.WriteType = wire.CodeWriteTimeout, cmp.Or(told.WriteType, wire.WriteSimple)
	}
}

// logTimeout logs the message of a timeout, since the Java and Node drivers put words of their own in
// its place. The request log has the timeouts of replicas.
func (c *call) logTimeout(told *wire.Error, err error) {
	isTimeout := told.Code == wire.CodeReadTimeout || told.Code == wire.CodeWriteTimeout
	if !isTimeout || quorum.ReceiptOf(err) != nil {
		return
	}
	c.timeoutLogged = true
	c.env.Logger.Warn("statement timed out", "kind", kindNames[c.kind], "from", c.session.Caller.From, "error", told.Message)
}
