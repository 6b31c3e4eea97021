// Package charset recognizes the encodings of Unicode in which editors and shells
// save text: UTF-8 with a byte order mark, UTF-16 and UTF-32.
//
// It is the part of package textfile that is light enough for the Go client.
package charset

import (
	"bytes"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// sampleBytes is how much of a text Detect looks at.
const sampleBytes = 1024

var (
	utf16LE = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
)

// marks are in the order in which to try them: UTF-32's begins like UTF-16's.
var marks = []struct {
	bytes    string
	encoding encoding.Encoding
}{
	{BOM, nil},
	{"\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", utf16LE},
	{"\xfe\xff", utf16BE},
}

// Detect returns the encoding of a text that begins with head, and the length of
// its byte order mark. A nil encoding means UTF-8, or that nothing else is evident.
func Detect(head []byte) (enc encoding.Encoding, bom int) {
	for _, mark := range marks {
		if bytes.HasPrefix(head, []byte(mark.bytes)) {
			return mark.encoding, len(mark.bytes)
		}
	}
	// In UTF-16 each ASCII character has a zero byte, always on the same side. Text
	// in other encodings has none, and binary data has them on both sides.
	head = head[:min(len(head), sampleBytes)]
	var zeros [2]int
	for i, b := range head {
		if b == 0 && !endsSurrogatePair(head, i) {
			zeros[i%2]++
		}
	}
	evident := func(side, other int) bool { return side >= 2 && side >= len(head)/8 && side > 8*other }
	switch {
	case evident(zeros[1], zeros[0]):
		return utf16LE, 0
	case evident(zeros[0], zeros[1]):
		return utf16BE, 0
	}
	return nil, 0
}

// endsSurrogatePair reports whether text[i] is the low byte of a surrogate pair's second code
// unit. It is zero in some emoji, on the other side than the zeros of ASCII.
func endsSurrogatePair(text []byte, i int) bool {
	high := i ^ 1
	return high >= 2 && high < len(text) && text[high]&0xfc == 0xdc && text[high-2]&0xfc == 0xd8
}

// Decode returns a whole text in UTF-8, without byte order marks. It may alias text.
func Decode(text []byte) []byte {
	enc, bom := Detect(text)
	text = text[bom:]
	if enc != nil {
		text, _ = enc.NewDecoder().Bytes(text) // these decoders replace what is invalid, and never fail
	}
	return TrimInnerMarks(text)
}

// TrimInnerMarks removes the byte order marks that concatenating files has left at
// the beginnings of lines. It may alias text.
func TrimInnerMarks(text []byte) []byte {
	if !bytes.Contains(text, []byte("\n"+BOM)) {
		return text
	}
	return bytes.ReplaceAll(text, []byte("\n"+BOM), []byte("\n"))
}
