package exec

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/roles"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// From these on a partition is warned of.
const (
	manyRows   = 100_000
	manyRanges = 1000
)

// The partitions of an IN are read together: a few, which may fill the page, then more. All but one
// of a statement's reads are of the node's spare ones, so that many INs overrun no replica's queue.
const (
	readsAtOnce    = 8
	readsAtOnceMax = 128
	spareReads     = 256
)

// reading fills one page.
type reading struct {
	*call
	table    *schema.TableView
	page     *plan.Page
	from     plan.Position
	sizes    *rowSizes
	sawBulk  bool
	account  *usage.Account
	options  coordinator.ReadOptions
	deadline time.Time // of computing. It is late only for who may read stored rows.
}

func (c *call) read(b *bound) (_ wire.Result, err error) {
	r := reading{call: c, table: b.Select.Table}
	if r.from, err = decodePaging(slices.Clone(c.request.PagingState), b); err != nil {
		return nil, err
	}
	run := &plan.Run{Values: b.values, Functions: &c.functions, Now: c.env.Clock.Physical().Unix(), Allow: r.allow, InputBytes: c.input}
	r.deadline = time.Now().Add(c.env.Timeout)
	if r.page, err = b.Select.Page(run, max(c.request.PageSize, 0), r.from); err != nil {
		return nil, err
	}
	if err := r.fill(b); err != nil {
		return nil, err
	}
	values, at, more, err := r.page.End()
	if err != nil {
		return nil, err
	}
	result := &wire.Rows{Columns: b.columns, Values: values}
	if more {
		result.PagingState = encodePaging(at, b)
	}
	if r.from.Partition == nil {
		r.warnOfCutoff()
		if b.Select.Warnings != nil && c.session.Warned.first(b.id) {
			c.warnings = append(c.warnings, b.Select.Warnings...)
		}
		if more && result.Len() < c.request.PageSize {
			c.warn("This page ends after %d rows because they are large, and more follow: fetch the next page, or use a smaller page size", result.Len())
		}
	}
	switch {
	case c.request.Op != wire.OpExecute:
	case c.session.Version < 5 || bytes.Equal(c.request.MetadataID, b.metadata[:]):
		// Version 4 cannot be told that the columns have changed, only shown. In version 5 the Java
		// driver reads rows by the columns that it heard of last, perhaps from another node meanwhile.
		result.NoMetadata = c.request.SkipMetadata && !b.shifts
	default:
		result.NewMetadataID = b.metadata[:]
	}
	return result, nil
}

// allow is plan.Run.Allow.
func (r *reading) allow(bytes int) error {
	if r.page != nil {
		bytes += r.page.Bytes()
	}
	return r.compute(bytes, r.deadline)
}

func (c *call) readOptions() (coordinator.ReadOptions, error) {
	options := coordinator.ReadOptions{Timeout: c.timeout(), BulkTimeout: bulk.Timeouts * c.env.Timeout}
	var err error
	switch level := c.request.Consistency; level {
	case wire.Any:
		err = wire.Invalidf("ANY ConsistencyLevel is only supported for writes")
	case wire.Serial:
		options.Serial, options.Level = true, quorum.Quorum
	case wire.LocalSerial:
		options.Serial, options.Level = true, quorum.LocalQuorum
	default:
		options.Level, err = levelOf(level)
	}
	if options.Serial { // it may have to finish a conditional write
		options.Timeout *= conditionalRounds
	}
	return options, err
}

func (r *reading) fill(b *bound) (err error) {
	if system.IsKeyspace(r.table.Keyspace) {
		return r.virtual()
	}
	if r.options, err = r.readOptions(); err != nil {
		return err
	}
	r.account = r.session.Caller.Usage()
	r.sizes = r.rowSizesOf(r.table)
	r.awaitProbe()
	defer r.endRead()
	if b.Select.Scans() || r.page.ByIndex() && !r.options.Serial {
		r.dropSerial(b)
		r.trace.Long()
		return r.scan()
	}
	for _, key := range r.page.Partitions {
		if err := r.may(access.Read, r.table, key); err != nil {
			return err
		}
		if len(r.page.Partitions) == 1 {
			r.routed(b, r.env.Catalog.View(), r.table.ID, token.Of(key))
		}
	}
	for keys, most := r.page.Partitions, readsAtOnce; len(keys) > 0; most = min(4*most, readsAtOnceMax) {
		if goOn, err := r.goOn(); !goOn {
			return err
		}
		if keys, err = r.some(keys, most); err != nil {
			return err
		}
	}
	return nil
}

