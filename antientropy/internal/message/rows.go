package message

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// KeyHash stands for a key in lists. Keys with equal hashes are told apart by their digests.
func KeyHash(key []byte) uint64 { return token.Of(key).Ordinal() }

// Part is keys of a leaf: those after one (nil: from the first) up to and with another
// (nil: to the last); if there are hashes, only the keys that have them.
type Part struct {
	Leaf           record.Leaf
	After, Through []byte
	Hashes         []uint64
}

func (p *Part) append(dst []byte) []byte {
	b := wire.AppendBytes(wire.AppendBytes(p.Leaf.Append(dst), p.After), p.Through)
	return appendUint64s(b, p.Hashes)
}

func (r *reader) part(id token.RangeID) Part {
	p := Part{r.leaf(), r.bytes(), r.bytes(), r.uint64s()}
	r.Require(p.Leaf.Range == id)
	for _, key := range [][]byte{p.After, p.Through} {
		if l, ok := record.LeafOf(key); key != nil && (!ok || l != p.Leaf) {
			r.Bad = true
		}
	}
	return p
}

// Wants returns a function that reports whether a key is meant, given that it lies between After
// and Through.
func (p *Part) Wants() func(key []byte) bool {
	if len(p.Hashes) == 0 {
		return func([]byte) bool { return true }
	}
	set := make(map[uint64]struct{}, len(p.Hashes))
	for _, h := range p.Hashes {
		set[h] = struct{}{}
	}
	return func(key []byte) bool {
		_, ok := set[KeyHash(key)]
		return ok
	}
}

// RowsRequest asks for rows.
type RowsRequest struct {
	Subject
	Parts []Part // in the order in which they are wanted
}

// Encode returns the message.
func (m *RowsRequest) Encode() []byte {
	return appendParts(m.Subject.append([]byte{messageVersion}), m.Parts)
}

func appendParts(dst []byte, parts []Part) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(parts)))
	for i := range parts {
		dst = parts[i].append(dst)
	}
	return dst
}

func (r *reader) parts(id token.RangeID) (parts []Part) {
	for range r.Count(record.LeafSize + 3) {
		parts = append(parts, r.part(id))
	}
	return parts
}

// DecodeRowsRequest reads the message; the error is ErrMessage.
func DecodeRowsRequest(b []byte) (m RowsRequest, err error) {
	r := newReader(b)
	m.Subject = r.subject()
	m.Parts = r.parts(m.ID)
	return m, r.end()
}

// PullRequest asks the peer to ask this node for a page of rows, and to apply them.
type PullRequest struct {
	RowsRequest
	// Whole has it keep back the partitions of which more is to come. Without it the fields below do
	// not travel, and nodes from before CQL can read the message.
	Whole  bool
	Ticket uint64 // of the last answer
	Later  []Part // the first of those that later requests will name
}

// Encode returns the message.
func (m *PullRequest) Encode() []byte {
	b := m.RowsRequest.Encode()
	if m.Whole {
		b = appendParts(binary.AppendUvarint(b, m.Ticket), m.Later)
	}
	return b
}

// DecodePullRequest reads the message; the error is ErrMessage.
func DecodePullRequest(b []byte) (m PullRequest, err error) {
	r := newReader(b)
	m.Subject = r.subject()
	m.Parts = r.parts(m.ID)
	if m.Whole = len(r.B) > 0; m.Whole {
		m.Ticket, m.Later = r.Uvarint(), r.parts(m.ID)
	}
	return m, r.end()
}

// Reached is how far the parts of a request were worked off: those before Done are, and of
// the next one the keys up to and with Through.
type Reached struct {
	Done    int
	Through []byte
}

func (m *Reached) append(dst []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(dst, uint64(m.Done)), m.Through)
}

func (r *reader) reached() Reached { return Reached{int(r.UpTo(bodyMax)), r.bytes()} }

// Rest are the parts that are left. The error is ErrMessage.
func (m *Reached) Rest(parts []Part) ([]Part, error) {
	if m.Done == 0 && m.Through == nil || m.Done > len(parts) || m.Done == len(parts) && m.Through != nil {
		return nil, fmt.Errorf("%w: it makes no progress", ErrMessage)
	}
	rest := parts[m.Done:len(parts):len(parts)]
	if m.Through == nil {
		return rest, nil
	}
	next := rest[0]
	l, ok := record.LeafOf(m.Through)
	if !ok || l != next.Leaf || bytes.Compare(m.Through, next.After) <= 0 || next.Through != nil && bytes.Compare(m.Through, next.Through) > 0 {
		return nil, fmt.Errorf("%w: it makes no progress", ErrMessage)
	}
	next.After = m.Through
	return append([]Part{next}, rest[1:]...), nil
}

// RowsAnswer has entries of key and fragment, in the order of the parts.
type RowsAnswer struct {
	Reached
	Rows []byte
}

