package wire

import (
	"encoding/binary"
	"math"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// ScanRequest asks a replica to walk some ranges of a table in the order of tokens.
type ScanRequest struct {
	Version     uint64 // as in Group, of all ranges
	Table       uint32
	Ranges      token.Set   // to be walked
	Data        token.Set   // those whose entries are wanted
	First, Last token.Token // inclusive
	After       ScanPosition

	Spans        []record.Span  // of each partition; nil: all
	Columns      record.Columns // nil: all
	Filter       []Condition
	PerPartition int // 0: no limit

	// Indexed is how many of the first conditions of Filter, all on one column, choose the
	// candidates; 0: every row is one. Digests cover candidates only, so that they do not depend on
	// whether a replica has used an index. A raw request gets their keys, without values.
	Indexed int
	// Keys, if not nil, are the only candidates that a raw request gets, with their values. They
	// have the form of ScanPart.Entries.
	Keys []byte

	// SkipWindows are windows whose rows are left out, in ascending order; 0 stands for the rows of a
	// table without windows. It must not be combined with Indexed.
	SkipWindows []uint32
	// SumWindows, if not empty, replaces the walk: the entries of each part are then the WindowSums of
	// these windows, which ascend too.
	SumWindows []uint32

	Count  bool // rows are counted, not sent, and their number has no limit
	Digest bool // each part has one
	// Raw asks for the spans as they are stored, deletions too, to be merged with those of other
	// replicas. Columns, Filter, PerPartition and Count do not apply then.
	Raw   bool
	Limit ScanCost // the walk ends once it has reached any of these
	Now   int64    // unix seconds, the coordinator's
}

// Condition is a schema.Condition on its way.
type Condition struct {
	Column uint16
	Op     uint8
	Key    []byte
	Values [][]byte
}

// ScanPosition is what a walk has passed last.
type ScanPosition struct {
	Partition []byte // nil: nothing
	Suffix    []byte // nil: all of the partition
	Taken     int    // rows of the partition that count against PerPartition
	Bare      bool   // no row of the partition has come, in earlier pages neither
}

// ScanCost measures a walk. Replicas that have the same measure the same.
type ScanCost struct {
	Rows  int // that have passed
	Bytes int // of the answer, roughly
	Looks int // the work, in small rows looked at
}

// ScanAnswer is a replica's answer to a ScanRequest.
type ScanAnswer struct {
	Verdict Verdict
	Parts   []ScanPart // in order; a range in which nothing was found has none
	// Open are the ranges that a limit has kept it from finishing. The first may have a part.
	Open token.Set
	// Missing are ranges that it cannot speak for: something of them cannot be read.
	Missing token.Set
}

// ScanPart is what was found in one range.
type ScanPart struct {
	Range   token.RangeID
	Digest  record.Digest // of all that was walked, whether it has passed or not
	End     ScanPosition
	Cost    ScanCost
	Entries []byte // as package sieve writes and reads them
}

// Flags of a scan, beside flagDigest and flagSpans.
const (
	flagCount   = 1 << 0
	flagRaw     = 1 << 2
	flagColumns = 1 << 3 // Columns is not nil
	flagIndexed = 1 << 5 // Indexed and Keys follow
	flagSkip    = 1 << 6 // SkipWindows is not empty
	flagSums    = 1 << 7 // SumWindows is not empty
)

// AppendScanRequest appends version u64 | table u32 | ranges | data | first i64 | last i64 | now i64 |
// after | limit | per partition | flags u8 | spans? | columns? | (indexed | keys)? | skipped windows? |
// summed windows? | filter.
func AppendScanRequest(dst []byte, q *ScanRequest) []byte {
	dst = binary.BigEndian.AppendUint64(dst, q.Version)
	dst = binary.BigEndian.AppendUint32(dst, q.Table)
	dst = appendSet(appendSet(dst, &q.Ranges), &q.Data)
	for _, n := range [...]int64{int64(q.First), int64(q.Last), q.Now} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(n))
	}
	dst = appendNumber(q.Limit.append(q.After.append(dst)), q.PerPartition)
	dst = append(dst, flag(q.Count, flagCount)|flag(q.Digest, flagDigest)|flag(q.Raw, flagRaw)|
		flag(q.Columns != nil, flagColumns)|flag(q.Spans != nil, flagSpans)|flag(q.Indexed > 0, flagIndexed)|
		flag(len(q.SkipWindows) > 0, flagSkip)|flag(len(q.SumWindows) > 0, flagSums))
	dst = appendSpans(dst, q.Spans)
	if q.Columns != nil {
		dst = appendNumber(dst, len(q.Columns))
	}
	for _, id := range q.Columns {
		dst = binary.BigEndian.AppendUint16(dst, id)
	}
	if q.Indexed > 0 {
		dst = appendOptional(appendNumber(dst, q.Indexed), q.Keys)
	}
	dst = appendWindows(appendWindows(dst, q.SkipWindows), q.SumWindows)
	for _, c := range q.Filter {
		dst = append(binary.BigEndian.AppendUint16(dst, c.Column), c.Op)
		dst = appendNumber(appendOptional(dst, c.Key), len(c.Values))
		for _, v := range c.Values {
			dst = appendOptional(dst, v)
		}
	}
	return dst
}

