package table

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// This file finds a table's header: its line, its delimiter, and its column of times.
//
// The first line that names the column of the time is the header. That needs only one row below it, so a
// pipe that is written slowly does not wait. Any other header is the one that best explains the first lines.

const (
	// titleLinesMax is how many lines may stand above the header, and how many the header may have.
	titleLinesMax = 20
	// sampleLines is how many of the first lines show which of them is the header. All candidates are
	// judged by the same lines: otherwise a row could beat the header, only because it sees one row more.
	sampleLines = 50
	// peekedLinesMax bounds the search, also in a table that has thousands of empty rows.
	peekedLinesMax = 200
	// Delimiters are those that tables usually have.
	Delimiters = ",;\t|"
)

// HeaderError is a table of which no row can be read.
type HeaderError struct {
	Reason string
}

func (e *HeaderError) Error() string { return e.Reason }

// candidate is a line, read as a header.
type candidate struct {
	*header
	text  string
	title [][]string // the lines with text above it, unless the options skip them
	rows  [][]string // of those below it, the ones that have a cell for each column
	below int        // the rows with text below it
	doubt string     // about its column of times

	hasOpenQuoteBelow bool // the sample ends inside a row
}

func (r *Reader) findHeader() error {
	if err := r.skipTitle(); err != nil {
		return err
	}
	c := r.evidentHeader()
	if c == nil {
		c = r.likeliestHeader()
	}
	if c == nil {
		return cmp.Or(r.in.err, io.EOF)
	}
	r.checkEncoding([]byte(c.text), c.firstLine)
	if err := r.checkHeader(c); err != nil {
		return err
	}
	if c.titleMayBeData(r.o) {
		r.doubts.add(aboutTitle, "the header seems to be line %d, but the lines above it may be a table too. If they are a title, give --skip-lines %d. "+
			"Otherwise load each table as a file of its own, or give --skip-lines 0", c.firstLine, c.firstLine-1)
	}
	if r.o.NoTime {
		r.doubtUntimedHeader(c)
	}
	if c.doubt != "" {
		r.doubts.add(aboutTimeColumn, "%s", c.doubt)
	}
	if r.quotes != TextQuotes && slices.ContainsFunc(c.split(c.text), c.beginsWithQuote) {
		r.quotes = CSVQuotes
		r.evidence.hasQuotedHeader = true
	}
	c.hasTitle = len(c.title) > 0
	r.header = c.header
	r.columns = newColumns(len(c.names), r.o.Decimal)
	return nil
}

// doubtUntimedHeader looks for the other readings that a column of times would rule out.
func (r *Reader) doubtUntimedHeader(c *candidate) {
	if r.o.SkipLines == nil && c.lacksNames() && countTexts(c.rows[0]) == len(c.names) && !slices.ContainsFunc(c.rows[0], isNumber) {
		r.doubts.add(aboutTitle, "line %d names only some of the columns, so it may be a title. If so, give --skip-lines %d. If it is the header, give --skip-lines %d",
			c.firstLine, c.lastLine, c.firstLine-1)
	}
	if r.o.Delimiter != 0 || c.delimiter == '\t' { // no text has tabs by chance
		return
	}
	for _, delimiter := range strings.ReplaceAll(Delimiters, string(c.delimiter), "") {
		rival := r.candidateAt(c.firstLine-r.in.lines-1, delimiter, nil)
		if countTexts(rival.names) < 2 || strings.Contains(strings.Join(rival.names, ""), `"`) {
			continue
		}
		if r.sample(rival, c.below); len(rival.rows) > 0 && len(rival.rows) >= len(c.rows) {
			r.doubts.add(aboutWidth, "both %q and %q may separate the columns: give --delimiter", c.delimiter, delimiter)
		}
	}
}

func (r *Reader) skipTitle() error {
	if r.o.SkipLines == nil {
		return nil
	}
	err := r.in.skipThrough(*r.o.SkipLines)
	if err == io.EOF {
		return &HeaderError{Reason: fmt.Sprintf("--skip-lines is %d, but the input ends after line %d", *r.o.SkipLines, r.in.lines)}
	}
	return err
}

