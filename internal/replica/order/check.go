package order

import (
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Reader reads a slice of one of this replica's partitions.
type Reader func(*wire.ReadRequest) wire.ReadAnswer

var errPartial = errors.New("the deleted part of the partition does not fit into one read")

// Check reads what is stored of the suspects, after they were merged with it, and names those that are
// superseded. If a read cannot tell, the suspect's bound is named: a needless second round does no harm.
func Check(suspects []Suspect, read Reader) wire.Newer {
	newer := map[wire.RowID]hlc.Timestamp{}
	for _, s := range suspects {
		timestamp, err := superseding(s, read)
		if err != nil {
			timestamp = s.Bound
		}
		if id := wire.RowIDOf(s.Key); timestamp > 0 {
			newer[id] = max(newer[id], hlc.Timestamp(timestamp))
		}
	}
	return wire.NewerOf(newer)
}

// superseding returns the timestamp that a suspect would have to exceed, or 0 if it has taken effect.
func superseding(s Suspect, read Reader) (int64, error) {
	k, err := record.ParseKey(s.Key)
	if err != nil {
		return 0, err
	}
	request := &wire.ReadRequest{Table: k.Table, Partition: k.Partition, Tombstones: record.TombstonesInSlice}
	if k.Space == record.SpaceHeads {
		return supersedingHead(s.Fragment, request, read)
	}
	return supersedingRow(s.Fragment, k.Suffix, request, read)
}

func supersedingRow(fragment, suffix []byte, request *wire.ReadRequest, read Reader) (int64, error) {
	if len(suffix) > 0 {
		request.Start, request.End = suffix, append(slices.Clip(suffix), 0)
	}
	var written, stored record.Row
	if err := record.DecodeRow(fragment, &written); err != nil {
		return 0, err
	}
	answer := read(request)
	head, err := headOf(&answer)
	if err != nil {
		return 0, err
	}
	err = eachRow(answer.Rows, func(_ []byte, row *record.Row) { stored = *row })
	return written.SupersededIn(&stored, head.ShadowAt(suffix)), err
}

// supersedingHead looks for a newer static row, and for rows that have survived the head's tombstones.
func supersedingHead(fragment []byte, request *wire.ReadRequest, read Reader) (newest int64, err error) {
	var written record.Head
	if err := record.DecodeHead(fragment, &written); err != nil {
		return 0, err
	}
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
	answer := read(request)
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
	if answer.More {
		return 0, errPartial
	}
	noteSurvivor := func(row *record.Row, shadow int64) {
		if shadow != record.NoShadow && !row.HiddenBy(shadow) {
			newest = max(newest, row.Newest())
		}
	}
	noteSurvivor(&stored.Static, written.StaticShadow())
	err = eachRow(answer.Rows, func(suffix []byte, row *record.Row) { noteSurvivor(row, written.ShadowAt(suffix)) })
	return newest, err
}

func headOf(answer *wire.ReadAnswer) (head record.Head, err error) {
	if err := answer.Verdict.Err(); err != nil || len(answer.Head) == 0 {
		return head, err
	}
	err = record.DecodeHead(answer.Head, &head)
	return head, err
}

// eachRow visits the rows of a response. A row is valid until the next one is visited.
func eachRow(entries []byte, visit func(suffix []byte, row *record.Row)) error {
	var row record.Row
	for len(entries) > 0 {
		suffix, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return err
		}
		entries = rest
		if len(fragment) == 0 { // the head hides all of it
			continue
		}
		if err := record.DecodeRow(fragment, &row); err != nil {
			return err
		}
		visit(suffix, &row)
	}
	return nil
}
