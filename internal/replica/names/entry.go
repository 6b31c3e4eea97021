package names

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// prefix begins the keys of all entries: below all tables, whose ids begin at 1.
const prefix = "\x00\x00\x00\x00name/"

// Complete is the key that is there if every partition with rows has its entries.
const Complete = "\x00\x00\x00\x00names complete"

// Verified is the value of Complete if no row was hidden from the search for entries. Releases up to
// 0.5 did not check that. They write an empty value, and read none.
const Verified = "verified"

// Entry is a partition and a window in which it may have rows. Keys sort by table and name;
// the newest window of a name comes first.
type Entry struct {
	Table  uint32
	Name   []byte
	Window uint32
}

// Append appends the entry's key: table u32 | name, 00 as 00 FF | 00 01 | window u32, inverted.
func (e *Entry) Append(dst []byte) []byte {
	dst = append(appendName(dst, e.Table, e.Name), 0, 1)
	return binary.BigEndian.AppendUint32(dst, ^e.Window)
}

func appendName(dst []byte, table uint32, name []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, prefix...), table)
	for {
		at := bytes.IndexByte(name, 0)
		if at < 0 {
			return append(dst, name...)
		}
		dst = append(append(dst, name[:at+1]...), 0xff)
		name = name[at+1:]
	}
}

// Parse reads a key into the entry, whose memory it reuses. The error is record.ErrCorrupt.
func (e *Entry) Parse(key []byte) error {
	rest, ok := bytes.CutPrefix(key, []byte(prefix))
	if !ok || len(rest) < 4+2+4 {
		return fmt.Errorf("names: entry %x: %w", key, record.ErrCorrupt)
	}
	e.Table, e.Name = binary.BigEndian.Uint32(rest), e.Name[:0]
	rest, e.Window = rest[4:len(rest)-4], ^binary.BigEndian.Uint32(rest[len(rest)-4:])
	for {
		at := bytes.IndexByte(rest, 0)
		if at < 0 || at+1 == len(rest) {
			return fmt.Errorf("names: entry %x has no end: %w", key, record.ErrCorrupt)
		}
		e.Name = append(e.Name, rest[:at]...)
		mark := rest[at+1]
		rest = rest[at+2:]
		switch {
		case mark == 1 && len(rest) == 0:
			return nil
		case mark != 0xff:
			return fmt.Errorf("names: entry %x: %w", key, record.ErrCorrupt)
		}
		e.Name = append(e.Name, 0)
	}
}

// AppendBeyond appends the first key after all entries of a name.
func AppendBeyond(dst []byte, table uint32, name []byte) []byte {
	return append(appendName(dst, table, name), 0, 2)
}

// Bounds returns the bounds of the entries of a table whose names begin with some bytes and
// come after a name; an empty one comes before all.
func Bounds(table uint32, begin, after []byte) (lower, upper []byte) {
	lower, upper = appendName(nil, table, begin), appendName(nil, table, begin)
	for i := len(upper) - 1; i >= 0; i-- { // the first key that begins otherwise
		if upper[i]++; upper[i] != 0 {
			upper = upper[:i+1]
			break
		}
	}
	if beyond := AppendBeyond(nil, table, after); len(after) > 0 && bytes.Compare(beyond, lower) > 0 {
		lower = beyond
	}
	return lower, upper
}

// AllBounds returns the bounds of all entries.
func AllBounds() (lower, upper []byte) {
	upper = []byte(prefix)
	upper[len(upper)-1]++
	return []byte(prefix), upper
}

// Token is the hash of the name.
func (e *Entry) Token() token.Token { return token.Of(e.Name) }

// Rows returns what the keys of the rows begin with that the entry tells of.
func (e *Entry) Rows() []byte {
	return record.AppendPartition(record.AppendWindowPrefix(nil, e.Table, e.Window), e.Token(), e.Name)
}
