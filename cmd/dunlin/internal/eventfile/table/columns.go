package table

import (
	"cmp"
	"slices"
	"strings"
)

// A column is numbers if all its cells are numbers under one decimal mark, and else text. So a field has one
// type in all events, and a cell such as 52.517 is read by the mark that its neighbors show. Empty cells say nothing.

// marks is a set of decimal marks.
type marks uint8

const (
	pointMark marks = 1 << iota
	commaMark
	bothMarks = pointMark | commaMark
)

// sample is a cell for a message.
type sample struct {
	text string
	line int
}

// column is what the cells of one column have shown so far.
type column struct {
	possible    marks // under which each cell is a number; 0: the column is text
	hasFraction bool  // a cell is a number under only one mark, and has that mark
	mayBePhones bool
	hasQuantity bool

	hasShortNumber, hasInternationalNumber bool

	// undecided are the separators of the cells that have another value under each mark, such as 1.234.
	undecided      marks
	firstUndecided sample

	numbers, texts int    // of its cells, each judged alone
	firstText      sample // the cell that has made the column text
	isSettled      bool   // rows with numbers in this column may have been stored
}

type columns []column

func newColumns(count int, flag Decimal) columns {
	if flag == NoNumbers {
		return make(columns, count)
	}
	return slices.Repeat(columns{{possible: bothMarks}}, count)
}

func (all columns) add(cells []string, line int) {
	for i, cell := range cells {
		if cell = strings.TrimSpace(cell); cell != "" {
			all[i].add(sample{cell, line})
		}
	}
}

func (c *column) add(cell sample) {
	var possible marks
	withPoint, withComma := Point.plain(cell.text), Comma.plain(cell.text)
	if withPoint != "" {
		possible |= pointMark
	}
	if withComma != "" {
		possible |= commaMark
	}
	if possible == 0 {
		c.texts++
	} else {
		c.numbers++
	}
	if c.possible == 0 {
		return
	}
	c.possible &= possible
	if c.possible == 0 {
		c.firstText = cell
		return
	}
	if possible == commaMark {
		c.firstText = cmp.Or(c.firstText, cell) // if settle finds the comma unlikely
	}
	switch {
	case possible != bothMarks:
		c.hasFraction = c.hasFraction || strings.Contains(withPoint+withComma, ".")
	case withPoint != withComma:
		c.firstUndecided = cmp.Or(c.firstUndecided, cell)
		if strings.Contains(cell.text, ",") {
			c.undecided |= commaMark
		} else {
			c.undecided |= pointMark
		}
	}
	if !c.mayBePhones && mayBePhoneNumber(cell.text) {
		c.mayBePhones, c.firstText = true, cell
	}
	c.hasQuantity = c.hasQuantity || isQuantity(cell.text)
	c.hasShortNumber = c.hasShortNumber || isShortNumber(cell.text)
	c.hasInternationalNumber = c.hasInternationalNumber || isInternationalNumber(cell.text)
}

// decimal is how the column's cells are read. It must have been settled.
func (c *column) decimal() Decimal {
	switch c.possible {
	case 0:
		return NoNumbers
	case commaMark:
		return Comma
	}
	return Point
}

// convention is what a table as a whole says of its decimal mark.
type convention struct {
	flag  Decimal
	shown marks // by the fractions of its columns
	// mayHaveCommas says that 1.234 may be over a thousand. Semicolons separate the columns where the comma is the decimal mark.
	mayHaveCommas bool
	// hasOnlyCommas says that 1,234 is a fraction. Where commas separate the columns, 8,10 may be a list, and shows nothing.
	hasOnlyCommas bool
	// hasPointGroups says that a column has cells such as 1.234.567, beside which 1.234 may be over a thousand.
	hasPointGroups bool
}

func (all columns) convention(flag Decimal, h *header) convention {
	table, delimiter := convention{flag: flag}, h.delimiter
	for i := range all {
		isClock := len(h.time) > 1 && slices.Contains(h.time, i) // such as 10.30
		if all[i].hasFraction && !isClock {
			table.shown |= all[i].possible
		}
		table.hasPointGroups = table.hasPointGroups || (all[i].possible == commaMark && !all[i].hasFraction)
	}
	table.mayHaveCommas = flag == Comma
	if flag == UnknownDecimal {
		table.mayHaveCommas = table.shown&commaMark != 0 || (delimiter == ';' && table.shown == 0)
		table.hasOnlyCommas = table.shown == commaMark && delimiter != ','
	}
	return table
}

// settle decides how the cells so far are read. It reports false if they have two readings, and takes the point then.
//
// Other columns can show that a separator is the decimal mark, but not that it separates thousands:
// a table with fares such as 12,50 may have latitudes such as 52.517.
func (c *column) settle(table convention) bool {
	switch {
	case c.possible == commaMark && !table.mayHaveCommas: // such as the version 1.100.200, or the list 8,10 under --decimal point
		c.possible = 0
	case c.possible == 0 || c.hasFraction:
	case c.mayBePhones && !c.hasQuantity && (c.hasInternationalNumber || !c.hasShortNumber):
		c.possible = 0
	case c.possible != bothMarks || c.undecided == 0:
	case table.flag == Comma, c.undecided == commaMark && table.hasOnlyCommas:
		c.possible = commaMark
	default:
		c.possible = pointMark
		mayBeThousands := table.mayHaveCommas || (table.hasPointGroups && table.shown == 0)
		return table.flag == Point || (c.undecided == pointMark && !mayBeThousands)
	}
	return true
}

// settleColumns precedes the storing of rows. A later cell that contradicts them is a doubt.
func (r *Reader) settleColumns() {
	table := r.columns.convention(r.o.Decimal, r.header)
	for i := range r.columns {
		c := &r.columns[i]
		if cell := c.firstUndecided; !c.settle(table) {
			r.doubts.add(aboutNumbers, "the numbers in the column %q have two readings, such as %q on line %d: give --decimal point if that is %s, or --decimal comma if it is %s. "+
				"Columns that show their own mark keep it, and --decimal none keeps all cells as text",
				r.header.field(i), cell.text, cell.line, Point.plain(cell.text), Comma.plain(cell.text))
		}
		if c.isSettled && c.possible == 0 {
			r.doubts.add(aboutNumbers, "line %d contradicts the earlier cells of the column %q, which were read as numbers, and with one decimal mark. "+
				"Load the table from a complete file, whose columns are judged first, or give --decimal none to keep all cells as text", r.in.first, r.header.field(i))
		}
		c.isSettled = c.possible != 0 && c.numbers > 0
	}
}

// appendCell appends a cell as a number or a string.
func (c *column) appendCell(dst []byte, cell string) []byte {
	if mark := c.decimal(); mark != NoNumbers {
		if number := mark.plain(strings.TrimSpace(cell)); number != "" {
			return append(dst, number...)
		}
	}
	return appendString(dst, cell)
}