// some reads the first partitions, as many as there are spare reads for.
func (r *reading) some(keys [][]byte, most int) (rest [][]byte, err error) {
	if r.bulk || !r.sizes.known.Load() { // each may bring a bulk row
		most = 1
	}
	n := 1
	for n < min(most, len(keys)) && r.spare.TryAcquire(1) {
		n++
	}
	if n > 1 {
		defer r.spare.Release(int64(n - 1))
	}
	return keys[n:], r.partitions(keys[:n])
}

// step is how many bytes are asked for at once. Who has a place is to keep it for few round trips.
func (r *reading) step() int { return largeBytes << min(r.size, large) }

// goOn is asked before replicas are. A page that has had its share of time or memory ends early if it can.
func (r *reading) goOn() (bool, error) {
	r.deadline = r.session.Deadline()
	expected := r.sizes.needs()
	if expected > small {
		r.bulk = true
		r.options.Timeout = r.timeout()
	}
	needs := max(sizeOf(r.page.Bytes()), expected)
	if later := r.from.Partition != nil; later && !r.page.Done() {
		share := min(r.env.Timeout, r.session.Timeout)/2 - time.Since(r.session.Arrived)
		if share <= 0 || r.growWithin(needs, share) != nil {
			r.page.Hurry()
		}
	}
	if r.page.Done() {
		return false, nil
	}
	if err := r.ctx.Err(); err != nil {
		return false, fmt.Errorf("the page was not read in time: narrow the query, for example by token(): %w", err)
	}
	err := r.grow(needs)
	return err == nil, err
}

func (r *reading) virtual() error {
	if !system.Public(r.table) {
		if err := roles.CheckSystem(&r.session.Caller, access.Scope{Keyspace: r.table.Keyspace, Table: r.table.Name}); err != nil {
			return err
		}
	}
	v := r.env.Catalog.View()
	if system.Large(v, r.table) {
		if err := r.grow(large); err != nil {
			return err
		}
	}
	var only []byte
	if len(r.page.Partitions) == 1 {
		only = r.page.Partitions[0]
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.env.Timeout)
	defer cancel()
	all, err := r.env.System.Rows(ctx, v, r.table, only)
	if err != nil {
		return err
	}
	r.deadline = time.Now().Add(r.env.Timeout)
	return r.page.AddAll(all)
}

func (r *reading) scan() error {
	if err := r.may(access.Read, r.table, nil); err != nil {
		return err
	}
	after := coordinator.Position{Partition: r.from.Partition, Suffix: r.from.Suffix}
	for {
		if goOn, err := r.goOn(); !goOn {
			return err
		}
		request := coordinator.ScanRequest{After: after, MaxBytes: r.step(), Options: r.options}
		r.page.Narrow(&request)
		result, err := askReplicas(r, r.env.Coordinator.Scan, &request)
		if err != nil {
			return err
		}
		r.recordScan(result)
		if request.Count {
			r.page.Count(result.Count)
		}
		for i := range result.Partitions {
			p := &result.Partitions[i]
			r.noteRows(&p.Static, p.Rows)
			if err := r.page.Add(p.Key, &p.Static, p.Rows); err != nil {
				return err
			}
		}
		r.sizes.note(0)
		if after = result.End; !result.More {
			return nil
		}
		if r.page.Sated(after.Partition) {
			after = coordinator.Position{Partition: after.Partition}
		}
	}
}

// recordScan meters a page of a scan. One that only counts has found rows too.
func (r *reading) recordScan(page *coordinator.ScanResult) {
	size := 0
	for i := range page.Partitions {
		p := &page.Partitions[i]
		size += cellBytes(&p.Static) + coordinator.RowBytes(p.Rows)
	}
	r.account.RecordReads(1, int(page.Count), size)
}

// partitions asks for the beginnings of some partitions at once, and then reads each to its end.
func (r *reading) partitions(keys [][]byte) error {
	if len(keys) == 1 {
		first, err := r.ask(keys[0], r.resumed(keys[0]).Suffix, largeBytes)
		if err != nil {
			return err
		}
		return r.partition(keys[0], first)
	}
	first, errs := r.askMany(keys)
	for i := 0; i < len(keys) && !r.page.Done(); i++ {
		if errs[i] != nil {
			return errs[i]
		}
		if err := r.partition(keys[i], first[i]); err != nil {
			return err
		}
	}
	return nil
}

