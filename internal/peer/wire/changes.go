package wire

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// ChangesKind is the kind of the control call that has a ChangesRequest as its body, and is
// answered with a ChangesAnswer.
const ChangesKind = "changes"

// flagDeletions marks a ChangesRequest for Deletions, and its answer.
const flagDeletions = 1 << 2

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
	// Deletions asks only for the answer's DeletionAge.
	Deletions bool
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
	// DeletionAge is for how long no event of the ranges and the prefix was deleted; 0: the request has not asked.
	DeletionAge time.Duration
}

// AppendChangesRequest appends version u64 | table u32 | ranges 128 | flags u8 | after i64 | to i64 | rows u32 |
// bytes u32 | now i64 | partition | prefix | from.
func AppendChangesRequest(dst []byte, q *ChangesRequest) []byte {
	dst = binary.BigEndian.AppendUint64(dst, q.Version)
	dst = binary.BigEndian.AppendUint32(dst, q.Table)
	for _, word := range q.Ranges {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}
	dst = append(dst, flag(q.Digest, flagDigest)|flag(q.Deletions, flagDeletions))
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
	flags := d.Flags(flagDigest | flagDeletions)
	q.Digest, q.Deletions = flags&flagDigest != 0, flags&flagDeletions != 0
	q.After, q.To = hlc.Timestamp(d.Uint64()), hlc.Timestamp(d.Uint64())
	q.MaxRows, q.MaxBytes = d.count(), d.count()
	q.Now = int64(d.Uint64())
	q.Partition, q.Prefix, q.From = d.Bytes(), d.Bytes(), d.Bytes()
	return d.end()
}

// AppendChangesAnswer appends code u8, and then version u64 | detail of a refusal; or flags u8 | mark i64 |
// delay uvarint | deletion age uvarint, if flagged | digest | last | rows to the end.
func AppendChangesAnswer(dst []byte, a *ChangesAnswer) []byte {
	if dst = append(dst, byte(a.Verdict.Code)); a.Verdict.Code != OK {
		return AppendVerdict(dst, a.Verdict)
	}
	dst = append(dst, flag(a.More, flagMore)|flag(a.DeletionAge > 0, flagDeletions))
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.Mark))
	dst = binary.AppendUvarint(dst, a.Delay)
	if a.DeletionAge > 0 {
		dst = binary.AppendUvarint(dst, uint64(a.DeletionAge))
	}
	return append(AppendBytes(append(dst, a.Digest[:]...), a.Last), a.Rows...)
}

// DecodeChangesAnswer is the inverse of AppendChangesAnswer; slices of a alias b.
func DecodeChangesAnswer(b []byte, a *ChangesAnswer) (err error) {
	d := Decoder{B: b}
	if code := d.Uint8(); code != byte(OK) {
		a.Verdict, err = DecodeVerdict(uint32(code), d.B)
		return err
	}
	flags := d.Flags(flagMore | flagDeletions)
	a.More = flags&flagMore != 0
	a.Mark, a.Delay = hlc.Timestamp(d.Uint64()), d.Uvarint()
	if flags&flagDeletions != 0 {
		a.DeletionAge = time.Duration(d.UpTo(math.MaxInt64))
		d.Require(a.DeletionAge > 0)
	}
	copy(a.Digest[:], d.Take(len(a.Digest)))
	a.Last, a.Rows = d.Bytes(), d.Rest()
	return d.end()
}
