package exec

import (
	"errors"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// firstWrite is nil for an empty batch.
func firstWrite(all []bound) *plan.Write {
	if len(all) == 0 || len(all[0].Writes) == 0 {
		return nil
	}
	return all[0].Writes[0]
}

// checkCounterBatch is plan.CheckCounters for the statements of a BATCH request.
func checkCounterBatch(kind wire.BatchKind, all []bound) error {
	writes := make([]*plan.Write, len(all))
	for i := range all {
		writes[i] = all[i].Writes[0]
	}
	return plan.CheckCounters(kind, writes)
}

// writeCounters runs statements on tables with counters. first is the first of them.
//
// Running them again would count twice. So once anything may be applied, the error is a write
// timeout of the type COUNTER, which neither Do nor a driver repeats.
func (c *call) writeCounters(all []bound, first *plan.Write) error {
	switch c.request.Consistency {
	case wire.Any:
		return wire.Invalidf("Consistency level ANY is not yet supported for counter table %s", first.Table.Name)
	case wire.Serial, wire.LocalSerial:
		return wire.Invalidf("Counter operations are inherently non-serializable")
	}
	w, err := c.newWriter(c.ctx, c.request.Consistency, c.timeout())
	if err != nil {
		return err
	}
	defer w.release()
	if err := w.add(c, all); err != nil {
		return err
	}
	c.usage.Charge(w.write.Rows(), w.write.Bytes())
	c.writing = wire.WriteCounter
	err = c.env.Coordinator.CommitCounters(c.ctx, w.write)
	if large, ok := errors.AsType[*coordinator.TooLargeError](err); ok {
		return wire.Invalidf("Batch too large: the increments of one partition take more than %d KiB; split it", large.Max>>10)
	}
	return err
}
