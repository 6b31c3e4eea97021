package exec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const manyPartitions = 10 // a batch over more is warned of

func (c *call) batch() (wire.Result, error) {
	c.kind = kindBatch
	all, weight := make([]bound, len(c.request.Batch)), 0
	for i := range all {
		var err error
		if all[i], err = c.bind(&c.request.Batch[i]); err != nil {
			return nil, err
		}
		if all[i].Batch || all[i].Writes == nil {
			return nil, wire.Invalidf("Invalid statement in batch: only UPDATE, INSERT and DELETE statements are allowed.")
		}
		if c.request.Batch[i].ID == nil {
			weight += weigh(all[i].statement)
		}
		if limit := cacheBytes + textCopies*c.input; weight > limit {
			return nil, wire.Invalidf("Batch too large: the request takes more than %d MiB; split it", limit>>20)
		}
		if err := c.hold(weight); err != nil {
			return nil, err
		}
	}
	if err := checkCounterBatch(c.request.BatchKind, all); err != nil {
		return nil, err
	}
	return c.mutate(all, c.request.BatchKind == wire.BatchLogged)
}

// mutate runs the statements of a request that writes. Only conditional ones have a result.
func (c *call) mutate(all []bound, logged bool) (wire.Result, error) {
	c.deletes = nil // of an attempt on a table that was truncated meanwhile
	if err := c.admitWrite(); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(all, func(b bound) bool { return b.Conditional }) {
		return c.writeIf(all)
	}
	if first := firstWrite(all); first != nil && first.Counters {
		return nil, c.writeCounters(all, first)
	}
	return nil, c.write(all, logged)
}

// hold lets a write have so many bytes.
func (c *call) hold(bytes int) error {
	if bytes > largeBytes {
		return c.grow(large)
	}
	return nil
}

// write runs the statements of one request as one write.
func (c *call) write(all []bound, logged bool) error {
	w, err := c.newWriter(c.ctx, c.request.Consistency, c.timeout())
	if err != nil {
		return err
	}
	defer w.release()
	w.logged = logged
	if err := w.add(c, all); err != nil {
		return err
	}
	c.usage.Charge(w.write.Rows(), w.write.Bytes())
	c.writing = wire.WriteSimple
	several := len(w.partitions) > 1
	if several {
		c.writing = wire.WriteUnloggedBatch
	}
	if len(w.partitions) > manyPartitions && c.kind == kindBatch {
		c.warn("This batch covers more than %d partitions, and one node must coordinate them all. Unless you need atomicity, single statements are faster", manyPartitions)
	}
	var result *coordinator.Result
	if logged && several {
		c.writing = wire.WriteBatch
		result, err = c.env.Coordinator.CommitLogged(c.ctx, w.write)
		c.sent = err == nil
	} else {
		result, err = c.env.Coordinator.Commit(c.ctx, w.write)
	}
	if err != nil {
		return w.explainSize(err, nil)
	}
	return c.outcome(result, 0, result.Rows())
}

// outcome is the first error of some rows. It notes whether any may be stored.
func (c *call) outcome(result *coordinator.Result, from, to int) (first error) {
	for i := from; i < to; i++ {
		err := result.Row(i).Err
		few, _ := errors.AsType[*quorum.UnavailableError](err)
		c.sent, first = c.sent || few != nil && few.Sent || few == nil && !is[*quorum.LevelError](err), cmp.Or(first, err)
	}
	return first
}

// writer adds the mutations of requests to a write of the coordinator. It is plan's Store.
type writer struct {
	*Executor
	write    *coordinator.Write
	run      plan.Run
	bytes    int
	timeout  time.Duration
	deadline time.Time // of computing; zero: there was little of it so far

	call       *call
	partitions []partition // of the call: the first few
	logged     bool        // the batch log will hold the write
	shared     bool        // other calls wait, so this one must not

	key, fragment []byte
	cells         []record.Cell
	place         [8]byte
}

// partition tells one from others, but for a collision of two hashes.
type partition struct {
	table, sum uint32
	token      token.Token
}

func (e *Executor) newWriter(ctx context.Context, consistency wire.Consistency, timeout time.Duration) (*writer, error) {
	level, err := levelOf(consistency)
	if err != nil {
		return nil, err
	}
	write, err := e.env.Coordinator.NewWrite(ctx, coordinator.WriteOptions{Level: level, Timeout: timeout, Whole: true, MaxBytes: e.env.MutationBytes, Ordered: true})
	if err != nil {
		return nil, err
	}
	w := e.takeWriter(timeout)
	w.write, w.run.Now = write, write.Born().Seconds()
	return w, nil
}

