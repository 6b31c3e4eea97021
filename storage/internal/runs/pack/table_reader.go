package pack

import (
	"bytes"
	"slices"
)

// tableReader gives random access to the entries of a decoded table.
type tableReader struct {
	groups  []groupReader
	groupOf []int64
	rank    []int // of each entry within its group
	text    []byte
	fast    bool // a long part of the text was in S2

	numbers numberReader
	current entry
	space   [][widthMax]byte // for the strings of current that were stored as numbers
}

type groupReader struct {
	layout  []byte // aliases the input
	count   int
	numbers int // of an entry
	forms   []stringForm
	// columns has the columns of numbers and then those of strings. A string in the text is
	// its offset times 2³² plus its length.
	columns []int64
}

func (g *groupReader) column(field int) []int64 { return g.columns[field*g.count:][:g.count] }

// read decodes a table of count entries, at least one, whose strings have at most size bytes.
func (t *tableReader) read(in *input, count, size int) {
	groups := in.count(groupsMax)
	t.groups = slices.Grow(t.groups[:0], groups)[:groups]
	t.readMembers(in, count)
	for i := 0; i < groups && !in.failed; i++ {
		t.readGroup(in, &t.groups[i])
	}
	t.text, t.fast = readText(in, t.text, size+count*stringsMax) // and their terminators
	if !in.failed && !t.locateStrings() {
		in.fail()
	}
}

// readMembers reads which group each entry is in.
func (t *tableReader) readMembers(in *input, count int) {
	t.groupOf = resize(t.groupOf, count)
	t.rank = resize(t.rank, count)
	t.numbers.read(in, t.groupOf)
	for i := range t.groups {
		t.groups[i].count = 0
	}
	for i, group := range t.groupOf {
		if uint64(group) >= uint64(len(t.groups)) {
			in.fail()
			return
		}
		t.rank[i] = t.groups[group].count
		t.groups[group].count++
	}
}

func (t *tableReader) readGroup(in *input, g *groupReader) {
	if g.count == 0 {
		in.fail()
		return
	}
	g.layout = in.bytes()
	g.numbers = in.count(numbersMax)
	g.forms = resize(g.forms, in.count(stringsMax))
	g.columns = resize(g.columns, g.count*(g.numbers+len(g.forms)))
	for field := range g.numbers {
		t.numbers.read(in, g.column(field))
	}
	for field := range g.forms {
		g.forms[field] = readStringForm(in)
		if g.forms[field].kind != stringsTerminated {
			t.numbers.read(in, g.column(g.numbers+field))
		}
	}
}

// locateStrings finds the strings in the text, and reports whether they fill it exactly.
func (t *tableReader) locateStrings() bool {
	at, ok := 0, true
	for i := 0; i < len(t.groups) && ok; i++ {
		at, ok = t.groups[i].locate(t.text, at)
	}
	return ok && at == len(t.text)
}

// locate finds the group's strings, which begin at an offset, and returns their end.
func (g *groupReader) locate(text []byte, at int) (end int, ok bool) {
	if !slices.ContainsFunc(g.forms, stringForm.inText) {
		return at, true
	}
	strings := g.columns[g.numbers*g.count:]
	for rank := range g.count {
		for field, form := range g.forms {
			if !form.inText() {
				continue
			}
			slot := &strings[field*g.count+rank]
			length, terminator := *slot, 0
			if form.kind == stringsTerminated {
				length, terminator = int64(bytes.IndexByte(text[at:], 0)), 1
			}
			if length < 0 || length > int64(len(text)-at) {
				return 0, false
			}
			*slot = int64(at)<<32 | length
			at += int(length) + terminator
		}
	}
	return at, true
}

// entry returns entry i. It is read-only, and valid until the next call.
func (t *tableReader) entry(i int) *entry { return t.member(&t.groups[t.groupOf[i]], t.rank[i]) }

func (t *tableReader) member(g *groupReader, rank int) *entry {
	e := &t.current
	e.layout = g.layout
	e.numbers = resize(e.numbers, g.numbers)
	e.strings = resize(e.strings, len(g.forms))
	t.space = resize(t.space, len(g.forms))
	at := rank
	for field := range e.numbers {
		e.numbers[field] = g.columns[at]
		at += g.count
	}
	for field, form := range g.forms {
		n := g.columns[at]
		at += g.count
		if form.inText() {
			e.strings[field] = t.text[n>>32:][:uint32(n)]
		} else {
			e.strings[field] = form.restore(&t.space[field], n)
		}
	}
	return e
}
