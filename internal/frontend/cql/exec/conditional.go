package exec

import (
	"errors"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// conditionalRounds is how often a conditional write waits for replicas: prepare, accept, commit.
const conditionalRounds = 3

// conditionalWrite is a request with an IF clause on its way.
type conditionalWrite struct {
	*writer
	transaction plan.Transaction
	table       *schema.TableView
	rowBytes    int // of the largest row that was read
}

// writeIf runs the statements of a request, some of them conditional, as one update of a partition.
func (c *call) writeIf(all []bound) (wire.Result, error) {
	request, err := c.updateRequest()
	if err != nil {
		return nil, err
	}
	c.writing = wire.WriteCAS
	w := &conditionalWrite{writer: c.takeWriter(c.timeout()), table: firstWrite(all).Table}
	defer w.recycle()
	w.call = c
	if err := w.bind(all, &request.Read); err != nil {
		return nil, err
	}
	table := request.Read.Table
	c.routed(&all[0], c.env.Catalog.View(), table.ID, token.Of(request.Read.Partition))

	sizes := c.rowSizesOf(table)
	c.bulk = c.bulk || sizes.needs() > small
	result, err := w.execute(request, max(sizes.needs(), sizeOf(c.input)))
	sizes.note(w.rowBytes)
	if err != nil {
		return nil, err
	}
	// The columns depend on the outcome. So a prepared statement names none, and each result has
	// its own, without a new metadata id that a driver would keep.
	return result, nil
}

// verdict is the answer of one evaluation.
type verdict struct {
	applies       bool
	result        *wire.Rows
	needsFirstRow bool // to show the failure as Cassandra does
}

// execute returns the result for the client.
//
// The update does not read the partition's first live row, which may lie behind many dead ones. If a
// failure has to show that row, the conditions are checked again by an update that never writes. Should
// they hold by then, all begins anew: nothing was written so far.
func (w *conditionalWrite) execute(request *coordinator.UpdateRequest, permit size) (*wire.Rows, error) {
	request.Decide = w.decide
	for {
		v, err := w.update(request, permit)
		if err != nil || !v.needsFirstRow {
			return v.result, err
		}
		show := *request
		show.Read = coordinator.ReadRequest{Table: request.Read.Table, Partition: request.Read.Partition, MaxRows: 1}
		show.Decide = w.checkOnly
		if v, err = w.update(&show, permit); err != nil || !v.applies {
			return v.result, err
		}
	}
}

func (c *call) updateRequest() (*coordinator.UpdateRequest, error) {
	commit, serial := c.request.Consistency, c.request.Serial
	if !isSerial(serial) {
		return nil, wire.Invalidf("Invalid consistency for conditional update. Must be one of SERIAL or LOCAL_SERIAL")
	}
	if isSerial(commit) {
		return nil, wire.Invalidf(`%s is not supported as conditional update commit consistency. `+
			`Use ANY if you mean "make sure it is accepted but I don't care how many replicas commit it for non-SERIAL reads"`, commit)
	}
	level, err := levelOf(commit)
	options := coordinator.WriteOptions{Level: level, MaxBytes: c.env.MutationBytes}
	return &coordinator.UpdateRequest{Local: serial == wire.LocalSerial, Write: options}, err
}

func isSerial(c wire.Consistency) bool { return c == wire.Serial || c == wire.LocalSerial }

// bind evaluates keys and conditions, and checks permissions before anything is read: a failed
// condition shows rows, and even a verdict tells what they hold.
func (w *conditionalWrite) bind(all []bound, read *coordinator.ReadRequest) error {
	c := w.call
	w.transaction.Batch = c.kind == kindBatch
	w.run.InputBytes = c.input
	needs := access.Append
	for i := range all {
		w.run.Values = all[i].values
		w.run.InputBytes = max(w.run.InputBytes, all[i].textSize)
		for _, write := range all[i].Writes {
			if err := w.transaction.Bind(&w.run, write); err != nil {
				return err
			}
			if !isEvents(write.Table) || write.Verb != plan.Insert {
				needs = access.Write
			}
		}
	}
	w.transaction.Narrow(read)
	if err := c.may(needs, read.Table, read.Partition); err != nil {
		return err
	}
	return c.may(access.Read, read.Table, read.Partition)
}

// update takes a permit of the expected size, and runs the update.
//
// decide runs inside an attempt that other clients' statements share, so it must not wait for a
// larger permit. It fails instead, which writes nothing, and the update is repeated with that permit.
func (w *conditionalWrite) update(request *coordinator.UpdateRequest, permit size) (verdict, error) {
	c := w.call
	for {
		if err := c.grow(permit); err != nil {
			return verdict{}, err
		}
		request.Write.Timeout = conditionalRounds * c.timeout()
		c.noWait = true
		result, err := c.env.Coordinator.Update(c.ctx, request)
		c.noWait = false
		if err == nil {
			c.usage.Charge(result.Rows, result.Bytes)
			return result.Answer.(verdict), nil
		}
		needed, ok := errors.AsType[permitError](err)
		if !ok {
			return verdict{}, err
		}
		permit = size(needed)
	}
}

// decide is coordinator.UpdateRequest.Decide. Its answer is a verdict.
func (w *conditionalWrite) decide(current *coordinator.ReadResult, write *coordinator.Write) (any, error) {
	w.call.deletes = nil // of an earlier attempt
	v, err := w.check(current, write)
	if v.applies {
		err = w.transaction.Mutate(&w.run, int64(write.Timestamp()), &current.Static, current.Rows, w.writer)
	}
	return v, err
}

// checkOnly is decide without its writes.
func (w *conditionalWrite) checkOnly(current *coordinator.ReadResult, write *coordinator.Write) (any, error) {
	return w.check(current, write)
}

func (w *conditionalWrite) check(current *coordinator.ReadResult, write *coordinator.Write) (v verdict, err error) {
	w.write, w.bytes, w.deadline, w.partitions = write, 0, time.Time{}, w.partitions[:0]
	w.run.Now = write.Born().Seconds()
	w.setLead(w.table)
	w.rowBytes = largestRow(&current.Static, current.Rows)
	v.applies, v.result, err = w.transaction.Check(&w.run, &current.Static, current.Rows)
	v.needsFirstRow = !v.applies && w.transaction.FailureNeedsFirstRow(&current.Static)
	return v, err
}

// describeSerial tells which step of a conditional write has failed. After a timeout of type CAS the
// write may or may not be applied. After one of type SIMPLE it is, but too few replicas have it yet.
func (c *call) describeSerial(told *wire.Error, err error) {
	e, ok := errors.AsType[*coordinator.SerialError](err)
	switch {
	case c.writing != wire.WriteCAS:
	case ok && e.Decided:
		told.WriteType = wire.WriteSimple
	case ok, !is[*quorum.UnavailableError](err) && !is[*quorum.LevelError](err):
		told.Consistency = c.request.Serial
	}
}

// dropSerial lets a query over many partitions run at a quorum, as Cassandra does silently.
// Applications such as ScalarDB send all their reads at SERIAL.
func (r *reading) dropSerial(b *bound) {
	if !r.options.Serial {
		return
	}
	r.options.Serial = false
	warning := b.id
	warning[0]++ // apart from the warnings of the statement's plan
	if r.session.Warned.first(warning) {
		r.warn("This query names no partition, so it is read at a quorum and is not linearizable: %s applies to single partitions", r.request.Consistency)
	}
}