// takeWriter returns a writer that has no write yet.
func (e *Executor) takeWriter(timeout time.Duration) *writer {
	w, ok := e.writers.Get().(*writer)
	if !ok {
		w = &writer{Executor: e, run: plan.Run{Functions: &e.functions}}
		w.run.Allow = w.allow
	}
	w.deadline = time.Time{}
	w.timeout = timeout
	w.bytes, w.shared, w.logged = 0, false, false
	return w
}

// allow is plan.Run.Allow.
func (w *writer) allow(bytes int) error {
	if w.deadline.IsZero() {
		w.deadline = time.Now().Add(w.timeout)
	}
	if w.shared && bytes > largeValues {
		return errAlone
	}
	err := w.call.compute(bytes, w.deadline)
	if err != nil {
		w.call.writing = cmp.Or(w.call.writing, wire.WriteSimple)
	}
	return err
}

func (w *writer) release() {
	w.write.Release()
	w.recycle()
}

func (w *writer) recycle() {
	if w.write, w.call, w.run.Values = nil, nil, nil; w.bytes <= largeBytes {
		w.writers.Put(w)
	}
}

// add adds the statements of a call.
func (w *writer) add(c *call, all []bound) error {
	w.call, w.partitions = c, w.partitions[:0]
	var clock stamps
	first := w.write.Rows()
	for i := range all {
		c.unrepeatable = c.unrepeatable || all[i].Unrepeatable
		w.run.Values = all[i].values
		w.run.InputBytes = max(c.input, all[i].textSize)
		for _, write := range all[i].Writes {
			timestamp, err := w.stamp(write, &clock)
			if err != nil {
				return err
			}
			w.setLead(write.Table)
			from := w.write.Rows()
			if err := write.Mutate(&w.run, timestamp, w); err != nil {
				return err
			}
			if !write.StampedHere && c.request.HasTimestamp {
				w.write.KeepTimestamps(from)
			}
		}
	}
	if clock.given { // a batch may order its own statements with USING TIMESTAMP
		w.write.KeepTimestamps(first)
	}
	if len(w.partitions) == 1 {
		c.routed(&all[0], w.write.View(), w.partitions[0].table, w.partitions[0].token)
	}
	return nil
}

// setLead prepares the TTLs of a table's rows. The batch log may be alone in holding a row, as a hint may.
func (w *writer) setLead(t *schema.TableView) {
	w.run.Lead = 0
	if !w.logged {
		w.run.Lead = w.run.Now - w.write.TTLStart(w.write.View().Current(t)).Seconds()
	}
}

// Put implements plan.Store.
func (w *writer) Put(of *plan.Write, f *plan.Fragment) (err error) {
	t, tok := w.write.View().Current(of.Table), token.Of(f.Partition)
	if t == nil {
		return &quorum.UnknownTableError{Table: of.Table.ID}
	}
	if err := w.admit(of, f); err != nil {
		return err
	}
	if f.Head != nil && isEvents(t) {
		w.call.noteDelete(t, f.Partition, f.Head)
	}
	if f.Head != nil {
		w.key, w.fragment = t.Shape.AppendHeadKey(w.key[:0], tok, f.Partition), w.lasting(t, f.Head).Append(w.fragment[:0])
	} else if w.key, err = t.Shape.AppendRowKey(w.key[:0], tok, f.Partition, f.Suffix); err != nil {
		return wire.Invalidf("Invalid clustering key for %s: %v", t.FullName(), err)
	} else {
		w.fragment = f.Row.Append(w.fragment[:0])
	}
	if startsTTL(f) {
		if err := rows.CheckMayExpire(t, "TTL", f.Partition); err != nil { // only dunlin.events has rules
			return err
		}
		w.write.StartsTTL()
	}
	w.bytes += len(w.key) + len(w.fragment)
	if w.shared && w.bytes > largeBytes {
		return errAlone
	}
	if err := w.call.hold(w.bytes); err != nil {
		return err
	}
	if p := (partition{t.ID, crc32.ChecksumIEEE(f.Partition), tok}); len(w.partitions) <= manyPartitions && !slices.Contains(w.partitions, p) {
		w.partitions = append(w.partitions, p)
	}
	if _, err := w.write.Add(t, tok, w.key, w.fragment); err != nil {
		return w.explainSize(err, t)
	}
	if len(w.fragment) > bulk.Threshold {
		w.rowSizesOf(t).note(len(w.fragment))
		w.fragment = nil // the write has a copy
	}
	return w.checkRequest()
}

// startsTTL reports whether any part of a fragment expires.
func startsTTL(f *plan.Fragment) bool {
	row := &f.Row
	if f.Head != nil {
		row = &f.Head.Static
	}
	return row.Liveness.TTL > 0 || slices.ContainsFunc(row.Cells, func(c record.Cell) bool { return c.TTL > 0 })
}

