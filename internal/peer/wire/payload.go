package wire

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Payloads of items. Byte strings are their length and the bytes; the last one
// of a payload goes to its end without a length. Flags that are not known are refused.

// ErrPayload says that bytes are not what their kind promises.
var ErrPayload = errors.New("item does not match its kind's layout")

const groupHeaderSize = 21 // without an owner

const (
	flagTarget    = 1 << 0 // group
	flagPlace     = 1 << 1 // group
	flagBatch     = 1 << 2 // group
	flagOrdered   = 1 << 3 // group
	flagTTLClock  = 1 << 4 // group
	flagBlocks    = 1 << 5 // group
	flagReplayed  = 1 << 6 // group
	flagReverse   = 1 << 0 // read
	flagDigest    = 1 << 1 // read
	flagStart     = 1 << 2 // read: Start is not nil
	flagEnd       = 1 << 3 // read: End is not nil
	flagSpans     = 1 << 4 // read, scan: Spans is not nil
	flagInSlice   = 1 << 5 // read: record.TombstonesInSlice
	flagOverRows  = 1 << 6 // read: record.TombstonesOverRows
	flagFilter    = 1 << 2 // list
	flagUnread    = 1 << 1 // list
	flagDetails   = 1 << 0 // list
	flagMore      = 1 << 0 // answers
	flagHasDigest = 1 << 1 // read answer
	flagMissing   = 1 << 1 // list answer
	flagAbout     = 1 << 0 // outline
)

// GroupSize is the length of a group's payload.
func GroupSize(g *Group) int {
	n := groupHeaderSize + len(g.Entries)
	if g.Target != (ring.NodeID{}) {
		n += len(g.Target)
	}
	if g.Place > 0 {
		n += 8
	}
	if g.Batch.ID != 0 {
		n += 8 + 1
	}
	if g.TTLClock > 0 {
		n += 8
	}
	if len(g.Blocks) > 0 {
		n += 4 + 4
	}
	for _, block := range g.Blocks {
		n += BytesSize(block)
	}
	return n
}

// AppendGroup appends version u64 | born i64 | count u32 | flags u8 | target? |
// place i64? | (batch u64, level u8)? | TTL clock i64? | (packed bytes u32, count u32, blocks)? | entries.
func AppendGroup(dst []byte, g *Group) []byte {
	held := g.Target != (ring.NodeID{})
	dst = binary.BigEndian.AppendUint64(dst, g.Version)
	dst = binary.BigEndian.AppendUint64(dst, uint64(g.Born))
	dst = binary.BigEndian.AppendUint32(dst, uint32(g.Count))
	dst = append(dst, flag(held, flagTarget)|flag(g.Place > 0, flagPlace)|flag(g.Batch.ID != 0, flagBatch)|
		flag(g.Ordered, flagOrdered)|flag(g.TTLClock > 0, flagTTLClock)|flag(len(g.Blocks) > 0, flagBlocks)|flag(g.Replayed, flagReplayed))
	if held {
		dst = append(dst, g.Target[:]...)
	}
	if g.Place > 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(g.Place))
	}
	if g.Batch.ID != 0 {
		dst = append(binary.BigEndian.AppendUint64(dst, g.Batch.ID), g.Batch.Level)
	}
	if g.TTLClock > 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(g.TTLClock))
	}
	if len(g.Blocks) > 0 {
		dst = binary.BigEndian.AppendUint32(dst, uint32(g.PackedBytes))
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(g.Blocks)))
	}
	for _, block := range g.Blocks {
		dst = AppendBytes(dst, block)
	}
	return append(dst, g.Entries...)
}

