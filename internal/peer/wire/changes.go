package wire

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// ChangesKind is the kind of the control call that has a ChangesRequest as its body, and is
// answered with a ChangesAnswer.
const ChangesKind = "changes"

// ChangesRequest asks a replica to close a table's past up to a time, and for the rows of some
// ranges that were written in a slice of it.
type ChangesRequest struct {
	Version           uint64 // as in Group
	Table             uint32
	Ranges            token.Set
	Partition, Prefix []byte // the only partition, and what their names begin with; empty: any
	After, To         hlc.Timestamp
	From              []byte // the key that was looked at last; empty: none
	Digest            bool   // only the digest of the rows is wanted
	MaxRows, MaxBytes int
	Now               int64 // unix seconds, the coordinator's
}

// ChangesAnswer is a replica's answer.
type ChangesAnswer struct {
	Verdict Verdict
	// Mark is up to when the past is closed: To, or earlier.
	Mark hlc.Timestamp
	// Delay is how long appends took lately from their stamp to this replica, in microseconds.
	Delay  uint64
	Digest record.Digest // of keys and places
	Rows   []byte        // entries: key, fragment; in the order of their keys
	More   bool          // stopped by a limit after the key Last
	Last   []byte
}

// AppendChangesRequest appends version u64 | table u32 | ranges 128 | flags u8 | after i64 | to i64 | rows u32 |
// bytes u32 | now i64 | partition | prefix | from.
func AppendChangesRequest(dst []byte, q *ChangesRequest) []byte {
	dst = binary.BigEndian.AppendUint64(dst, q.Version)
	dst = binary.BigEndian.AppendUint32(dst, q.Table)
	for _, word := range q.Ranges {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}
	dst = append(dst, flag(q.Digest, flagDigest))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.After))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.To))
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxRows))
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxBytes))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.Now))
	return AppendBytes(AppendBytes(AppendBytes(dst, q.Partition), q.Prefix), q.From)
}

// DecodeChangesRequest is the inverse of AppendChangesRequest; slices of q alias b.
func DecodeChangesRequest(b []byte, q *ChangesRequest) error {
	d := Decoder{B: b}
	q.Version, q.Table = d.Uint64(), d.Uint32()
	for i := range q.Ranges {
		q.Ranges[i] = d.Uint64()
	}
	q.Digest = d.Flags(flagDigest) != 0
	q.After, q.To = hlc.Timestamp(d.Uint64()), hlc.Timestamp(d.Uint64())
	q.MaxRows, q.MaxBytes = d.count(), d.count()
	q.Now = int64(d.Uint64())
	q.Partition, q.Prefix, q.From = d.Bytes(), d.Bytes(), d.Bytes()
	return d.end()
}

// AppendChangesAnswer appends code u8, and then version u64 | detail of a refusal; or flags u8 | mark i64 |
// delay uvarint | digest | last | rows to the end.
func AppendChangesAnswer(dst []byte, a *ChangesAnswer) []byte {
	if dst = append(dst, byte(a.Verdict.Code)); a.Verdict.Code != OK {
		return AppendVerdict(dst, a.Verdict)
	}
	dst = append(dst, flag(a.More, flagMore))
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.Mark))
	dst = binary.AppendUvarint(dst, a.Delay)
	return append(AppendBytes(append(dst, a.Digest[:]...), a.Last), a.Rows...)
}

// DecodeChangesAnswer is the inverse of AppendChangesAnswer; slices of a alias b.
func DecodeChangesAnswer(b []byte, a *ChangesAnswer) (err error) {
	d := Decoder{B: b}
	if code := d.Uint8(); code != byte(OK) {
		a.Verdict, err = DecodeVerdict(uint32(code), d.B)
		return err
	}
	a.More = d.Flags(flagMore) != 0
	a.Mark, a.Delay = hlc.Timestamp(d.Uint64()), d.Uvarint()
	copy(a.Digest[:], d.Take(len(a.Digest)))
	a.Last, a.Rows = d.Bytes(), d.Rest()
	return d.end()
}
