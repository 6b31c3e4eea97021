package order

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// errSliceFailed marks the error of a slice that the replica has tried, and has found unreadable.
var errSliceFailed = errors.New("the partition is unreadable")

func sliceError(v wire.Verdict) error {
	if v.Code == wire.Failed {
		return errors.Join(errSliceFailed, v.Err())
	}
	return v.Err()
}

// supersedingHead looks for a newer static row, and for rows that have survived the head's tombstones.
func supersedingHead(ctx context.Context, store Store, k *record.Key, fragment []byte) (newest int64, err error) {
	var written record.Head
	if err := record.DecodeHead(fragment, &written); err != nil {
		return 0, err
	}
	request := &wire.ReadRequest{Table: k.Table, Partition: k.Partition, Tombstones: record.TombstonesInSlice}
	deletes := true
	switch ranges := written.Ranges; {
	case !written.Deletion.IsZero():
	case len(ranges) > 0:
		request.End = ranges[len(ranges)-1].End
		if len(ranges[0].Start) > 0 {
			request.Start = ranges[0].Start
		}
	default:
		deletes, request.MaxRows = false, 1
	}
	answer := store.Slice(ctx, request)
	stored, err := headOf(&answer)
	if err != nil {
		return 0, err
	}
	if !written.Static.IsZero() {
		newest = written.Static.SupersededIn(&stored.Static, stored.StaticShadow())
	}
	if !deletes {
		return newest, nil
	}
	newest = max(newest, surviving(&stored.Static, written.StaticShadow()))
	survivor, err := newestSurvivor(ctx, store, &written, request, answer)
	return max(newest, survivor), err
}

// newestSurvivor returns the greatest timestamp of the rows that a head's tombstones have not hidden, given the
// first page of a slice that covers those tombstones.
func newestSurvivor(ctx context.Context, store Store, written *record.Head, request *wire.ReadRequest, page wire.ReadAnswer) (newest int64, err error) {
	if page.More {
		// A stream may be too long to read in time. This can name a newer event outside a deleted range, which
		// only costs a second round.
		appended, known, err := store.NewestAppend(ctx, request.Table, request.Partition, oldestTombstone(written))
		if err != nil || known {
			return appended, err
		}
	}
	for {
		last, err := eachRow(page.Rows, func(suffix []byte, row *record.Row) {
			newest = max(newest, surviving(row, written.ShadowAt(suffix)))
		})
		if err != nil || !page.More {
			return newest, err
		}
		request.Start = successor(last)
		page = store.Slice(ctx, request)
		if err := sliceError(page.Verdict); err != nil {
			return 0, err
		}
	}
}

// surviving returns the timestamp of a row that a tombstone covers and does not hide, and else 0.
func surviving(row *record.Row, shadow int64) int64 {
	if shadow == record.NoShadow || row.HiddenBy(shadow) {
		return 0
	}
	return row.Newest()
}

// oldestTombstone returns the least timestamp of a head's tombstones.
func oldestTombstone(h *record.Head) int64 {
	oldest := h.Newest()
	if !h.Deletion.IsZero() {
		oldest = h.Deletion.Timestamp
	}
	for _, r := range h.Ranges {
		oldest = min(oldest, r.Deletion.Timestamp)
	}
	return oldest
}

func headOf(answer *wire.ReadAnswer) (head record.Head, err error) {
	if err := sliceError(answer.Verdict); err != nil || len(answer.Head) == 0 {
		return head, err
	}
	err = record.DecodeHead(answer.Head, &head)
	return head, err
}

// eachRow visits the rows of a response, and returns the suffix of its last entry. A row is valid until the next
// one is visited.
func eachRow(entries []byte, visit func(suffix []byte, row *record.Row)) (last []byte, err error) {
	var row record.Row
	for len(entries) > 0 {
		suffix, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return nil, err
		}
		last, entries = suffix, rest
		if len(fragment) == 0 { // the head hides all of it
			continue
		}
		if err := record.DecodeRow(fragment, &row); err != nil {
			return nil, err
		}
		visit(suffix, &row)
	}
	return last, nil
}
