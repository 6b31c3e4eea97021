package pack

import "github.com/dunlindb/dunlin/internal/format/varint"

// The functions of this file pass the parts of an encoded pack that a reader does not need.

// skipColumns passes what tableReader.read reads before the text.
func skipColumns(in *varint.Reader) {
	groups := in.Count(groupsMax)
	skipNumbers(in) // each entry's group
	for range groups {
		skipGroup(in)
	}
}

// skipGroup passes what tableReader.readGroup reads.
func skipGroup(in *varint.Reader) {
	in.Bytes() // the layout
	numbers, strings := in.Count(numbersMax), in.Count(stringsMax)
	for range numbers {
		skipNumbers(in)
	}
	for range strings {
		if readStringForm(in).kind != stringsTerminated {
			skipNumbers(in)
		}
	}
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
