package plan

import (
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/shard"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// checkCounterWrite refuses what no statement on a table with counters can do.
func checkCounterWrite(verb Verb, using parse.Using) {
	switch {
	case verb == Insert:
		refuse("INSERT statements are not allowed on counter tables, use UPDATE instead")
	case using.Timestamp != nil:
		refuse("Cannot provide custom timestamp for counter updates")
	case using.TTL != nil:
		refuse("Cannot provide custom TTL for counter updates")
	}
}

// increment is an assignment to a counter. Its cell has the amount, which is no shard:
// only a replica can turn it into one.
func (a *analysis) increment(c *schema.Column, s parse.Assignment) operation {
	b, _ := s.Value.(*parse.Binary)
	if b == nil || !isColumn(b.Left) {
		a.amount(c, s.Value) // a value of the wrong type is refused as such
		refuse("Cannot set the value of counter column %s (counters can only be incremented/decremented, not set)", c.Name)
	}
	a.plan.Unrepeatable = true
	return with(a.amount(c, b.Right), func(e *edit, value []byte) {
		if len(value) == 0 {
			refuse("Invalid null value for counter increment")
		}
		amount := types.Int64(value)
		if b.Op == '-' {
			if amount == math.MinInt64 {
				refuse("The negation of %d overflows supported counter precision (signed 8 bytes integer)", amount)
			}
			amount = -amount
		}
		e.add(c, amount)
	})
}

func (a *analysis) amount(c *schema.Column, e parse.Expr) term {
	if _, null := e.(*parse.Null); null {
		refuse("Invalid null value for counter increment/decrement")
	}
	return a.term(e, into(c))
}

// add adds an amount to a counter's cell. A statement may name a counter twice, and a row has one cell for it.
func (e *edit) add(c *schema.Column, amount int64) {
	e.work(len(e.cells))
	for i := range e.cells {
		if cell := &e.cells[i]; cell.Column == c.ID {
			cell.Value = types.FromInt64(types.Counter, types.Int64(cell.Value)+amount)
			return
		}
	}
	e.put(c, nil, types.FromInt64(types.Counter, amount))
}

// lastIncrement is the writetime of a shard. Its cell's timestamp says when it began.
func lastIncrement(_ *Run, c *record.Cell) []byte {
	return types.FromInt64(types.Bigint, shard.Decode(c.Value).Updated)
}

// checkCounterBatch is CheckCounters for a batch that is one statement.
func checkCounterBatch(b *parse.Batch, writes []*Write) {
	kind := wire.BatchLogged
	switch {
	case b.Counter:
		kind = wire.BatchCounter
	case b.Unlogged:
		kind = wire.BatchUnlogged
	}
	switch {
	case b.Using.Timestamp == nil:
	case b.Counter:
		refuse("Cannot provide custom timestamp for counter BATCH")
	case slices.ContainsFunc(writes, ofCounters):
		refuse("Cannot provide custom timestamp for a BATCH containing counters")
	}
	check(CheckCounters(kind, writes))
}

// CheckCounters refuses a batch in which counters are, or are not, where they must be.
func CheckCounters(kind wire.BatchKind, writes []*Write) error {
	counters := slices.ContainsFunc(writes, ofCounters)
	others := slices.ContainsFunc(writes, func(w *Write) bool { return !w.Counters })
	switch {
	case kind == wire.BatchCounter && others:
		return wire.Invalidf("Cannot include non-counter statement in a counter batch")
	case counters && others:
		return wire.Invalidf("Counter and non-counter mutations cannot exist in the same batch")
	case counters && kind == wire.BatchLogged:
		return wire.Invalidf("Cannot include a counter statement in a logged batch")
	}
	return nil
}

func ofCounters(w *Write) bool { return w.Counters }
