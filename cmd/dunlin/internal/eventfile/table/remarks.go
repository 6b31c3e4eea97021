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
		remarks = slices.DeleteFunc([]string{r.howItIsRead(), r.sharedLabel(), r.mixedColumn()}, func(remark string) bool { return remark == "" })
	}
	if r.hadFormatted || r.o.Decimal == NoNumbers {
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

// mixedColumn warns of a column that a few cells, such as N/A, have made text. Padded and long ids are no surprise.
func (r *Reader) mixedColumn() string {
	for i, c := range r.columns {
		if c.possible == 0 && c.numbers > c.texts && c.firstText.line > 0 && !isDigits(c.firstText.text) && !c.mayBePhones {
			return fmt.Sprintf("warning: the column %q is stored as text, because %.40q on line %d is no number like its other cells",
				r.header.field(i), c.firstText.text, c.firstText.line)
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
