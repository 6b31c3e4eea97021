package textfile

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

const (
	replacement = "\ufffd"
	// lost is no character of any text, and as long as replacement.
	lost = "\uffff"
)

// lossMarker is a decoder that writes lost for invalid bytes. The decoders of x/text write U+FFFD, which a
// text in UTF-16 or GB18030 may also have of its own.
type lossMarker struct{ transform.Transformer }

// hasOwnReplacement reports whether undecoded text has U+FFFD in one of those encodings.
func hasOwnReplacement(src []byte) bool {
	return slices.ContainsFunc([]string{"\xfd\xff", "\xff\xfd", "\x84\x31\xa4\x37"}, func(own string) bool { return bytes.Contains(src, []byte(own)) })
}

func (m lossMarker) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if hasOwnReplacement(src) {
		dst = dst[:min(len(dst), utf8.UTFMax)] // room for only one U+FFFD, whose source is then known
	}
	nDst, nSrc, err = m.Transformer.Transform(dst, src, atEOF)
	if decoded := dst[:nDst]; bytes.Contains(decoded, []byte(replacement)) && !hasOwnReplacement(src[:nSrc]) {
		copy(decoded, bytes.ReplaceAll(decoded, []byte(replacement), []byte(lost)))
	}
	return nDst, nSrc, err
}
