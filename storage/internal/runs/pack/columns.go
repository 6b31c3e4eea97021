package pack

import (
	"encoding/binary"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// Columns decodes single columns of a pack whose keys end in a timeuuid, and builds no row. Each
// column is decoded once, when it is first asked for, and is valid until the next Open. The errors
// are ErrCorrupt. The zero value is ready, and belongs to one goroutine at a time.
type Columns struct {
	Header Header

	encoded []byte
	// The parts of encoded. Open finds them without decoding them.
	stemsIn, timesIn, valuesIn varint.Reader

	done    decoded
	effort  Effort
	numbers numberReader
	scratch []int64
	short   []byte // the strings that were stored as numbers

	times, rests []int64
	stems        tableReader
	streams      columns.Dictionary
	cells        cellColumns
	whole        Pack
}

// decoded is a set of the parts of a pack.
type decoded uint8

const (
	decodedTimes decoded = 1 << iota
	decodedRests
	decodedStreams
	decodedLayouts
	decodedText
	decodedStrings // their places in the text
	decodedKeys
)

// Effort is what Columns has decoded.
type Effort struct {
	Numbers int
	Strings int // that were located or compared
	Text    int // bytes after decompression
}

// TakeEffort returns the effort since the last call.
func (c *Columns) TakeEffort() Effort {
	effort := c.effort
	c.effort = Effort{}
	return effort
}

// Open turns to a pack, whose bytes must not change until the next Open. It reports whether each
// suffix is a timeuuid between the same two marks. Otherwise only Pack can read the rows, or say
// that they are damaged.
func (c *Columns) Open(encoded []byte, first, last byte) bool {
	c.Release()
	c.encoded, c.done, c.short = encoded, 0, c.short[:0]
	in := varint.NewReader(encoded)
	var err error
	if c.Header, err = readHeader(&in); err != nil || c.Header.Rows == 0 {
		return false
	}
	c.stemsIn = in
	in.Count(c.Header.Rows) // how many stems there are
	skipNumbers(&in)        // and their rows
	skipColumns(&in)
	skipText(&in)

	groups := in.Count(groupsMax)
	skipNumbers(&in)
	layout := in.Bytes()
	numbers, strings := in.Count(numbersMax), in.Count(stringsMax)
	if groups != 1 || numbers != 3 || strings != 0 || string(layout) != string([]byte{suffixTimeUUID, first, last}) {
		return false
	}
	c.timesIn = in
	for range numbers {
		skipNumbers(&in)
	}
	skipText(&in)
	c.valuesIn = in
	return !in.Failed()
}

// Release frees the buffers of a large pack.
func (c *Columns) Release() {
	if c.Header.Size > retainMax {
		*c = Columns{effort: c.effort}
	}
}

// once runs decode, unless it has already decoded a part.
func (c *Columns) once(part decoded, decode func() bool) error {
	if c.done&part != 0 {
		return nil
	}
	if !decode() {
		return ErrCorrupt
	}
	c.done |= part
	return nil
}

// readNumbers reads a column of some length into the memory of another.
func (c *Columns) readNumbers(in *varint.Reader, column []int64, length int) []int64 {
	column = resize(column, length)
	c.numbers.read(in, column)
	c.effort.Numbers += length
	return column
}

// Times returns the first eight bytes of each row's timeuuid, as they stand in its key.
func (c *Columns) Times() ([]int64, error) {
	err := c.once(decodedTimes, func() bool {
		in := c.timesIn
		c.times = c.readNumbers(&in, c.times, c.Header.Rows)
		return !in.Failed()
	})
	return c.times, err
}

// Rests returns the other eight bytes.
func (c *Columns) Rests() ([]int64, error) {
	err := c.once(decodedRests, func() bool {
		in := c.timesIn
		skipNumbers(&in)
		c.rests = c.readNumbers(&in, c.rests, c.Header.Rows)
		c.scratch = c.readNumbers(&in, c.scratch, c.Header.Rows)
		for row, maker := range c.scratch {
			c.rests[row] = c.rests[row]<<makerBits | maker
		}
		return !in.Failed()
	})
	return c.rests, err
}

// Partitions returns the rows' partition keys. It computes no token.
func (c *Columns) Partitions() (columns.Dictionary, error) {
	err := c.once(decodedStreams, c.readPartitions)
	return c.streams, err
}

func (c *Columns) readPartitions() bool {
	in, rows := c.stemsIn, c.Header.Rows
	stems := in.Count(rows)
	if stems == 0 {
		return false
	}
	c.scratch = c.readNumbers(&in, c.scratch, stems)
	c.stems.read(&in, stems, min(c.Header.Size, keyBytesMax))
	c.effort.Strings += 2 * stems
	c.effort.Text += len(c.stems.text)
	d := &c.streams
	d.Values, d.Codes = d.Values[:0], resize(d.Codes, rows)
	rest := d.Codes
	for i, run := range c.scratch {
		if in.Failed() || run < 1 || run > int64(len(rest)) {
			return false
		}
		name, ok := c.partition(&c.stems.groups[c.stems.groupOf[i]], c.stems.rank[i])
		if !ok {
			return false
		}
		d.Values = append(d.Values, name)
		for row := range rest[:run] {
			rest[row] = uint16(i)
		}
		rest = rest[run:]
	}
	return len(rest) == 0
}

// partition returns the partition key of a member of a group of stems.
func (c *Columns) partition(g *groupReader, rank int) (name []byte, ok bool) {
	if g.numbers != 0 || len(g.forms) != 1 {
		return nil, false
	}
	name = c.stringOf(&c.stems, g, 0, rank)
	if len(g.layout) > 0 {
		return name, true
	}
	key, err := record.ParseKey(name) // the stem is raw
	return key.Partition, err == nil
}

// stringOf returns a string of a member of a group, whose strings have been located.
func (c *Columns) stringOf(t *tableReader, g *groupReader, field, rank int) []byte {
	n, form := g.columns[(g.numbers+field)*g.count+rank], g.forms[field]
	if form.inText() {
		return t.text[n>>32:][:uint32(n):uint32(n)]
	}
	var space [widthMax]byte
	c.short = append(c.short, form.restore(&space, n)...)
	return slices.Clip(c.short[len(c.short)-int(form.width):])
}

// Keys returns the pack with its keys decoded. Its values must be read through Value.
func (c *Columns) Keys() (*Pack, error) {
	err := c.once(decodedKeys, func() bool {
		if c.whole.Decode(c.encoded) != nil {
			return false
		}
		c.effort.Numbers += 4 * c.whole.Len()
		c.effort.Strings += 2 * len(c.whole.runs)
		return c.whole.Len() > 0
	})
	return &c.whole, err
}

// Value is Pack.Value, but does not decompress the text a second time.
func (c *Columns) Value(row int) ([]byte, error) {
	p, err := c.Keys()
	if err != nil {
		return nil, err
	}
	if !p.opened {
		if err := c.once(decodedText, c.readText); err != nil {
			return nil, err
		}
		p.values.text, p.values.hasText = append(p.values.text[:0], c.cells.table.text...), true
		c.effort.Numbers += 3 * p.Len()
		c.effort.Strings += 2 * p.Len()
	}
	return p.Value(row)
}

// writtenAt returns what originKeyTime adds to the timestamps of a row, given its number in Times.
func writtenAt(time int64) int64 {
	var suffix [timeSuffixSize]byte
	binary.BigEndian.PutUint64(suffix[1:], uint64(time))
	return keyTime(suffix[:])
}

// RowsMax is the most rows that a pack can have.
const RowsMax = rowsMax
