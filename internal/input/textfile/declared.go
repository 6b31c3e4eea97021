package textfile

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/transform"
)

// Declared looks up the charset of a Content-Type. It returns nil where only a byte order mark counts.
// The ids of shipped events come from the decoded text, so a name must keep its meaning.
//
// Some HTTP libraries declare ISO-8859-1 whatever they send. So with a charset of one byte a
// character, what is valid UTF-8 is still read as UTF-8: real text in such a charset hardly ever is.
func Declared(name string) (encoding.Encoding, error) {
	switch strings.ToLower(name) {
	case "", "utf-8", "utf8", "utf-16", "utf-32": // the last two do not say in which order their bytes are
		return nil, nil
	}
	enc := registered(name)
	if enc == nil {
		return nil, unknownEncoding(name)
	}
	if table, ok := enc.(*charmap.Charmap); ok {
		return utf8First{Charmap: table}, nil
	}
	return enc, nil
}

// utf8First decodes by a table only the bytes that are not UTF-8. A byte that the table lacks passes through.
type utf8First struct {
	*charmap.Charmap
	transform.NopResetter
}

func (u utf8First) NewDecoder() *encoding.Decoder { return &encoding.Decoder{Transformer: u} }

func (u utf8First) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read < len(src) {
		if !atEOF && !utf8.FullRune(src[read:]) {
			return written, read, transform.ErrShortSrc
		}
		r, size := utf8.DecodeRune(src[read:])
		if r == utf8.RuneError && size == 1 {
			r = u.DecodeByte(src[read])
		}
		if written+utf8.RuneLen(r) > len(dst) {
			return written, read, transform.ErrShortDst
		}
		if r == utf8.RuneError && size == 1 {
			dst[written] = src[read]
			written++
		} else {
			written += utf8.EncodeRune(dst[written:], r)
		}
		read += size
	}
	return written, read, nil
}