// evidentHeader returns a header that the row below it confirms, or nil.
func (r *Reader) evidentHeader() *candidate {
	for c := range r.candidates {
		switch {
		case r.o.NoTime && (len(c.title) > 0 || c.delimiter != cmp.Or(r.o.Delimiter, r.o.UsualDelimiter)):
			return nil
		case r.o.NoTime:
			if r.sample(c, 1); c.hasColumns() && len(c.rows) > 0 {
				return c
			}
		case c.namesTime(r.o) && c.hasColumns() && !c.hasTimeAsName(r.o):
			if r.sample(c, 1); len(c.rows) > 0 || c.hasOpenQuoteBelow {
				return c
			}
		}
	}
	return nil
}

// likeliestHeader returns the first candidate if none explains any row, and nil if there is no line with text.
func (r *Reader) likeliestHeader() (best *candidate) {
	highest := make([]int, 4)
	for c := range r.candidates {
		if r.o.NoTime && best != nil && c.firstLine > best.firstLine && slices.Max(highest) > 0 {
			break // without times, no later line is more certain
		}
		// Under a delimiter that a text lacks, any text would be a table of one column.
		isPossible := c.hasColumns() && (best == nil || len(c.names) > 1) && (c.namesTime(r.o) || !c.hasWideTitle())
		if best != nil && !isPossible {
			continue
		}
		r.sample(c, sampleLines-1-len(c.title))
		if best = cmp.Or(best, c); isPossible && slices.Compare(c.fitness(r.o), highest) > 0 {
			best, highest = c, c.fitness(r.o)
		}
	}
	return best
}

// candidates yields each line that may be the header, with each delimiter. It reads a line only when it yields it.
func (r *Reader) candidates(yield func(*candidate) bool) {
	delimiters := string(r.o.UsualDelimiter) + strings.ReplaceAll(Delimiters, string(r.o.UsualDelimiter), "")
	if r.o.Delimiter != 0 {
		delimiters = string(r.o.Delimiter)
	}
	var title []string
	for at := 0; len(title) <= titleLinesMax && (len(title) == 0 || at < peekedLinesMax); at++ {
		line, ok := r.in.peek(at)
		if !ok {
			return
		}
		if strings.Trim(line, delimiters+` "`) == "" {
			continue
		}
		for _, delimiter := range delimiters {
			if !yield(r.candidateAt(at, delimiter, title)) {
				return
			}
		}
		if r.o.SkipLines != nil {
			return
		}
		title = append(title, line)
	}
}

// candidateAt reads a line that has not been taken as a header. A name in quotes may have several lines.
func (r *Reader) candidateAt(at int, delimiter rune, title []string) *candidate {
	first := r.in.lines + at + 1
	c := &candidate{header: &header{delimiter: delimiter, firstLine: first, lastLine: first}}
	c.text, _ = r.in.peek(at)
	text := c.text
	for more := 1; r.quotes != TextQuotes && strings.Count(text, `"`)%2 == 1 && more < titleLinesMax; more++ {
		if !endsInQuotes(text, delimiter) {
			break
		}
		line, ok := r.in.peek(at + more)
		if !ok {
			break
		}
		if text += "\n" + line; isCSV(text, delimiter) {
			c.text, c.lastLine = text, first+more
		}
	}
	c.name(r.parse(c.text, delimiter, canBePadded(delimiter))[0])
	padded := 0
	for _, cell := range c.split(c.text) {
		if cell != strings.TrimSpace(cell) {
			padded++
		}
	}
	c.isPadded = padded > 0 && padded >= len(c.names)-c.unnamed-1
	for _, line := range title {
		c.title = append(c.title, r.parse(line, delimiter, c.isPadded)[0])
	}
	return c
}

// parse reads some lines as rows, whatever their quotes are like. It returns at least one row.
func (r *Reader) parse(text string, delimiter rune, isPadded bool) (rows [][]string) {
	if r.quotes != TextQuotes {
		lazy := newCSV(strings.NewReader(text), delimiter)
		lazy.LazyQuotes = true
		lazy.TrimLeadingSpace = isPadded && canBePadded(delimiter)
		if rows, _ = lazy.ReadAll(); len(rows) > 0 { // with LazyQuotes, no text is an error
			return rows
		}
	}
	return splitLines(text, delimiter)
}

