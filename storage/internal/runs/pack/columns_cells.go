package pack

import (
	"encoding/binary"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/format/words"
)

// This file has the methods of Columns that read values.

// cellColumns is the table of a pack's values, without the numbers that only a whole row needs.
type cellColumns struct {
	table  tableReader
	origin byte
	textIn varint.Reader
	hits   []int
}

// expiryNumbers is how many numbers give the expiry of a plain row: its base, TTL and expiry.
const expiryNumbers = 3

// readLayouts reads all that precedes the text.
func (c *Columns) readLayouts() bool {
	in, t := c.valuesIn, &c.cells.table
	c.cells.origin = byte(in.Count(originKeyTime))
	t.readMembers(&in, c.Header.Rows)
	c.effort.Numbers += c.Header.Rows / 2
	for i := 0; i < len(t.groups) && !in.Failed(); i++ {
		c.readGroup(&in, &t.groups[i])
	}
	c.cells.textIn = in
	return !in.Failed()
}

// readGroup is tableReader.readGroup, but keeps only the numbers that give an expiry.
func (c *Columns) readGroup(in *varint.Reader, g *groupReader) {
	g.layout = in.Bytes()
	numbers, strings := in.Count(numbersMax), in.Count(stringsMax)
	g.numbers = 0
	if isPlain(g.layout) && g.layout[0]&rowExpiring != 0 {
		g.numbers = expiryNumbers
	}
	if g.count == 0 || numbers < g.numbers || strings != stringsOf(g.layout) {
		in.Fail()
		return
	}
	g.forms = resize(g.forms, strings)
	g.columns = resize(g.columns, g.count*(g.numbers+strings))
	for field := range g.numbers {
		c.readNumbers(in, g.column(field), g.count)
	}
	for range numbers - g.numbers {
		skipNumbers(in)
	}
	for field := range g.forms {
		g.forms[field] = readStringForm(in)
		if g.forms[field].kind != stringsTerminated {
			c.readNumbers(in, g.column(g.numbers+field), g.count)
		}
	}
}

func (c *Columns) readText() bool {
	if c.once(decodedLayouts, c.readLayouts) != nil {
		return false
	}
	in, t := c.cells.textIn, &c.cells.table
	t.text, _ = readText(&in, t.text, textMax(c.Header.Rows, c.Header.Size))
	c.effort.Text += len(t.text)
	return in.Done()
}

func (c *Columns) locateStrings() bool {
	if c.once(decodedText, c.readText) != nil {
		return false
	}
	t := &c.cells.table
	end, ok := locateStrings(t.groups, t.text)
	c.effort.Strings += 2 * c.Header.Rows
	return ok && end == len(t.text)
}

// isPlain reports whether a layout is that of a live row without a tombstone, whose cells are single
// values that expire with the row. Until then, a reader sees each cell as it is stored.
func isPlain(layout []byte) bool {
	if len(layout)%cellLayoutSize != 1 || layout[0]&^rowExpiring != rowLive {
		return false
	}
	for cells := layout[1:]; len(cells) > 0; cells = cells[cellLayoutSize:] {
		if cells[2]&^(cellOwnTime|cellPlace|cellValue) != 0 {
			return false
		}
	}
	return true
}

// stringsOf returns how many strings an entry of a layout has, or -1 if no writer makes that layout.
func stringsOf(layout []byte) (strings int) {
	switch {
	case len(layout) == 0:
		return 1
	case len(layout)%cellLayoutSize != 1:
		return -1
	}
	for cells := layout[1:]; len(cells) > 0; cells = cells[cellLayoutSize:] {
		strings += stringsOfCell(cells[2])
	}
	return strings
}

func stringsOfCell(flags byte) (strings int) {
	if flags&(cellPlace|cellPath) == cellPath {
		strings++
	}
	if flags&cellValue != 0 {
		strings++
	}
	return strings
}

// fieldOf returns which string of a layout holds the value of a column, or -1 if the column has no
// value. The only string of a raw entry holds all columns.
func fieldOf(layout []byte, column uint16) (field int) {
	if len(layout) == 0 {
		return 0
	}
	for cells := layout[1:]; len(cells) > 0; cells = cells[cellLayoutSize:] {
		if binary.BigEndian.Uint16(cells) == column && cells[2]&(cellPlace|cellPath|cellValue) == cellValue {
			return field
		}
		field += stringsOfCell(cells[2])
	}
	return -1
}