// askMany reads the beginnings of some partitions: together, and then by itself each that this has left out.
func (r *reading) askMany(keys [][]byte) ([]*coordinator.ReadResult, []error) {
	each := largeBytes / min(len(keys), readsAtOnce)
	requests := make([]*coordinator.ReadRequest, len(keys))
	for i, key := range keys {
		requests[i] = r.sliceOf(key, r.resumed(key).Suffix, each)
	}
	results := r.env.Coordinator.ReadMany(r.ctx, requests, each)
	errs := make([]error, len(keys))
	var alone sync.WaitGroup
	for i, result := range results {
		if result != nil {
			r.recordRead(result)
			continue
		}
		alone.Go(func() {
			errs[i] = r.env.Panics.Do(panics.CQL, func() (err error) {
				results[i], err = r.send(requests[i])
				return err
			})
		})
	}
	alone.Wait()
	return results, errs
}

// resumed is where the page before has ended, if that is in this partition.
func (r *reading) resumed(key []byte) plan.Position {
	if bytes.Equal(key, r.from.Partition) {
		return r.from
	}
	return plan.Position{}
}

// ask reads rows of a partition after a suffix; nil is from the beginning.
func (r *reading) ask(key, after []byte, maxBytes int) (*coordinator.ReadResult, error) {
	request := r.sliceOf(key, after, maxBytes)
	// A takeover starts the statement again, and would lose the earlier steps of a long one.
	if request != nil && after == nil && r.mayInline() {
		request.Standby = r.session.Standby
	}
	return r.send(request)
}

// sliceOf returns the request for ask, or nil if no row can match.
func (r *reading) sliceOf(key, after []byte, maxBytes int) *coordinator.ReadRequest {
	request := &coordinator.ReadRequest{Table: r.table, Partition: key, Reverse: r.page.Reverse, MaxBytes: maxBytes, Options: r.options}
	if all, each := r.page.Wants(); !r.page.Filters() {
		request.MaxRows = min(cmp.Or(all, each), cmp.Or(each, all))
	}
	var span record.Span
	if after != nil && r.page.Reverse {
		span.End = after
	} else if after != nil {
		span.Start = rows.Beyond(after)
	}
	if n := len(r.page.Spans); n > 0 {
		if span = span.Both(record.Span{Start: r.page.Spans[0].Start, End: r.page.Spans[n-1].End}); n > 1 {
			request.Spans = r.page.Spans
		}
	}
	if request.Start, request.End = span.Start, span.End; span.Empty() {
		return nil
	}
	return request
}

// send runs a request of sliceOf.
func (r *reading) send(request *coordinator.ReadRequest) (*coordinator.ReadResult, error) {
	if request == nil {
		return &coordinator.ReadResult{}, nil
	}
	result, err := askReplicas(r, r.env.Coordinator.Read, request)
	if err != nil {
		return nil, err
	}
	r.recordRead(result)
	return result, nil
}

func (r *reading) recordRead(result *coordinator.ReadResult) {
	r.account.RecordReads(1, len(result.Rows), cellBytes(&result.Static)+coordinator.RowBytes(result.Rows))
}

// mayInline reports whether the statement could be left behind in a stuck read: it has no permit of
// the executor and no other goroutine, and no statement waits for it to learn the size of rows.
func (r *reading) mayInline() bool {
	return len(r.page.Partitions) == 1 && r.size == small && !r.bulk && r.sizes.known.Load()
}

func (r *reading) partition(key []byte, result *coordinator.ReadResult) (err error) {
	for seen := r.resumed(key).Taken; ; {
		r.warnOfPartition(seen, result)
		r.noteRows(&result.Static, result.Rows)
		if seen += len(result.Rows); len(result.Rows) > 0 || seen == 0 && !result.More && len(result.Static.Cells) > 0 {
			if err := r.page.Add(key, &result.Static, result.Rows); err != nil {
				return err
			}
		}
		more, after := result.More, slices.Clone(result.End)
		if !r.page.Keeps() {
			result.Release()
		}
		if !more || len(after) == 0 || r.page.Sated(key) {
			return nil
		}
		if goOn, err := r.goOn(); !goOn {
			return err
		}
		if result, err = r.ask(key, after, r.step()); err != nil {
			return err
		}
	}
}

func (r *reading) warnOfPartition(seen int, result *coordinator.ReadResult) {
	if seen <= manyRows && seen+len(result.Rows) > manyRows {
		r.warn("A partition of %s has more than %d rows, all on the same nodes: add a bucket, such as the day, to its key", r.table.FullName(), manyRows)
	}
	if seen == 0 && len(result.Deleted) >= manyRanges {
		r.warn("A partition of %s has %d range tombstones, which slow down every read of it: delete fewer and wider ranges", r.table.FullName(), len(result.Deleted))
	}
}
