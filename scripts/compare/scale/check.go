package main

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"net"
	"sync/atomic"

	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/scripts/compare/internal/parallel"
)

// tally has the count and the checksum of each stream's events. Their order does not matter,
// and it is safe for concurrent use.
type tally []struct{ count, sum atomic.Uint64 }

var seed = maphash.MakeSeed()

func (t tally) add(stream int, id, kind, data []byte) {
	parts := [3]uint64{maphash.Bytes(seed, id), maphash.Bytes(seed, kind), maphash.Bytes(seed, data)}
	t[stream].count.Add(1)
	t[stream].sum.Add(maphash.Comparable(seed, parts))
}

func (t tally) forget(stream int) {
	t[stream].count.Store(0)
	t[stream].sum.Store(0)
}

func (t tally) events() (count int64) {
	for i := range t {
		count += int64(t[i].count.Load())
	}
	return count
}

// compare reports the first stream that was not read as t says it was written.
func (t tally) compare(read tally) error {
	var first error
	wrong := 0
	for i := range t {
		want, got := t[i].count.Load(), read[i].count.Load()
		if want == got && t[i].sum.Load() == read[i].sum.Load() {
			continue
		}
		wrong++
		switch {
		case first != nil:
		case want != got:
			first = fmt.Errorf("%s has %d events, and should have %d", streamName(i), got, want)
		default:
			first = fmt.Errorf("the %d events of %s have another checksum than was written", got, streamName(i))
		}
	}
	if first != nil {
		return fmt.Errorf("%d of %d streams differ: %w", wrong, len(t), first)
	}
	return nil
}

// check reads the whole table from all replicas, and compares it with what was written. A scan
// decodes each pack once, and also finds rows that nobody wrote.
func (d *side) check(ctx context.Context) error {
	const scanners, parts = 4, 64
	streams := make(map[string]int, len(d.written))
	for i := range d.written {
		streams[streamName(i)] = i
	}
	read := make(tally, len(d.written))
	err := parallel.Do(ctx, scanners, parts, func(ctx context.Context, _ int, part int64) error {
		const width = math.MaxUint64/parts + 1
		first := math.MinInt64 + part*width // it wraps around correctly
		return d.scan(ctx, first, first+width-1, func(row [][]byte) error {
			stream, known := streams[string(row[0])]
			if !known {
				return fmt.Errorf("the stream %q was never written", row[0])
			}
			read.add(stream, row[1], row[2], row[3])
			return nil
		})
	})
	if err != nil {
		return err
	}
	d.step.Events = read.events()
	return d.written.compare(read)
}

// scan visits the events from one token to another, both inclusive.
func (d *side) scan(ctx context.Context, first, last int64, visit func(row [][]byte) error) error {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", d.Hosts[0]+":9042")
	if err != nil {
		return err
	}
	conn, err := driver.Connect(ctx, socket, driver.Options{})
	if err != nil {
		return err
	}
	defer conn.Close()
	request := driver.Query(fmt.Sprintf("SELECT stream, id, type, data FROM dunlin.events WHERE token(stream) >= %d AND token(stream) <= %d", first, last))
	request.Consistency, request.PageSize = wire.All, 5000
	for {
		var response wire.Response
		err := d.retry(ctx, func() (again bool, err error) {
			response, err = conn.Do(ctx, request)
			refusal, refused := errors.AsType[*wire.Error](err)
			return refused && (refusal.Code == wire.CodeReadTimeout || refusal.Code == wire.CodeOverloaded), err
		})
		if err != nil {
			return fmt.Errorf("scan: %w", err)
		}
		rows, ok := response.Result.(*wire.Rows)
		if !ok {
			return fmt.Errorf("scan: the result is a %T", response.Result)
		}
		for i := range rows.Len() {
			if err := visit(rows.Row(i)); err != nil {
				return err
			}
		}
		if rows.PagingState == nil {
			return nil
		}
		request.PagingState = rows.PagingState
	}
}