// DecodeGroup is the inverse of AppendGroup; Entries and Blocks alias b.
func DecodeGroup(b []byte) (Group, error) {
	d := Decoder{B: b}
	g := Group{Version: d.Uint64(), Born: hlc.Timestamp(d.Uint64()), Count: int(d.Uint32())}
	f := d.Flags(flagTarget | flagPlace | flagBatch | flagOrdered | flagTTLClock | flagBlocks | flagReplayed)
	g.Ordered = f&flagOrdered != 0
	g.Replayed = f&flagReplayed != 0
	if f&flagTarget != 0 {
		copy(g.Target[:], d.Take(len(g.Target)))
		d.Require(g.Target != (ring.NodeID{}))
	}
	if f&flagPlace != 0 {
		g.Place = hlc.Timestamp(d.Uint64())
		d.Require(g.Place > 0)
	}
	if f&flagBatch != 0 {
		g.Batch = Batch{ID: d.Uint64(), Level: d.Uint8()}
		d.Require(g.Batch.ID != 0 && f == flagBatch)
	}
	if f&flagTTLClock != 0 {
		g.TTLClock = hlc.Timestamp(d.Uint64())
		d.Require(g.TTLClock > 0)
	}
	if f&flagBlocks != 0 {
		g.PackedBytes, g.Blocks = d.count(), d.blocks()
		d.Require(g.PackedBytes > 0 && g.PackedBytes <= bulk.Threshold)
		d.Require(f&flagTarget == 0) // a hint would lose them
	}
	g.Entries = d.B
	forgets := g.Batch.ID != 0 && len(g.Entries) == 0
	// An entry has at least its two lengths.
	if d.Bad || g.Count == 0 && !forgets || g.Count > g.Bytes()/2 {
		return Group{}, ErrPayload
	}
	return g, nil
}

// blocks takes at least one block.
func (d *Decoder) blocks() (blocks [][]byte) {
	count := d.count()
	d.Require(count > 0)
	for len(blocks) < count && !d.Bad {
		block := d.Bytes()
		d.Require(len(block) > 0)
		blocks = append(blocks, block)
	}
	return blocks
}

// A verdict's reason is the first byte of its version.
const (
	reasonShift = 56
	versionMask = 1<<reasonShift - 1
)

// AppendVerdict appends version u64 | detail for StaleCatalog, and reason u8 | version u56 | detail
// for the other codes. The code is the item's argument.
func AppendVerdict(dst []byte, v Verdict) []byte {
	head := v.Version
	if v.Code != StaleCatalog {
		head = uint64(v.Reason)<<reasonShift | v.Version&versionMask
	}
	dst = binary.BigEndian.AppendUint64(dst, head)
	return append(dst, v.Detail...)
}

// DecodeVerdict is the inverse of AppendVerdict. It accepts the codes that may
// travel, except OK.
func DecodeVerdict(code uint32, b []byte) (Verdict, error) {
	if code == uint32(OK) || code > uint32(TooLarge) || len(b) < 8 || len(b) > 8+DetailMax {
		return Verdict{}, ErrPayload
	}
	v := Verdict{Code: Code(code), Version: binary.BigEndian.Uint64(b), Detail: string(b[8:])}
	if v.Code != StaleCatalog {
		v.Reason = Reason(b[0])
		v.Version &= versionMask
	}
	return v, nil
}

// DetailMax bounds the detail of a verdict on the wire.
const DetailMax = 1 << 10

// count reads what count32 wrote: what does not fit an int32 was not.
func (d *Decoder) count() int {
	n := d.Uint32()
	d.Require(n <= math.MaxInt32)
	return int(n)
}

// end reports a shortage, or bytes that nobody consumed.
func (d *Decoder) end() error {
	if !d.Whole() {
		return ErrPayload
	}
	return nil
}

// count32 clamps a limit to what the wire carries; negative is none.
func count32(n int) uint32 {
	return uint32(min(max(n, 0), math.MaxInt32))
}

func flag(on bool, bit byte) byte {
	if on {
		return bit
	}
	return 0
}

// AppendReadRequest appends version u64 | table u32 | flags u8 | rows u32 |
// bytes u32 | now i64 | partition | start? | end? | spans?.
func AppendReadRequest(dst []byte, q *ReadRequest) []byte {
	dst = binary.BigEndian.AppendUint64(dst, q.Version)
	dst = binary.BigEndian.AppendUint32(dst, q.Table)
	dst = append(dst, flag(q.Reverse, flagReverse)|flag(q.Digest, flagDigest)|
		flag(q.Start != nil, flagStart)|flag(q.End != nil, flagEnd)|flag(q.Spans != nil, flagSpans)|
		flag(q.Tombstones == record.TombstonesInSlice, flagInSlice)|flag(q.Tombstones == record.TombstonesOverRows, flagOverRows))
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxRows))
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxBytes))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.Now))
	dst = AppendBytes(dst, q.Partition)
	if q.Start != nil {
		dst = AppendBytes(dst, q.Start)
	}
	if q.End != nil {
		dst = AppendBytes(dst, q.End)
	}
	return appendSpans(dst, q.Spans)
}