func splitLines(text string, delimiter rune) (rows [][]string) {
	for line := range strings.SplitSeq(text, "\n") {
		rows = append(rows, strings.Split(line, string(delimiter)))
	}
	return rows
}

// sample reads some lines with text below a candidate, and finds its column of times by them.
func (r *Reader) sample(c *candidate, count int) {
	var lines []string
	first := c.lastLine - r.in.lines
	for at := first; len(lines) < count && at < first+peekedLinesMax; at++ {
		line, ok := r.in.peek(at)
		if !ok {
			break
		}
		if strings.Trim(line, string(c.delimiter)+" ") != "" && line != c.text {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		c.judge(nil, r.o)
		return
	}
	// A quote may be text, and would swallow the other rows if it were read as in CSV.
	text := strings.Join(lines, "\n")
	c.hasOpenQuoteBelow = strings.Count(text, `"`)%2 == 1
	unquoted := splitLines(text, c.delimiter)
	c.judge(unquoted, r.o)
	if !strings.Contains(text, `"`) {
		return
	}
	asText := c.fitness(r.o)
	c.judge(r.parse(text, c.delimiter, c.isPadded), r.o)
	if slices.Compare(asText, c.fitness(r.o)) > 0 {
		c.judge(unquoted, r.o)
	}
}

// judge takes some rows for those below the candidate.
func (c *candidate) judge(below [][]string, o Options) {
	c.rows, c.below = nil, len(below)
	for i, cells := range below {
		if i == 0 {
			c.noteFirstRow(cells)
		}
		if row, fits := c.fit(cells); fits {
			c.rows = append(c.rows, row)
		}
	}
	c.doubt = c.findTime(c.rows, o)
}

// fitness says how well a candidate explains the rows below it: by the cells of those that have a time,
// by whether it names the time, by whether it names all columns, and by the cells of all rows if most
// fit. It counts cells, because the lines of a title may be a small table themselves, such as
// "From;1.3.2026" and "To;31.3.2026".
func (c *candidate) fitness(o Options) []int {
	timed, named, complete, fitting := 0, 0, 0, 0
	for _, row := range c.rows {
		if c.time != nil && isTime(c.timeOf(row, o.Decimal), o) {
			timed += len(row)
		}
	}
	if c.namesTime(o) {
		named = 1
	}
	if timed > 0 && !c.lacksNames() {
		complete = 1
	}
	if 2*len(c.rows) > c.below {
		fitting = len(c.rows) * len(c.names)
	}
	return []int{timed, named, complete, fitting}
}

// lacksNames reports whether a column with text has no name, as below a title that a spreadsheet has padded.
// The first column does not count, since pandas gives its index no name.
func (c *candidate) lacksNames() bool {
	unnamed := c.columnsWhere(c.rows, func(i int, _ string) bool { return i > 0 && c.names[i] == "" })
	return unnamed != nil
}

func (c *candidate) namesTime(o Options) bool { return !o.NoTime && c.namedTime(o) != nil }

// hasColumns reports whether a candidate names two columns, or is all that a table of one column has.
func (c *candidate) hasColumns() bool {
	if countTexts(c.names) > 1 || (len(c.names) > 1 && c.names[0] == "" && c.unnamed == 0) { // pandas gives its index no name
		return true
	}
	return len(c.title) == 0 && !strings.ContainsAny(strings.Join(c.names, ""), Delimiters) && (c.unnamed == 0 || c.column("time") != noColumn)
}

func countTexts(cells []string) (count int) {
	for _, cell := range cells {
		if hasText(cell) {
			count++
		}
	}
	return count
}

// hasWideTitle reports whether a line above the candidate could be the header as well, or a row.
func (c *candidate) hasWideTitle() bool {
	return slices.ContainsFunc(c.title, func(line []string) bool { return countTexts(line) >= countTexts(c.names) })
}

// titleMayBeData reports whether leaving out the lines above the candidate may lose rows. A title may have
// a period, such as "From;1.3.2026" and "To;31.3.2026". Without times, only a spreadsheet's "Title,,," is certain.
func (c *candidate) titleMayBeData(o Options) bool {
	const timesMax = 2
	timed := 0
	for _, line := range c.title {
		isHeading := countTexts(line) == 1
		at := slices.IndexFunc(line, func(cell string) bool { return showsTime(cell, o) })
		switch {
		case o.NoTime && (!isHeading || len(line) == 1):
			return true
		case isHeading || at < 0:
		case at == 0, len(line) > 2 && c.isWhole(line, o), countTexts(line) > 2 && slices.ContainsFunc(line, isNumber):
			return true
		default:
			timed++
		}
	}
	return timed > timesMax
}

// hasTimeAsName recognizes a line of a title, such as "Time,10:00".
func (c *candidate) hasTimeAsName(o Options) bool {
	return slices.ContainsFunc(c.names, func(name string) bool { return isClock(name) || showsTime(name, o) })
}

var year = regexp.MustCompile(`^(19|20)\d\d$`)

// isRow reports whether a candidate is like the row below it. A name such as "date" above the times settles that.
// Dates may be names above numbers, and so may a year beside another period, and whole numbers after the unnamed index of pandas.
func (c *candidate) isRow(o Options) bool {
	mayBeName := func(string) bool { return false }
	periods := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return !year.MatchString(name) && !isDate(name, o) })
	if len(periods) > 1 {
		mayBeName = year.MatchString
	}
	if c.time != nil {
		switch above := c.names[c.time[0]]; {
		case showsTime(above, o), !c.namesTime(o) && isClock(above):
			return true
		case c.namesTime(o), isNameOfTime(above):
			return false
		case above == "":
			mayBeName = isDigits
		}
	}
	isAmount := func(cell string) bool { return isNumber(cell) || isFormattedNumber(cell) }
	for i, name := range c.names {
		below := ""
		if len(c.rows) > 0 {
			below = strings.TrimSpace(c.rows[0][i])
		}
		if showsTime(name, o) && (hasClock.MatchString(name) || showsTime(below, o)) {
			return true
		}
		if isAmount(name) && isAmount(below) && !mayBeName(name) {
			return true
		}
	}
	return false
}

