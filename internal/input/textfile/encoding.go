package textfile

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// Encoding looks up the name that a user has typed, such as windows-1252, latin-1 or shift_jis.
func Encoding(name string) (encoding.Encoding, error) {
	dashed := strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "_", "-")
	spellings := []string{name, dashed}
	if last := strings.LastIndexByte(dashed, '-'); last >= 0 {
		spellings = append(spellings, dashed[:last]+dashed[last+1:]) // as in latin-1 and utf-16-le
	}
	switch dashed {
	case "ascii", "us-ascii", "ansi-x3.4-1968": // on the web, these are names of Windows-1252
		return ianaindex.IANA.Encoding("us-ascii")
	}
	for _, spelling := range spellings {
		if enc, _ := ianaindex.IANA.Encoding(spelling); enc == charmap.ISO8859_1 {
			return latin1{enc}, nil
		}
		if enc := registered(spelling); enc != nil {
			return enc, nil
		}
	}
	return nil, unknownEncoding(name)
}

// registered returns the encoding that browsers or IANA know by a name, or nil.
func registered(name string) encoding.Encoding {
	enc, err := htmlindex.Get(name)
	if err != nil || enc == encoding.Replacement {
		enc, _ = ianaindex.IANA.Encoding(strings.TrimSpace(name)) // nil if it is unknown or unsupported
	}
	return enc
}

// latin1 is ISO-8859-1 as browsers read it. Text of that name is often Windows-1252, which has letters
// in place of most control characters. The five bytes that Windows-1252 lacks are valid too.
type latin1 struct{ encoding.Encoding }

func (l latin1) NewDecoder() *encoding.Decoder {
	asWindows := runes.Map(func(r rune) rune {
		if letter := charmap.Windows1252.DecodeByte(byte(r)); letter != utf8.RuneError {
			return letter
		}
		return r
	})
	return &encoding.Decoder{Transformer: transform.Chain(l.Encoding.NewDecoder(), asWindows)}
}

func unknownEncoding(name string) error {
	return fmt.Errorf("%q is no known encoding: give one such as utf-8, windows-1252, iso-8859-15, utf-16le or shift_jis", name)
}

// Decode returns a whole text without byte order marks, and in UTF-8 if it began with one.
// It changes nothing else, and may alias text.
func Decode(text []byte) []byte {
	if len(text) > 0 && text[0] >= BOM[0] { // spares a request without a mark its copy
		text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid, and never fails
	}
	return trimInnerMarks(text)
}

// ReadFile reads a small file, such as a certificate, through Decode.
func ReadFile(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	return Decode(text), err
}

// trimInnerMarks removes the byte order marks that concatenating files has left at
// the beginnings of lines. It may alias text.
func trimInnerMarks(text []byte) []byte {
	if !bytes.Contains(text, []byte("\n"+BOM)) {
		return text
	}
	return bytes.ReplaceAll(text, []byte("\n"+BOM), []byte("\n"))
}
