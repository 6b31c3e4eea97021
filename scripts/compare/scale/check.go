package scale

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"net"
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

// tally has the count and the checksum of each stream's events. Their order does not matter,
// and it is safe for concurrent use.
type tally []struct{ count, sum atomic.Uint64 }

var seed = maphash.MakeSeed()

func (t tally) add(stream int, columns ...[]byte) {
	var sum uint64
	for _, column := range columns {
		sum = maphash.Comparable(seed, [2]uint64{sum, maphash.Bytes(seed, column)})
	}
	t[stream].count.Add(1)
	t[stream].sum.Add(sum)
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
func (t tally) compare(read tally, name func(int) string) error {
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
			first = fmt.Errorf("%s has %d events, and should have %d", name(i), got, want)
		default:
			first = fmt.Errorf("the %d events of %s have another checksum than was written", got, name(i))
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
		streams[d.events.partitionName(i)] = i
	}
	read := make(tally, len(d.written))
	err := loop.Each(ctx, scanners, parts, func(ctx context.Context, _ int, part int64) error {
		const width = math.MaxUint64/parts + 1
		first := math.MinInt64 + part*width // it wraps around correctly
		return d.scan(ctx, first, first+width-1, func(row [][]byte) error {
			stream, known := streams[string(row[0])]
			if !known {
				return fmt.Errorf("the stream %q was never written", row[0])
			}
			read.add(stream, row[1:]...)
			return nil
		})
	})
	if err != nil {
		return err
	}
	d.step.Events = read.events()
	return d.written.compare(read, d.events.partitionName)
}

func (d *side) connectCQL(ctx context.Context) (*driver.Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", d.Hosts[0]+":9042")
	if err != nil {
		return nil, err
	}
	return driver.Connect(ctx, socket, driver.Options{})
}

// doCQL repeats an idempotent request for as long as the node sheds load or times out.
func (d *side) doCQL(ctx context.Context, conn *driver.Conn, request *wire.Request) (response wire.Response, err error) {
	passing := []wire.Code{wire.CodeReadTimeout, wire.CodeWriteTimeout, wire.CodeOverloaded}
	err = d.retry(ctx, func() (again bool, err error) {
		response, err = conn.Do(ctx, request)
		refusal, refused := errors.AsType[*wire.Error](err)
		return refused && slices.Contains(passing, refusal.Code), err
	})
	return response, err
}

// scan visits the events from one token to another, both inclusive.
func (d *side) scan(ctx context.Context, first, last int64, visit func(row [][]byte) error) error {
	conn, err := d.connectCQL(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	query := "SELECT stream, id, type, data FROM dunlin.events WHERE token(stream) >= %d AND token(stream) <= %d"
	if d.events.sensors > 0 {
		query = scanReadings
	}
	request := driver.Query(fmt.Sprintf(query, first, last))
	request.Consistency, request.PageSize = wire.All, 5000
	for {
		response, err := d.doCQL(ctx, conn, request)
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