// appendSpans appends count uvarint | for each: start | optional end. Of nil it appends nothing.
func appendSpans(dst []byte, spans []record.Span) []byte {
	if spans == nil {
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(len(spans)))
	for _, s := range spans {
		dst = appendOptional(AppendBytes(dst, s.Start), s.End)
	}
	return dst
}

func (d *Decoder) spans() []record.Span {
	spans := make([]record.Span, d.Count(2))
	for i := range spans {
		spans[i] = record.Span{Start: d.Bytes(), End: d.optional()}
	}
	return spans
}

// appendOptional appends bytes of which nil differs from empty: 0, or 1 and the bytes.
func appendOptional(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0)
	}
	return AppendBytes(append(dst, 1), b)
}

func (d *Decoder) optional() []byte {
	if d.Flags(1) == 0 {
		return nil
	}
	return d.Bytes()
}

// ReadRequestSize is the length of what AppendReadRequest appends.
func ReadRequestSize(q *ReadRequest) int {
	n := 29 + BytesSize(q.Partition) + len(appendSpans(nil, q.Spans))
	if q.Start != nil {
		n += BytesSize(q.Start)
	}
	if q.End != nil {
		n += BytesSize(q.End)
	}
	return n
}

// DecodeReadRequest is the inverse of AppendReadRequest; slices of q alias b.
func DecodeReadRequest(b []byte, q *ReadRequest) error {
	d := Decoder{B: b}
	q.Version, q.Table = d.Uint64(), d.Uint32()
	f := d.Flags(flagReverse | flagDigest | flagStart | flagEnd | flagSpans | flagInSlice | flagOverRows)
	q.Reverse, q.Digest = f&flagReverse != 0, f&flagDigest != 0
	switch f & (flagInSlice | flagOverRows) {
	case 0:
		q.Tombstones = record.AllTombstones
	case flagInSlice:
		q.Tombstones = record.TombstonesInSlice
	case flagOverRows:
		q.Tombstones = record.TombstonesOverRows
	default:
		return ErrPayload
	}
	q.MaxRows, q.MaxBytes = d.count(), d.count()
	q.Now = int64(d.Uint64())
	q.Partition = d.Bytes()
	if f&flagStart != 0 {
		q.Start = d.Bytes()
	}
	if f&flagEnd != 0 {
		q.End = d.Bytes()
	}
	if f&flagSpans != 0 {
		q.Spans = d.spans()
	}
	return d.end()
}

// AppendReadAnswer appends flags u8 | live u32 | digest? | head | rows to the end.
func AppendReadAnswer(dst []byte, a *ReadAnswer) []byte {
	hasDigest := a.Digest != record.Digest{}
	dst = append(dst, flag(a.More, flagMore)|flag(hasDigest, flagHasDigest))
	dst = binary.BigEndian.AppendUint32(dst, count32(a.Live))
	if hasDigest {
		dst = append(dst, a.Digest[:]...)
	}
	dst = AppendBytes(dst, a.Head)
	return append(dst, a.Rows...)
}

// DecodeReadAnswer is the inverse of AppendReadAnswer; slices of a alias b.
func DecodeReadAnswer(b []byte, a *ReadAnswer) error {
	d := Decoder{B: b}
	f := d.Flags(flagMore | flagHasDigest)
	a.More = f&flagMore != 0
	a.Live = d.count()
	if f&flagHasDigest != 0 {
		copy(a.Digest[:], d.Take(len(a.Digest)))
		d.Require(a.Digest != record.Digest{}) // none is said by the flag
	}
	a.Head = d.Bytes()
	a.Rows = d.Rest()
	return d.end()
}