// DecodeScanRequest is the inverse of AppendScanRequest; slices of q alias b.
func DecodeScanRequest(b []byte, q *ScanRequest) error {
	d := Decoder{B: b}
	q.Version, q.Table, q.Ranges, q.Data = d.Uint64(), d.Uint32(), d.set(), d.set()
	q.First, q.Last, q.Now = token.Token(d.Uint64()), token.Token(d.Uint64()), int64(d.Uint64())
	q.After, q.Limit, q.PerPartition = d.position(), d.cost(), d.number()
	f := d.Flags(flagCount | flagDigest | flagRaw | flagColumns | flagSpans | flagIndexed | flagSkip | flagSums)
	q.Count, q.Digest, q.Raw = f&flagCount != 0, f&flagDigest != 0, f&flagRaw != 0
	if f&flagSpans != 0 {
		q.Spans = d.spans()
	}
	if f&flagColumns != 0 {
		q.Columns = make([]uint16, d.Count(2))
	}
	for i := range q.Columns {
		q.Columns[i] = d.Uint16()
	}
	if f&flagIndexed != 0 {
		q.Indexed, q.Keys = d.number(), d.optional()
		d.Require(q.Indexed > 0)
	}
	if f&flagSkip != 0 {
		q.SkipWindows = d.windows()
	}
	if f&flagSums != 0 {
		q.SumWindows = d.windows()
	}
	for len(d.B) > 0 && !d.Bad {
		c := Condition{Column: d.Uint16(), Op: d.Uint8(), Key: d.optional(), Values: make([][]byte, d.Count(1))}
		for i := range c.Values {
			c.Values[i] = d.optional()
		}
		q.Filter = append(q.Filter, c)
	}
	d.Require(q.Indexed <= len(q.Filter))
	return d.end()
}

// AppendScanAnswer appends open | missing | parts to the end, each: range u16 | digest | end | cost | entries.
func AppendScanAnswer(dst []byte, a *ScanAnswer) []byte {
	dst = appendSet(appendSet(dst, &a.Open), &a.Missing)
	for i := range a.Parts {
		p := &a.Parts[i]
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(p.Range)), p.Digest[:]...)
		dst = AppendBytes(p.Cost.append(p.End.append(dst)), p.Entries)
	}
	return dst
}

// ScanAnswerRoom is no less than what AppendScanAnswer appends.
func ScanAnswerRoom(a *ScanAnswer) int {
	n := 2 * setSize
	for i := range a.Parts {
		p := &a.Parts[i]
		n += 64 + len(p.End.Partition) + len(p.End.Suffix) + len(p.Entries)
	}
	return n
}

// DecodeScanAnswer is the inverse of AppendScanAnswer; slices of a alias b.
func DecodeScanAnswer(b []byte, a *ScanAnswer) error {
	d := Decoder{B: b}
	a.Open, a.Missing = d.set(), d.set()
	for least := token.RangeID(0); len(d.B) > 0 && !d.Bad; {
		p := ScanPart{Range: token.RangeID(d.Uint16())}
		copy(p.Digest[:], d.Take(len(p.Digest)))
		p.End, p.Cost, p.Entries = d.position(), d.cost(), d.Bytes()
		d.Require(least <= p.Range && p.Range < token.Ranges && p.End.Partition != nil)
		a.Parts, least = append(a.Parts, p), p.Range+1
	}
	return d.end()
}

func (p *ScanPosition) append(dst []byte) []byte {
	dst = appendOptional(appendOptional(dst, p.Partition), p.Suffix)
	return append(appendNumber(dst, p.Taken), flag(p.Bare, 1))
}

func (d *Decoder) position() ScanPosition {
	return ScanPosition{Partition: d.optional(), Suffix: d.optional(), Taken: d.number(), Bare: d.Flags(1) != 0}
}

// Add adds the cost of another walk.
func (c *ScanCost) Add(o ScanCost) {
	c.Rows, c.Bytes, c.Looks = c.Rows+o.Rows, c.Bytes+o.Bytes, c.Looks+o.Looks
}

func (c *ScanCost) append(dst []byte) []byte {
	return appendNumber(appendNumber(appendNumber(dst, c.Rows), c.Bytes), c.Looks)
}

func (d *Decoder) cost() ScanCost {
	return ScanCost{Rows: d.number(), Bytes: d.number(), Looks: d.number()}
}

func appendNumber(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(count32(n))) }

func (d *Decoder) number() int { return int(d.UpTo(math.MaxInt32)) }
