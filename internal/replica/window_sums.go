package replica

import (
	"context"
	"errors"
	"math"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

const (
	// unsummedBytes is how much of a leaf may be read that is sealed without a sum, as by release 0.3.
	unsummedBytes = 256 << 10
	// maxWindowSumsBytes limits a response, to about 50,000 leaves.
	maxWindowSumsBytes = 1 << 20
)

var errTooManyLeaves = errors.New("the ranges have too many leaves for one response")

// sumWindows responds to a scan that asks for the sums of windows. Each covers every write that was
// acknowledged here before the call.
func (r *Replica) sumWindows(ctx context.Context, from ring.NodeID, t *schema.TableView, q *wire.ScanRequest) (*wire.ScanAnswer, wire.Verdict) {
	answer := &wire.ScanAnswer{}
	var gaps storage.Gaps
	err := r.reads.withGaps(&gaps, func() (err error) {
		answer.Parts, err = r.sumRanges(ctx, t, q)
		return err
	})
	if err != nil {
		// The scan that follows meets any damage again, and knows where it is.
		return nil, wire.Verdict{Code: wire.Failed, Detail: "sum up windows: " + forClient(err)}
	}
	// A range may have moved away, or the table was dropped, and the leaves with it, meanwhile.
	_, verdict := r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	return answer, verdict
}

func (r *Replica) sumRanges(ctx context.Context, t *schema.TableView, q *wire.ScanRequest) (parts []wire.ScanPart, err error) {
	records, err := r.engine.Cursor([]byte(leafPrefix), []byte(leafPrefixEnd))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, records.Close()) }()
	size := 0
	for id := range q.Ranges.All() {
		part := wire.ScanPart{Range: id, End: wire.ScanPosition{Partition: []byte{}}}
		for _, window := range q.SumWindows {
			sum, err := r.sumWindow(records, t, id, window)
			if err != nil {
				return nil, err
			}
			if sum != (wire.WindowSum{}) {
				part.Entries = wire.AppendWindowSum(part.Entries, window, sum)
			}
		}
		if len(part.Entries) > 0 {
			parts = append(parts, part)
		}
		size += len(part.Entries)
		if size > maxWindowSumsBytes {
			return nil, errTooManyLeaves
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// sumWindow adds up the leaves of a range and a window: one, or record.Parts in a table without
// windows. A leaf has a record from the batch of its first row on, so one without a record is empty.
func (r *Replica) sumWindow(records *storage.Cursor, t *schema.TableView, id token.RangeID, window uint32) (wire.WindowSum, error) {
	unknown := wire.WindowSum{Unknown: true}
	if r.Quarantine.Has(id) || (t.Windowed() && window < t.Floor) {
		return unknown, nil
	}
	if t.Windowed() && !r.Leaves.ranges[id].windows.Has(t.ID, window) {
		return wire.WindowSum{}, nil // a seek for each range in each window of a year would be 370,000 seeks
	}
	first := record.Leaf{Range: id, Table: t.ID, Space: t.Shape.Space(), Window: window}
	last := first
	last.Part = math.MaxUint8
	var total record.LeafContent
	for ok := records.Seek(appendLeafKey(nil, first)); ok; ok = records.Next() {
		leaf, err := record.ParseLeaf(records.Key()[len(leafPrefix):])
		if err != nil {
			return unknown, err
		}
		if leaf.Compare(last) > 0 {
			break
		}
		value, err := records.Value()
		if err != nil {
			return unknown, err
		}
		content, known, err := r.currentContent(leaf, value)
		if !known || err != nil {
			return unknown, err
		}
		total.Add(content.Sum)
	}
	return wire.WindowSum{Sum: total.Sum}, records.Err()
}

// currentContent is what a leaf with some record holds: its hash if it is clean, and else the sums of
// its runs and unsealed rows. Storage has none where a partition's tombstone may hide rows.
func (r *Replica) currentContent(leaf record.Leaf, value []byte) (content record.LeafContent, known bool, err error) {
	content, clean := parseCleanRecord(value)
	if clean || leaf.Space != record.SpaceWindows {
		return content, clean, nil
	}
	sum, known, err := r.engine.Sealed.SumLeaf(leaf, unsummedBytes)
	return sum.LeafContent, known, err
}
