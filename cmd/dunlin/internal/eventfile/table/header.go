package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

const noColumn = -1

// header says what the cells of a row mean.
type header struct {
	delimiter           rune
	firstLine, lastLine int
	hasTitle            bool // lines with text were found above it, and left out

	names    []string // empty for a column without a name
	unnamed  int      // how many such columns are at the end, where a row may leave them out
	isPadded bool     // it has spaces beside its delimiters
	// width is how many cells each row has. It differs from the header's if only one of them ends with a delimiter.
	width int

	time         []int
	kind, stream int
	key          string
}

func canBePadded(delimiter rune) bool { return !unicode.IsSpace(delimiter) }

// name gives the columns their names.
func (h *header) name(cells []string) {
	for _, cell := range cells {
		h.names = append(h.names, strings.TrimSpace(cell))
	}
	h.width = len(cells)
	for i := len(h.names) - 1; i >= 0 && h.names[i] == ""; i-- {
		h.unnamed++
	}
}

// checkNames returns an error that continues "the header".
func (h *header) checkNames() error {
	seen := map[string]bool{}
	for i := range h.names {
		name := h.field(i)
		if seen[name] {
			return fmt.Errorf("has two columns %q: rename one", name)
		}
		seen[name] = true
	}
	// A query that names such a column would get the cells of the other one.
	isLabel := func(i int) bool { return jsonwalk.Name(h.field(i)) == h.field(i) }
	if first, second, found := h.sharedLabel(isLabel); found {
		return fmt.Errorf("has the columns %s, which a query cannot tell apart: rename one", h.list([]int{first, second}))
	}
	return nil
}

// sharedLabel finds two columns that are the same label in a query, and of which one matters.
func (h *header) sharedLabel(matters func(column int) bool) (first, second int, found bool) {
	byLabel := map[string]int{}
	for i := range h.names {
		label := jsonwalk.Name(h.field(i))
		if earlier, seen := byLabel[label]; seen && (matters(earlier) || matters(i)) {
			return earlier, i, true
		}
		byLabel[label] = i
	}
	return 0, 0, false
}

// findParts finds the columns that the options name. The error continues "the header".
func (h *header) findParts(o Options) error {
	var missing []string
	need := func(name, advice string) int {
		i := h.column(name)
		if i == noColumn {
			missing = append(missing, fmt.Sprintf("has no column %q: %s", name, advice))
		}
		return i
	}
	if h.time == nil && !o.NoTime {
		need(cmp.Or(o.Time, "time"), "name the column of the times with --time-field, or give --no-time to store the rows at the present time")
	}
	if h.stream = noColumn; o.HasStreams {
		h.stream = need(cmp.Or(o.Stream, "stream"), `name the column of the streams with --stream-field, or store all rows in one with "event append STREAM"`)
	}
	if h.kind = h.column("type"); o.Type != "" {
		h.kind = need(o.Type, "correct --type-field")
	}
	if o.Key != "" {
		if i := need(o.Key, "correct --key"); i != noColumn {
			h.key = h.field(i)
		}
	}
	if missing != nil {
		return errors.New(strings.Join(missing, ". It also "))
	}
	return nil
}

// column finds a field, in another letter case if none is spelled as it is.
func (h *header) column(name string) int {
	found := noColumn
	for i := range slices.Backward(h.names) {
		if h.field(i) == name {
			return i
		}
		if strings.EqualFold(h.field(i), name) {
			found = i
		}
	}
	return found
}

// field is the name that a column has in an event's data.
func (h *header) field(i int) string {
	if h.names[i] == "" {
		return fmt.Sprint("column_", i+1)
	}
	return h.names[i]
}