// AppendListRequest appends version u64 | table u32 | ranges | flags u8 | rows u32 | now i64 | prefix | after,
// and with a filter: filter | start | end.
func AppendListRequest(dst []byte, q *ListRequest) []byte {
	dst = binary.BigEndian.AppendUint64(dst, q.Version)
	dst = binary.BigEndian.AppendUint32(dst, q.Table)
	dst = appendSet(dst, &q.Ranges)
	dst = append(dst, flag(q.Details, flagDetails)|flag(q.Unread, flagUnread)|flag(len(q.Filter) > 0, flagFilter))
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxRows))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.Now))
	dst = AppendBytes(AppendBytes(dst, q.Prefix), q.After)
	if len(q.Filter) == 0 {
		return dst
	}
	return AppendBytes(AppendBytes(AppendBytes(dst, q.Filter), q.Span.Start), q.Span.End)
}

// ListRequestSize is the length of what AppendListRequest appends.
func ListRequestSize(q *ListRequest) int {
	size := 25 + setSize + BytesSize(q.Prefix) + BytesSize(q.After)
	if len(q.Filter) == 0 {
		return size
	}
	return size + BytesSize(q.Filter) + BytesSize(q.Span.Start) + BytesSize(q.Span.End)
}

// DecodeListRequest is the inverse of AppendListRequest; slices of q alias b.
func DecodeListRequest(b []byte, q *ListRequest) error {
	d := Decoder{B: b}
	q.Version, q.Table, q.Ranges = d.Uint64(), d.Uint32(), d.set()
	f := d.Flags(flagDetails | flagUnread | flagFilter)
	q.Details, q.Unread = f&flagDetails != 0, f&flagUnread != 0
	q.MaxRows, q.Now = d.count(), int64(d.Uint64())
	q.Prefix, q.After = d.Bytes(), d.Bytes()
	q.Filter, q.Span = nil, record.Span{}
	if f&flagFilter != 0 {
		q.Filter = d.Bytes()
		d.Require(len(q.Filter) > 0) // none is said by the flag
		if start := d.Bytes(); len(start) > 0 {
			q.Span.Start = start
		}
		if end := d.Bytes(); len(end) > 0 {
			q.Span.End = end
		}
	}
	return d.end()
}

// AppendListAnswer appends flags u8 | missing? | through | names to the end.
func AppendListAnswer(dst []byte, a *ListAnswer) []byte {
	dst = append(dst, flag(a.More, flagMore)|flag(!a.Missing.Empty(), flagMissing))
	if !a.Missing.Empty() {
		dst = appendSet(dst, &a.Missing)
	}
	return append(AppendBytes(dst, a.Through), a.Names...)
}

// DecodeListAnswer is the inverse of AppendListAnswer; slices of a alias b.
func DecodeListAnswer(b []byte, a *ListAnswer) error {
	d := Decoder{B: b}
	f := d.Flags(flagMore | flagMissing)
	a.More = f&flagMore != 0
	if f&flagMissing != 0 {
		a.Missing = d.set()
		d.Require(!a.Missing.Empty()) // none is said by the flag
	}
	a.Through, a.Names = d.Bytes(), d.Rest()
	return d.end()
}

// Append appends flags u8 | rows uvarint | bytes uvarint | last to the end.
func (o *Outline) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, flag(o.About, flagAbout)), o.Rows)
	return append(binary.AppendUvarint(dst, o.Bytes), o.Last...)
}

// DecodeOutline is the inverse of Outline.Append; slices of o alias b.
func DecodeOutline(b []byte, o *Outline) error {
	d := Decoder{B: b}
	o.About = d.Flags(flagAbout) != 0
	o.Rows, o.Bytes, o.Last = d.Uvarint(), d.Uvarint(), d.Rest()
	return d.end()
}

const setSize = token.Ranges / 8

func appendSet(dst []byte, s *token.Set) []byte {
	for _, word := range s {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}
	return dst
}

func (d *Decoder) set() (s token.Set) {
	for i := range s {
		s[i] = d.Uint64()
	}
	return s
}
