package textfile

import (
	"bytes"
	"unicode/utf8"
)

// KindBinary is the kind of input that is not text and has no known signature.
const KindBinary = "binary data"

// journald's export format has a line for each field, and binary values.
const (
	kindJournalExport = "a systemd journal in its export format"
	journalAdvice     = "print the journal as JSON. For the first command, install systemd-journal-remote:\n" +
		"  /lib/systemd/systemd-journal-remote -o /tmp/export.journal FILE\n" +
		"  journalctl --file /tmp/export.journal -o json --all | curl --data-binary @- 'http://NODE:7480/v1/ingest?stream=STREAM&time=__REALTIME_TIMESTAMP'"
)

// NotTextError is input that holds no text.
type NotTextError struct {
	Kind string // such as "a zip archive"

	bigEndian bool
}

func binaryError(head []byte) *NotTextError {
	return &NotTextError{Kind: KindBinary, bigEndian: zerosAlternate(head) && head[0] == 0}
}

// LikelyEncoding is the name to suggest for KindBinary. Text in the wrong byte order decodes without an
// error, so a fixed suggestion would have its user store garbage.
func (e *NotTextError) LikelyEncoding() string {
	if e.bigEndian {
		return "utf-16be"
	}
	return "utf-16le"
}

func (e *NotTextError) Error() string {
	if e.Kind == KindBinary {
		return "this is binary data or UTF-32, or has UTF-16 without a byte order mark"
	}
	text := "this is " + e.Kind + ", not text"
	for _, s := range signatures {
		if s.kind == e.Kind && s.advice != "" {
			return text + ": " + s.advice
		}
	}
	return text
}

// signatures has the formats that people mistake for text files.
var signatures = []struct {
	offset              int
	magic, kind, advice string
}{
	{0, "PK\x03\x04", "a zip archive", "unpack it with unzip -p; a spreadsheet must be exported"},
	{0, "\xfd7zXZ\x00", "an xz archive", "unpack it with xz -dc"},
	{0, "\x04\x22\x4d\x18", "an lz4 archive", "unpack it with lz4 -dc"},
	{0, "7z\xbc\xaf\x27\x1c", "a 7-Zip archive", "unpack it with 7z x -so"},
	{4, "1AY&SY", "a bzip2 archive", "unpack it with bzip2 -dc"},
	{257, "ustar\x00", "a tar archive", "unpack it with tar -xOf"},
	{257, "ustar  \x00", "a tar archive", "unpack it with tar -xOf"},
	{0, "LPKSHHRH", "a systemd journal", "print it with journalctl --file"},
	{0, "__CURSOR=", kindJournalExport, journalAdvice},
	{0, "__REALTIME_TIMESTAMP=", kindJournalExport, journalAdvice},
	{0, "ElfFile\x00", "a Windows event log", "print it with wevtutil qe"},
	{0, "SQLite format 3\x00", "an SQLite database", ""},
	{0, "PAR1\x15", "a Parquet file", ""},
	{0, "Obj\x01", "an Avro file", ""},
	{0, "\xd0\xcf\x11\xe0", "an Office document", ""},
}

func kindByMagic(head []byte) string {
	for _, s := range signatures {
		if len(head) > s.offset && bytes.HasPrefix(head[s.offset:], []byte(s.magic)) {
			return s.kind
		}
	}
	return ""
}

// zerosAlternate reports whether every other one of the first bytes is zero, as in two characters of ASCII in UTF-16.
func zerosAlternate(head []byte) bool {
	if len(head) < 4 {
		return false
	}
	even, odd := head[0] == 0, head[1] == 0
	return even != odd && even == (head[2] == 0) && odd == (head[3] == 0)
}

// looksBinary judges input by its beginning. Logs have stray control characters, and
// legacy encodings are invalid in UTF-8; only binary data is rich in both, or in zeros.
func looksBinary(head []byte) bool {
	const sampleBytes = 4096
	head, hasHole := withoutHoles(head[:min(len(head), sampleBytes)])
	var zeros, controls, invalid int
	for rest := head; len(rest) > 0 && utf8.FullRune(rest); {
		r, size := utf8.DecodeRune(rest)
		rest = rest[size:]
		switch {
		case r == 0:
			zeros++
			controls++
		case r < '\a' || r > '\r' && r < ' ' && r != '\x1b':
			controls++
		case r == utf8.RuneError:
			invalid++
		}
	}
	rich := func(n, oneIn int) bool { return n > 2 && n*oneIn > len(head) }
	return rich(zeros, 10) || (rich(controls, 50) && (hasHole || rich(invalid, 50)))
}
