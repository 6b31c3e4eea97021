package table

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// listedMax limits the columns that one message names.
const listedMax = 5

// remarksOn returns what the user should hear with a row.
func (r *Reader) remarksOn(cells []string) (remarks []string) {
	if !r.hadRemarks {
		r.hadRemarks = true
		remarks = slices.DeleteFunc([]string{r.howItIsRead(), r.thousandsByFlag(), r.sharedLabel()}, func(remark string) bool { return remark == "" })
	}
	if r.o.Decimal == NoNumbers {
		return remarks
	}
	if remarks = append(remarks, r.mixedColumns()...); r.hadFormatted {
		return remarks
	}
	for i, cell := range cells {
		if r.columns[i].decimal() == NoNumbers && isFormattedNumber(cell) {
			r.hadFormatted = true
			return append(remarks, fmt.Sprintf("warning: cells such as %.40q on line %d are stored as text, not as numbers. "+
				"To compute with them, export them without a format, as in -1234.5", cell, r.in.first))
		}
	}
	return remarks
}

// howItIsRead names what the reader has found, unless that is usual, or what the options say.
func (r *Reader) howItIsRead() string {
	h := r.header
	var found []string
	if h.hasTitle {
		found = append(found, fmt.Sprintf("the header on line %d", h.firstLine))
	}
	if r.o.Delimiter == 0 && h.delimiter != r.o.UsualDelimiter {
		found = append(found, fmt.Sprintf("%q between the columns", h.delimiter))
	}
	if r.o.Time == "" && h.time != nil && (len(h.time) > 1 || h.time[0] != h.column("time")) {
		found = append(found, "the times in "+h.list(h.time))
	}
	if r.o.Quotes == UnknownQuotes && h.delimiter == '\t' && r.quotes == TextQuotes {
		found = append(found, "quotes as text")
	}
	usual, other := Point, Comma
	if r.o.Decimal == Comma {
		usual, other = other, usual
	}
	var unusual []int
	for i, c := range r.columns {
		if c.possible != bothMarks && c.decimal() != usual && c.decimal() != NoNumbers {
			unusual = append(unusual, i)
		}
	}
	if unusual != nil {
		found = append(found, fmt.Sprintf("a decimal %s in %s", other, h.list(unusual)))
	}
	if found == nil {
		return ""
	}
	return "note: the table was read with " + strings.Join(found, "; ")
}

// mixedColumns warns of the columns that a few cells, such as N/A, have made text. Ids and phone numbers are no surprise.
func (r *Reader) mixedColumns() (warnings []string) {
	for i := range r.columns {
		c := &r.columns[i]
		isExpected := isDigits(c.firstText.text) || (c.mayBePhones && !c.hasQuantity)
		if c.possible != 0 || c.numbers <= c.texts || isExpected || len(r.mixed) == listedMax || slices.Contains(r.mixed, i) {
			continue
		}
		r.mixed = append(r.mixed, i)
		warnings = append(warnings, fmt.Sprintf("warning: the column %q is stored as text, because of %.40q on line %d, although most of its cells look like numbers",
			r.header.field(i), c.firstText.text, c.firstText.line))
	}
	return warnings
}

// thousandsByFlag names the first column in which only the flag has made a separator that of thousands.
func (r *Reader) thousandsByFlag() string {
	for i, c := range r.columns {
		cell := c.firstUndecided.text
		if number := c.decimal().plain(cell); c.possible != 0 && !c.hasFraction && r.o.Decimal != UnknownDecimal && isDigits(strings.TrimPrefix(number, "-")) {
			return fmt.Sprintf("note: with --decimal %s, %q in the column %q is %s", r.o.Decimal, cell, r.header.field(i), number)
		}
	}
	return ""
}

func (r *Reader) sharedLabel() string {
	first, second, found := r.header.sharedLabel(func(int) bool { return true })
	if !found {
		return ""
	}
	name := r.header.field(second)
	return fmt.Sprintf("warning: after a plain | json, the columns %s have the same label, %s. In a query, name such a column as in | json x=%q",
		r.header.list([]int{first, second}), jsonwalk.Name(name), name)
}