// checkHeader returns a *HeaderError if the likeliest header is none.
func (r *Reader) checkHeader(c *candidate) error {
	var reason string
	isRow := r.o.SkipLines == nil && c.isRow(r.o)
	err := c.checkNames()
	if err == nil {
		err = c.findParts(r.o)
	}
	switch {
	case isRow && len(c.title) > 0 && len(c.title[len(c.title)-1]) == len(c.names)-1: // as R writes row names
		reason = fmt.Sprintf("the header above line %d has one name fewer than the rows have cells: add a name for the first column", c.firstLine)
	case isRow:
		reason = fmt.Sprintf("line %d, %.200q, looks like a row: add a header that names the columns. If that line is the header, give --skip-lines %d", c.firstLine, c.text, c.firstLine-1)
	case err != nil:
		reason = fmt.Sprintf("the header %v. It is line %d, %.200q%s", err, c.firstLine, c.text, c.advise(r.o))
	case r.o.NoTime && !c.hasColumns() && r.o.Delimiter == 0:
		reason = fmt.Sprintf("the header names only one column. It is line %d, %.200q%s", c.firstLine, c.text, c.advise(r.o))
	default:
		return nil
	}
	return &HeaderError{Reason: strings.Join(append(r.doubts.messages, reason), ". Besides, ")}
}

// advise continues the refusal of a header. It blames the layout only if the rows below do not fit.
func (c *candidate) advise(o Options) string {
	if len(c.rows) == 0 || len(c.names) == 1 {
		return fmt.Sprintf(". If that is a title, give --skip-lines %d. If its columns are not separated by %q, give --delimiter", c.lastLine, c.delimiter)
	}
	if i := slices.IndexFunc(c.names, isNameOfTime); i >= 0 && c.time == nil && !o.NoTime {
		if _, err := o.Times.Parse(timeText(c.rows[0][i], o.Decimal)); err != nil {
			return fmt.Sprintf(". With --time-field '%s', the first time %v", c.field(i), err)
		}
	}
	return ""
}