// list names some columns in a message.
func (h *header) list(columns []int) string {
	var names []string
	for _, i := range columns[:min(len(columns), listedMax)] {
		names = append(names, strconv.Quote(h.field(i)))
	}
	if more := len(columns) - listedMax; more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// split returns the cells of a line in which a quote is text.
func (h *header) split(line string) []string { return strings.Split(line, string(h.delimiter)) }

func (h *header) beginsWithQuote(cell string) bool {
	if h.isPadded && canBePadded(h.delimiter) {
		cell = strings.TrimSpace(cell)
	}
	return strings.HasPrefix(cell, `"`)
}

// noteFirstRow lets the rows differ from the header in the empty cells at their end, as the first one does.
func (h *header) noteFirstRow(cells []string) {
	h.width = len(h.names)
	beyond := cells[min(h.width, len(cells)):]
	if len(cells) >= h.width-h.unnamed && !slices.ContainsFunc(beyond, hasText) {
		h.width = len(cells)
	}
}

// fit returns a cell for each column, if a row has the right number of cells.
func (h *header) fit(cells []string) (row []string, ok bool) {
	named := len(h.names)
	switch {
	case len(cells) != h.width:
		return nil, false
	case len(cells) < named:
		return slices.Concat(cells, make([]string, named-len(cells))), true
	}
	return cells[:named], !slices.ContainsFunc(cells[named:], hasText)
}

// isWhole reports whether some cells are a row that can be stored.
func (h *header) isWhole(cells []string, o Options) bool {
	row, fits := h.fit(cells)
	return fits && (h.time == nil || isTime(h.timeOf(row, o.Decimal), o))
}

func (h *header) equals(cells []string) bool {
	return slices.EqualFunc(h.names, cells, func(name, cell string) bool { return name == strings.TrimSpace(cell) })
}

// isOtherHeader recognizes the header of a table with other columns, as where files were joined.
func (h *header) isOtherHeader(cells []string) bool {
	if len(cells) != len(h.names) { // each of its rows is refused
		return false
	}
	if h.time == nil {
		isForeign := func(cell string) bool { return !hasText(cell) || !slices.Contains(h.names, strings.TrimSpace(cell)) }
		if !slices.ContainsFunc(cells[:min(len(cells), 3)], func(cell string) bool { return !isForeign(cell) }) {
			return false // as for nearly all rows; the search below is slow in a wide table
		}
		known := slices.DeleteFunc(slices.Clone(cells), isForeign)
		if 2*len(known) <= len(cells) || (len(known) < len(cells) && slices.ContainsFunc(cells, isNumber)) {
			return false
		}
	} else if time := cells[h.time[0]]; !hasText(time) || strings.ContainsAny(time, "0123456789") {
		return false
	}
	var other header
	other.name(cells)
	lacksTime := slices.ContainsFunc(h.time, func(i int) bool { return other.column(h.field(i)) == noColumn })
	return !lacksTime && other.checkNames() == nil
}

// appendEvent appends the event of a row. Its data has all columns, as that of /v1/ingest has all fields.
func (h *header) appendEvent(dst []byte, cells []string, types columns, decimal Decimal) []byte {
	dst = append(dst, '{')
	part := func(name, value string) {
		if value = strings.TrimSpace(value); value != "" || name != "type" {
			dst = append(appendString(append(appendString(dst, name), ':'), value), ',')
		}
	}
	if h.stream != noColumn {
		part("stream", cells[h.stream])
	}
	if h.kind != noColumn {
		part("type", cells[h.kind])
	}
	if h.time != nil {
		part("time", h.timeOf(cells, decimal))
	}
	dst = append(dst, `"data":{`...)
	for i, cell := range cells {
		if h.isPadded {
			cell = strings.TrimSpace(cell)
		}
		if h.names[i] == "" && cell == "" { // spreadsheets export columns that only have a format
			continue
		}
		dst = types[i].appendCell(append(appendString(dst, h.field(i)), ':'), cell)
		dst = append(dst, ',')
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), "}}"...)
}

func appendString(dst []byte, s string) []byte { return event.AppendString(dst, []byte(s)) }