// Encode returns the message, with a CRC-32C of the rest.
func (m *RowsAnswer) Encode() []byte {
	b := append(m.Reached.append(make([]byte, 5, 32+len(m.Through)+len(m.Rows))), m.Rows...)
	b[0] = messageVersion
	binary.BigEndian.PutUint32(b[1:], checksum(b[5:]))
	return b
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// DecodeRowsAnswer reads the message; the error is ErrMessage.
func DecodeRowsAnswer(b []byte) (m RowsAnswer, err error) {
	r := newReader(b)
	if sum := r.Take(4); r.Bad || binary.BigEndian.Uint32(sum) != checksum(r.B) {
		return m, fmt.Errorf("%w: %d bytes were corrupted in transit", ErrMessage, len(b))
	}
	m.Reached = r.reached()
	m.Rows, r.B = r.B, nil
	return m, r.end()
}

// groupBytes is about how large groups are.
const groupBytes = 64 << 10

// Checked is the rows of an answer, ready to be stored. Their digests are those of rows that no
// deletion hides.
type Checked struct {
	Groups []wire.Group
	Held   []record.LeafContent // what there is of each part
	Keys   []KeyDigest
}

// Check cuts the rows into groups, and digests them. now is record.Canon's. A peer is not
// believed: the rows have to be asked for, in order, and to be readable. The error is ErrMessage.
func (m *RowsAnswer) Check(parts []Part, now int64) (Checked, error) {
	c := checker{parts: parts, Checked: Checked{Held: make([]record.LeafContent, len(parts))}}
	for i := range c.Held {
		c.Held[i].Oldest, c.Held[i].Expires = record.Never, record.Never
	}
	c.canon.Now = now
	start, count := m.Rows, 0
	for rest := m.Rows; len(rest) > 0; {
		key, fragment, next, err := record.NextEntry(rest)
		if err == nil {
			err = c.check(key, fragment)
		}
		if err != nil {
			return Checked{}, fmt.Errorf("%w: rows: %w", ErrMessage, err)
		}
		if count > 0 && len(start)-len(next) > groupBytes {
			c.Groups = append(c.Groups, wire.Group{Count: count, Entries: start[:len(start)-len(rest)]})
			start, count = rest, 0
		}
		rest = next
		count++
	}
	if count > 0 {
		c.Groups = append(c.Groups, wire.Group{Count: count, Entries: start})
	}
	return c.Checked, nil
}

// checker checks rows that come in the order of parts.
type checker struct {
	Checked
	parts []Part
	canon record.Canon
	at    int // in parts
	wants func([]byte) bool
	last  []byte // the key before, of the same part
}

func (c *checker) check(key, fragment []byte) error {
	k, err := record.ParseKey(key)
	if err != nil {
		return err
	}
	leaf, _ := record.LeafOf(key)
	for c.wants == nil || c.parts[c.at].Leaf != leaf {
		if c.wants != nil {
			c.at++
		}
		if c.at >= len(c.parts) {
			return fmt.Errorf("leaf %+v was not asked for, or not there", leaf)
		}
		c.wants, c.last = c.parts[c.at].Wants(), c.parts[c.at].After
		if err := c.canon.SetHead(nil); err != nil {
			return err
		}
	}
	if p := &c.parts[c.at]; bytes.Compare(key, c.last) <= 0 || p.Through != nil && bytes.Compare(key, p.Through) > 0 || !c.wants(key) {
		return fmt.Errorf("a key that was not asked for, or not there")
	}
	c.last = key
	held := &c.Held[c.at]
	c.canon.Oldest, c.canon.Expires = held.Oldest, held.Expires
	var sum record.Digest
	var counts bool
	if leaf.Space == record.SpaceHeads {
		sum, counts, err = c.canon.Head(key, fragment)
	} else {
		sum, counts, err = c.canon.Row(key, k.Suffix, fragment)
	}
	if held.Bytes += uint64(len(key) + len(fragment)); counts {
		held.Add(sum)
		c.Keys = append(c.Keys, DigestOf(key, sum))
	}
	held.Oldest, held.Expires = c.canon.Oldest, c.canon.Expires
	return err
}

// PullAnswer says how far the peer has pulled.
type PullAnswer struct {
	Reached
	Rows, Bytes uint64
	Ticket      uint64 // stands for the rows that it keeps back; 0: all are synced
}

// Encode returns the message.
func (m *PullAnswer) Encode() []byte {
	b := binary.AppendUvarint(binary.AppendUvarint(m.Reached.append([]byte{messageVersion}), m.Rows), m.Bytes)
	if m.Ticket != 0 {
		b = binary.AppendUvarint(b, m.Ticket)
	}
	return b
}

// DecodePullAnswer reads the message; the error is ErrMessage.
func DecodePullAnswer(b []byte) (m PullAnswer, err error) {
	r := newReader(b)
	m = PullAnswer{Reached: r.reached(), Rows: r.Uvarint(), Bytes: r.Uvarint()}
	if len(r.B) > 0 {
		m.Ticket = r.Uvarint()
		r.Require(m.Ticket != 0)
	}
	return m, r.end()
}
