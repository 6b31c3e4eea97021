package exec

import (
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// requestBytes limits the mutations of one request, unless Env.MutationBytes allows more.
const requestBytes = 8 << 20

const sizeAdvice = "The setting limits.cql_row_bytes limits rows, statements and batches"

// checkRequest refuses a request whose mutations have become too large.
func (w *writer) checkRequest() error {
	if limit := max(requestBytes, w.env.MutationBytes); w.bytes > limit {
		return wire.Invalidf("Batch too large: the request takes more than %d MiB; split it. %s", limit>>20, sizeAdvice)
	}
	return nil
}

// explainSize adds to a *coordinator.TooLargeError which setting is behind it. t is nil for a batch.
func (w *writer) explainSize(err error, t *schema.TableView) error {
	e, ok := errors.AsType[*coordinator.TooLargeError](err)
	if !ok {
		return err
	}
	advice := sizeAdvice
	if w.call.writing == wire.WriteCAS && e.Max < w.env.MutationBytes {
		advice = "A conditional write has a lower limit than a plain one: store large values first, and refer to them"
	}
	if t != nil && t.Keyspace == schema.BuiltinKeyspace && e.What == "row" {
		advice = fmt.Sprintf("Rows of %s are limited by limits.value_bytes and limits.event_bytes", t.FullName())
	}
	return wire.Invalidf("%v. %s", e, advice)
}

// timeout is how long the call waits for replicas each time. The session's deadline holds as well.
func (c *call) timeout() time.Duration {
	if c.bulk {
		return bulk.Timeouts * c.env.Timeout
	}
	return c.env.Timeout
}

// inputBytes is the size of a request's texts and values.
func inputBytes(r *wire.Request) int {
	bytes := statementBytes(&r.Statement)
	for i := range r.Batch {
		bytes += statementBytes(&r.Batch[i])
	}
	return bytes
}

func statementBytes(s *wire.Statement) int {
	bytes := len(s.Text)
	for _, v := range s.Values {
		bytes += len(v.Bytes)
	}
	return bytes
}
