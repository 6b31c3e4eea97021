package message

import (
	"encoding/binary"
	"math"

	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// EncodeTalliesRequest returns the request for the readings of a query.
func EncodeTalliesRequest(q *tally.Query) []byte {
	b := binary.AppendUvarint([]byte{messageVersion}, q.Generation)
	b = wire.AppendBytes(b, []byte(q.Placement))
	b = binary.AppendUvarint(b, uint64(max(q.Cut, 0)))
	b = binary.AppendUvarint(b, uint64(len(q.Ranges)))
	for _, r := range q.Ranges {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.ID)), r.Changed)
	}
	return b
}

// DecodeTalliesRequest reads the request; the error is ErrMessage.
func DecodeTalliesRequest(b []byte) (q tally.Query, err error) {
	r := newReader(b)
	q.Generation, q.Placement, q.Cut = r.Uvarint(), string(r.bytes()), int64(r.UpTo(math.MaxInt64))
	for range r.Count(2) {
		q.Ranges = append(q.Ranges, tally.Range{ID: r.id(), Changed: r.Uvarint()})
	}
	return q, r.end()
}

// The flags of a reading.
const (
	readingComplete = 1 << iota
	readingBehind
)

// EncodeReadings returns the response: a reading for each range of the request.
func EncodeReadings(all []tally.Reading) []byte {
	b := binary.AppendUvarint([]byte{messageVersion}, uint64(len(all)))
	for _, one := range all {
		b = binary.BigEndian.AppendUint64(b, one.Sum)
		for _, v := range [...]uint64{one.Epoch, one.Mark, uint64(max(one.Latest, 0)), one.Baseline} {
			b = binary.AppendUvarint(b, v)
		}
		var flags byte
		if one.Complete {
			flags |= readingComplete
		}
		if one.Behind {
			flags |= readingBehind
		}
		b = append(b, flags)
	}
	return b
}

// DecodeReadings reads the response; the error is ErrMessage.
func DecodeReadings(b []byte) (all []tally.Reading, err error) {
	r := newReader(b)
	for range r.Count(8 + 5) {
		one := tally.Reading{Sum: r.Uint64(), Epoch: r.Uvarint(), Mark: r.Uvarint(), Latest: int64(r.UpTo(math.MaxInt64)), Baseline: r.Uvarint()}
		flags := r.Flags(readingComplete | readingBehind)
		one.Complete, one.Behind = flags&readingComplete != 0, flags&readingBehind != 0
		all = append(all, one)
	}
	return all, r.end()
}
