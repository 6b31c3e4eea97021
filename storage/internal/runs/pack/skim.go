package pack

import "github.com/dunlindb/dunlin/internal/format/words"

// Skimmer searches encoded packs without decoding their columns, which cost half as much again as
// their text. The zero value is ready.
type Skimmer struct{ text []byte }

// Lacks reports whether no value of a pack satisfies a set of words. It returns false where only
// Pack.MayHave can tell, and for a pack that cannot be decoded.
func (s *Skimmer) Lacks(encoded []byte, w *words.Set) bool {
	in := &input{rest: encoded}
	h, err := readHeader(in)
	if err != nil || h.Size > chunkSize { // the Skimmer keeps no large buffer
		return false
	}
	in.count(h.Rows) // how many stems there are
	skipNumbers(in)  // and their rows
	for range 2 {    // the tables of stems and of suffixes
		skipColumns(in)
		skipText(in)
	}
	in.count(originKeyTime)
	if skipColumns(in) >= w.Shortest() {
		return false
	}
	s.text, _ = readText(in, s.text, h.Size+h.Rows*stringsMax)
	return in.done() && !w.MayOccurIn(s.text)
}

// skipColumns passes what tableReader.read reads before the text. It returns the width of the
// longest string that is stored as a number.
func skipColumns(in *input) (width int) {
	groups := in.count(groupsMax)
	skipNumbers(in) // each entry's group
	for range groups {
		width = max(width, skipGroup(in))
	}
	return width
}

// skipGroup passes what tableReader.readGroup reads, and returns the same as skipColumns.
func skipGroup(in *input) (width int) {
	in.bytes() // the layout
	numbers, strings := in.count(numbersMax), in.count(stringsMax)
	for range numbers {
		skipNumbers(in)
	}
	for range strings {
		form := readStringForm(in)
		width = max(width, int(form.width))
		if form.kind != stringsTerminated {
			skipNumbers(in)
		}
	}
	return width
}

// skipText passes what readText reads.
func skipText(in *input) { skipChunks(in, in.count(sizeMax)) }

// skipChunks passes the chunks of so many bytes of text.
func skipChunks(in *input, size int) {
	for left := size; left > 0 && !in.failed; left -= chunkSize {
		in.byte()
		in.bytes()
	}
}

// skipNumbers passes what numberReader.read reads.
func skipNumbers(in *input) {
	form := in.byte()
	if form == numbersDictionary {
		in.count(dictionaryMax)
		skipDirect(in, in.byte())
		form = in.byte()
	}
	skipDirect(in, form)
}

func skipDirect(in *input, form byte) {
	switch form {
	case numbersConstant:
		in.varint()
	case numbersPlain:
		skipSeries(in)
	case numbersDelta:
		in.varint()
		skipSeries(in)
	default:
		in.fail()
	}
}

func skipSeries(in *input) {
	in.varint() // the center
	if step := in.varint(); step != 0 {
		in.count(63) // the order of the codes
		in.bytes()
	}
}