// lasting returns a header whose tombstones a merge of older rows will find. dunlin.events does not
// keep the tombstone of a whole stream for that, because HTTP writes it to the offline copies too.
// CQL leaves those alone, and so deletes the range of all events.
func (w *writer) lasting(t *schema.TableView, head *record.Head) *record.Head {
	if head.Deletion.IsZero() || !isEvents(t) || !w.write.View().IsSuccessor(t.ID) {
		return head
	}
	return &record.Head{Ranges: append(slices.Clip(head.Ranges), record.RangeTombstone{Deletion: head.Deletion})}
}

// admit checks the caller's right. It makes of an event what HTTP would have.
func (w *writer) admit(of *plan.Write, f *plan.Fragment) error {
	row, right := &f.Row, access.Write
	if isEvents(of.Table) && of.Verb == plan.Insert && row.Liveness.TTL == 0 {
		right = access.Append
	}
	if err := w.call.may(right, of.Table, f.Partition); err != nil || !isEvents(of.Table) {
		return err
	}
	if i := slices.IndexFunc(row.Cells, func(c record.Cell) bool { return !c.Tombstone }); i >= 0 {
		row.Liveness = record.Live(row.Cells[i].Timestamp, row.Cells[i].TTL, row.Cells[i].Expiry) // an UPDATE appends too
	}
	live := row.Liveness
	switch {
	case live.IsZero() && len(row.Cells) > 0:
		return wire.Invalidf("An event can only be deleted as a whole: name no columns in the DELETE, and set none to null")
	case live.IsZero():
		return nil
	}
	w.cells = append(w.cells[:0], record.PlaceCell(w.place[:], int64(w.write.Place()), live))
	if of.Verb == plan.Insert && row.Cell(schema.EventsType) == nil {
		w.cells = append(w.cells, record.Cell{Column: schema.EventsType, Timestamp: live.Timestamp, TTL: live.TTL, Expiry: live.Expiry})
	}
	w.cells = append(w.cells, row.Cells...)
	row.Cells = w.cells
	if row.Cell(schema.EventsType) == nil || rows.Cell(row, schema.EventsData) == nil { // followers read no older fragments
		return wire.Invalidf("An event can only be written as a whole: set its data, and in an UPDATE also its type")
	}
	if right == access.Append && !w.call.session.Caller.May(&access.Grant{Right: access.Write, On: eventScope(of.Table, f.Partition)}) {
		w.restrict(row)
	}
	return w.env.Limits.CheckRow(of.Table, f.Partition, f.Suffix, row, w.write.Born().Time().Add(-time.Duration(w.run.Lead)*time.Second))
}

func eventScope(t *schema.TableView, stream []byte) access.Scope {
	return access.Scope{Keyspace: t.Keyspace, Table: t.Name, Stream: string(stream)}
}

// restrict makes an inserted event one that replaces no stored event. A type of null becomes the empty
// type, as a missing one does.
func (w *writer) restrict(row *record.Row) {
	if typ := row.Cell(schema.EventsType); typ.Tombstone {
		*typ = record.Cell{Column: typ.Column, Timestamp: typ.Timestamp}
	}
	w.cells = append(row.Cells, record.RestrictedCell(row.Liveness.Timestamp))
	row.Cells = w.cells
}

// Get implements plan.Store.
func (w *writer) Get(of *plan.Write, partition, suffix []byte, static bool) (*record.Row, error) {
	options, err := w.call.readOptions()
	if err := cmp.Or(w.call.may(access.Write, of.Table, partition), err); err != nil {
		return nil, err
	}
	if options.Timeout -= w.env.Clock.Accepting().Time().Sub(w.write.Born().Time()); options.Timeout <= 0 {
		return nil, fmt.Errorf("timed out reading the lists that the statement changes: %w", context.DeadlineExceeded)
	}
	request := &coordinator.ReadRequest{Table: of.Table, Partition: slices.Clone(partition), MaxRows: 1, Options: options}
	if len(suffix) > 0 {
		request.Start, request.End = slices.Clone(suffix), rows.Beyond(suffix)
	}
	switch result, err := w.env.Coordinator.Read(w.call.ctx, request); {
	case err != nil:
		return nil, err
	case static:
		return &result.Static, nil
	case len(result.Rows) > 0:
		return &result.Rows[0].Row, nil
	}
	return &record.Row{}, nil
}

// Tick implements plan.Store.
func (w *writer) Tick() (int64, error) {
	now, err := w.env.Clock.Now()
	if err != nil {
		ctx, cancel := context.WithTimeout(w.call.ctx, w.env.Timeout)
		defer cancel()
		now, err = w.env.Clock.Stamp(ctx)
	}
	return int64(now), err
}
