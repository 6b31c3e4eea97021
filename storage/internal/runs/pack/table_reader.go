package pack

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// tableReader gives random access to the entries of a decoded table.
type tableReader struct {
	groups  []groupReader
	groupOf []int64
	rank    []int // of each entry within its group
	text    []byte
	fast    bool // a long part of the text was in S2
	hasText bool // readOne has left the whole text, which read need not decompress again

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
func (t *tableReader) read(in *varint.Reader, count, size int) {
	t.readMembers(in, count)
	for i := 0; i < len(t.groups) && !in.Failed(); i++ {
		t.readGroup(in, &t.groups[i])
	}
	if t.hasText {
		skipText(in)
	} else {
		t.text, t.fast = readText(in, t.text, textMax(count, size))
	}
	if in.Failed() {
		return
	}
	if end, ok := locateStrings(t.groups, t.text); !ok || end != len(t.text) {
		in.Fail()
	}
}

// textMax is the longest text of a table: its strings, and their terminators.
func textMax(count, size int) int { return size + count*stringsMax }

// readOne is read for entry i alone. Codes and strings have no index, so it decodes all that precedes
// the entry's, and only passes what follows. It also fails if the entry's strings end beyond the first
// chunk of the text.
func (t *tableReader) readOne(in *varint.Reader, count, size, i int) {
	t.readMembers(in, count)
	if in.Failed() {
		return
	}
	needed := t.groups[:t.groupOf[i]+1]
	for n := range len(needed) - 1 {
		t.readGroup(in, &needed[n])
	}
	last := &needed[len(needed)-1]
	last.count = t.rank[i] + 1
	t.numbers.prefix = true
	t.readGroup(in, last)
	t.numbers.prefix = false
	for range t.groups[len(needed):] {
		skipGroup(in)
	}

	length := in.Count(textMax(count, size))
	t.text, t.fast = readChunks(in, t.text, min(length, chunkSize))
	skipChunks(in, length-chunkSize)
	if in.Failed() {
		return
	}
	t.hasText = length <= chunkSize
	if _, ok := locateStrings(needed, t.text); !ok {
		in.Fail()
	}
}

// readMembers reads how many groups there are, and which group each entry is in.
func (t *tableReader) readMembers(in *varint.Reader, count int) {
	groups := in.Count(groupsMax)
	t.groups = slices.Grow(t.groups[:0], groups)[:groups]
	t.groupOf = resize(t.groupOf, count)
	t.rank = resize(t.rank, count)
	t.numbers.read(in, t.groupOf)
	for i := range t.groups {
		t.groups[i].count = 0
	}
	for i, group := range t.groupOf {
		if uint64(group) >= uint64(len(t.groups)) {
			in.Fail()
			return
		}
		t.rank[i] = t.groups[group].count
		t.groups[group].count++
	}
}

func (t *tableReader) readGroup(in *varint.Reader, g *groupReader) {
	if g.count == 0 {
		in.Fail()
		return
	}
	g.layout = in.Bytes()
	g.numbers = in.Count(numbersMax)
	g.forms = resize(g.forms, in.Count(stringsMax))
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

// locateStrings finds the strings of a table's first groups in its text, and returns their end.
func locateStrings(groups []groupReader, text []byte) (end int, ok bool) {
	ok = true
	for i := 0; i < len(groups) && ok; i++ {
		end, ok = groups[i].locate(text, end)
	}
	return end, ok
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