// fieldsOf returns fieldOf for each group, and whether any of these strings is in the text.
func (t *tableReader) fieldsOf(column uint16) (fields [groupsMax]int16, inText bool) {
	for i := range t.groups {
		g := &t.groups[i]
		field := fieldOf(g.layout, column)
		fields[i] = int16(field)
		inText = inText || field >= 0 && g.forms[field].inText()
	}
	return fields, inText
}

// AppendIrregular appends those of some rows that are not plain, or have expired at a Unix second.
func (c *Columns) AppendIrregular(dst, rows []uint16, now int64) ([]uint16, error) {
	if err := c.once(decodedLayouts, c.readLayouts); err != nil {
		return dst, err
	}
	t := &c.cells.table
	var plain [groupsMax]bool
	lasting := true
	for i := range t.groups {
		plain[i] = isPlain(t.groups[i].layout)
		lasting = lasting && plain[i] && t.groups[i].numbers == 0
	}
	if lasting {
		return dst, nil
	}
	times, err := c.Times()
	if err != nil {
		return dst, err
	}
	for _, row := range rows {
		group := t.groupOf[row]
		g := &t.groups[group]
		if !plain[group] || g.numbers > 0 && g.expiry(t.rank[row], originOf(c.cells.origin, writtenAt(times[row]))) <= now {
			dst = append(dst, row)
		}
	}
	return dst, nil
}

// expiry is fieldReader.expiry for a member of a group of plain rows that expire.
func (g *groupReader) expiry(rank int, origin int64) int64 {
	base, ttl := g.column(0)[rank]+origin, uint32(g.column(1)[rank])
	return g.column(2)[rank] + int64(ttl) + base/microsPerSec
}

// Cells returns the values of a column by row, in the memory of values. It sets them only for some
// rows, which must be plain. It decompresses the text only if that holds the column.
func (c *Columns) Cells(values [][]byte, rows []uint16, column uint16) ([][]byte, error) {
	if err := c.once(decodedLayouts, c.readLayouts); err != nil {
		return values, err
	}
	t := &c.cells.table
	fields, inText := t.fieldsOf(column)
	if inText {
		if err := c.once(decodedStrings, c.locateStrings); err != nil {
			return values, err
		}
	}
	values = resize(values, c.Header.Rows)
	clear(values)
	for _, row := range rows {
		if group := t.groupOf[row]; fields[group] >= 0 {
			values[row] = c.stringOf(t, &t.groups[group], int(fields[group]), t.rank[row])
		}
	}
	c.effort.Strings += len(rows)
	return values, nil
}

// KeepMatches removes from some rows, in place, those whose value in a column does not satisfy a set
// of words. The rows need not be plain.
//
// One search of the whole text costs far less than a search of each row, and in most packs finds nothing.
func (c *Columns) KeepMatches(rows []uint16, column uint16, set *words.Set) ([]uint16, error) {
	if err := c.once(decodedText, c.readText); err != nil {
		return rows, err
	}
	t := &c.cells.table
	fields, _ := t.fieldsOf(column)
	hits, exact := set.AppendHits(c.cells.hits[:0], t.text)
	c.cells.hits = hits
	if exact && len(hits) == 0 && !t.hasNumbersFor(&fields, set) {
		return rows[:0], nil
	}
	if err := c.once(decodedStrings, c.locateStrings); err != nil {
		return rows, err
	}
	kept := rows[:0]
	for _, row := range rows {
		g, field, rank := &t.groups[t.groupOf[row]], int(fields[t.groupOf[row]]), t.rank[row]
		if field < 0 {
			continue
		}
		searched := exact && g.forms[field].inText()
		if searched && !hasHit(hits, g.column(g.numbers + field)[rank]) {
			continue
		}
		if searched && len(set.Groups()) == 1 || set.MayOccurIn(c.stringOf(t, g, field, rank)) {
			kept = append(kept, row)
		}
	}
	c.effort.Strings += len(rows)
	return kept, nil
}

// hasNumbersFor reports whether some fields are stored as numbers, and are long enough for a set of words.
func (t *tableReader) hasNumbersFor(fields *[groupsMax]int16, set *words.Set) bool {
	for i := range t.groups {
		if field := fields[i]; field >= 0 && int(t.groups[i].forms[field].width) >= set.Shortest() {
			return true
		}
	}
	return false
}

// hasHit reports whether one of some sorted offsets lies in a string that has been located.
func hasHit(hits []int, located int64) bool {
	start := int(located >> 32)
	next, _ := slices.BinarySearch(hits, start)
	return next < len(hits) && hits[next] < start+int(uint32(located))
}
