package coordinator

import (
	"bytes"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
)

// settleShare is which part of Config.Reads all tails together may add by reading several disputed
// partitions at once.
const settleShare = 32

// settleBytes limits a page of such a read, which covers all rows between the disputed ones.
const settleBytes = 256 << 10

// disputedPartition is the disputed rows of one partition.
type disputedPartition struct {
	open        disputes
	first, last record.Key
	rows        []Changed // that count
}

func (d disputes) byPartition() (all []disputedPartition, err error) {
	for i := range d {
		k, err := record.ParseKey(d[i])
		if err != nil {
			return nil, err
		}
		if len(all) == 0 || !bytes.Equal(k.Partition, all[len(all)-1].first.Partition) {
			all = append(all, disputedPartition{first: k})
		}
		p := &all[len(all)-1]
		p.open, p.last = d[i-len(p.open):i+1], k
	}
	return all, nil
}

// settleAll reads the disputed rows, of many partitions at once. A replica that is behind disputes
// hundreds in a page, and each takes several round trips. One after another, those of a distant
// replica would not fit into changesTimeout, and its ranges would stall.
func (x *share) settleAll(ctx context.Context, open disputes) error {
	partitions, err := open.byPartition()
	if err != nil {
		return err
	}
	c := x.slice.c
	reading, ctx := errgroup.WithContext(ctx)
	settle := func(p *disputedPartition) error {
		return c.env.Panics.Do(panics.Coordinator, func() error { return x.settle(ctx, p) })
	}
	// A permit is for one partition, so that all shares get some. A share that finds none reads the
	// partition itself, and so never waits for other shares.
	reading.Go(func() error {
		for i := range partitions {
			if c.settlers.TryAcquire(1) {
				reading.Go(func() error {
					defer c.settlers.Release(1)
					return settle(&partitions[i])
				})
			} else if err := settle(&partitions[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err := reading.Wait(); err != nil {
		return err
	}
	for i := range partitions {
		x.rows = append(x.rows, partitions[i].rows...)
	}
	return nil
}

// settle reads the disputed rows of a partition.
//
// Any quorum may show a row, which lets the read hedge. But only the replicas that have closed the
// slice can show that it lacks one. Another may still get the row, and complete its quorum.
func (x *share) settle(ctx context.Context, p *disputedPartition) (err error) {
	q := ReadRequest{
		Table: x.slice.table, Partition: p.first.Partition, Start: p.first.Suffix, End: successor(p.last.Suffix),
		MaxBytes: settleBytes, Options: ReadOptions{Level: x.slice.q.Level},
	}
	p.rows, err = x.readDisputed(ctx, q, p.open)
	if err == nil && len(p.rows) < len(p.open) {
		q.among = x.closed
		p.rows, err = x.readDisputed(ctx, q, p.open)
	}
	return err
}

// readDisputed returns the disputed rows that a read finds with an ingest time in the slice.
func (x *share) readDisputed(ctx context.Context, q ReadRequest, open disputes) (rows []Changed, err error) {
	for more := true; more; {
		result, err := x.slice.c.Read(ctx, &q)
		if err != nil {
			return nil, err
		}
		for _, row := range result.Rows {
			key, err := x.slice.table.Shape.AppendRowKey(nil, token.Of(q.Partition), q.Partition, row.Suffix)
			if err != nil {
				return nil, errors.Join(errors.New("coordinator: a row that was read has no key"), err)
			}
			if open.has(key) && row.Row.LastPlace(int64(x.mark)) > int64(x.slice.q.After) {
				rows = append(rows, Changed{Partition: q.Partition, Row: row, Key: key})
			}
		}
		more = result.More
		q.Start = successor(result.End)
	}
	return rows, nil
}
