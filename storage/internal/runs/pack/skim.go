package pack

import (
	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/format/words"
)

// Skimmer searches encoded packs without decoding their columns, which cost half as much again as
// their text. The zero value is ready.
type Skimmer struct{ text []byte }

// Lacks reports whether no value of a pack satisfies a set of words. It returns false where only
// Pack.MayHave can tell, and for a pack that cannot be decoded.
func (s *Skimmer) Lacks(encoded []byte, w *words.Set) bool {
	in := new(varint.NewReader(encoded))
	h, err := readHeader(in)
	if err != nil || h.Size > chunkSize { // the Skimmer keeps no large buffer
		return false
	}
	in.Count(h.Rows) // how many stems there are
	skipNumbers(in)  // and their rows
	for range 2 {    // the tables of stems and of suffixes
		skipColumns(in)
		skipText(in)
	}
	in.Count(originKeyTime)
	if skipColumns(in) >= w.Shortest() {
		return false
	}
	s.text, _ = readText(in, s.text, h.Size+h.Rows*stringsMax)
	return in.Done() && !w.MayOccurIn(s.text)
}

// skipColumns passes what tableReader.read reads before the text. It returns the width of the
// longest string that is stored as a number.
func skipColumns(in *varint.Reader) (width int) {
	groups := in.Count(groupsMax)
	skipNumbers(in) // each entry's group
	for range groups {
		width = max(width, skipGroup(in))
	}
	return width
}

// skipGroup passes what tableReader.readGroup reads, and returns the same as skipColumns.
func skipGroup(in *varint.Reader) (width int) {
	in.Bytes() // the layout
	numbers, strings := in.Count(numbersMax), in.Count(stringsMax)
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
func skipText(in *varint.Reader) { skipChunks(in, in.Count(sizeMax)) }

// skipChunks passes the chunks of so many bytes of text.
func skipChunks(in *varint.Reader, size int) {
	for left := size; left > 0 && !in.Failed(); left -= chunkSize {
		in.Byte()
		in.Bytes()
	}
}

// skipNumbers passes what numberReader.read reads.
func skipNumbers(in *varint.Reader) {
	form := in.Byte()
	if form == numbersDictionary {
		in.Count(dictionaryMax)
		skipDirect(in, in.Byte())
		form = in.Byte()
	}
	skipDirect(in, form)
}

func skipDirect(in *varint.Reader, form byte) {
	switch form {
	case numbersConstant:
		in.Varint()
	case numbersPlain:
		skipSeries(in)
	case numbersDelta:
		in.Varint()
		skipSeries(in)
	default:
		in.Fail()
	}
}

func skipSeries(in *varint.Reader) {
	in.Varint() // the center
	if step := in.Varint(); step != 0 {
		in.Count(63) // the order of the codes
		in.Bytes()
	}
}
