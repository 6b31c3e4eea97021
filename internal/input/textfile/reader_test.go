package textfile

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"pgregory.net/rapid"
)

func inUTF16(order binary.AppendByteOrder, text string) (b []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}

func gzipped(text []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(text)
	w.Close()
	return b.Bytes()
}

var zstdEncoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))

func zstded(text []byte) []byte { return zstdEncoder.EncodeAll(text, nil) }

var encodings = []func(string) []byte{
	func(s string) []byte { return []byte(s) },
	func(s string) []byte { return []byte("\ufeff" + s) },
	func(s string) []byte { return inUTF16(binary.LittleEndian, "\ufeff"+s) },
	func(s string) []byte { return inUTF16(binary.BigEndian, "\ufeff"+s) },
}

var packings = []func([]byte) []byte{
	func(b []byte) []byte { return b },
	gzipped,
	zstded,
	func(b []byte) []byte { return append(gzipped(b[:len(b)/2]), gzipped(b[len(b)/2:])...) },
	func(b []byte) []byte { return append(gzipped(b), 0, 0, 0) },
	func(b []byte) []byte { return zstded(gzipped(b)) },
}

func TestEveryWrappingGivesTheSameText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lines := rapid.SliceOfN(rapid.StringMatching(`line: [a-z ü€😀]{0,4}`), 1, 20).Draw(t, "lines")
		want := strings.Join(lines, "\n") + rapid.SampledFrom([]string{"", "\n", "\n\n"}).Draw(t, "last")
		saved := strings.ReplaceAll(want, "\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r"}).Draw(t, "end"))
		encode := rapid.SampledFrom(encodings).Draw(t, "encoding")
		pack := rapid.SampledFrom(packings).Draw(t, "packing")
		var source io.Reader = bytes.NewReader(pack(encode(saved)))
		if rapid.Bool().Draw(t, "trickle") {
			source = iotest.OneByteReader(source)
		}
		if err := iotest.TestReader(NewReader(source, nil), []byte(want)); err != nil {
			t.Fatal(err)
		}
	})
}

func TestNoEncodingIsGuessed(t *testing.T) {
	const line = "a line of a log\r\n"
	var utf32 []byte
	for _, r := range BOM + line {
		utf32 = binary.LittleEndian.AppendUint32(utf32, uint32(r))
	}
	refuses := func(r *Reader) bool {
		got, err := io.ReadAll(r)
		notText, ok := errors.AsType[*NotTextError](err)
		return ok && notText.Kind == KindBinary && len(got) == 0
	}
	cp1252, _ := Encoding("cp1252")
	for _, saved := range [][]byte{inUTF16(binary.LittleEndian, line), inUTF16(binary.BigEndian, "ok"), utf32} {
		for _, named := range []encoding.Encoding{nil, cp1252} {
			if !refuses(NewReader(bytes.NewReader(saved), named)) || !refuses(NewBodyReader(bytes.NewReader(saved), named)) {
				t.Errorf("%q was read, as %v", saved, named)
			}
		}
	}
	// PowerShell's >> appends UTF-16 to a file in UTF-8.
	mixed := append([]byte(strings.Repeat(line, 8)), inUTF16(binary.LittleEndian, strings.Repeat(line, 30))...)
	if !refuses(NewReader(bytes.NewReader(mixed), nil)) {
		t.Error("UTF-16 after UTF-8 was read")
	}
}

func TestDecodeChangesOnlyWhatAMarkAnnounces(t *testing.T) {
	for _, encode := range encodings {
		if got := Decode(encode("é\r\n" + BOM + "b")); string(got) != "é\r\nb" {
			t.Errorf("%q", got)
		}
	}
	for _, text := range []string{"", "\xff", "\xfcber", "0\x82 ElfFile", "a\x00b\x00", "PK\x03\x04"} {
		if got := Decode([]byte(text)); string(got) != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestNamesOfEncodings(t *testing.T) {
	for name, saved := range map[string]string{
		"latin-1": "\xfc", "Latin_1": "\xfc", "ISO_8859-1": "\xfc", "iso_8859_15": "\xfc", "cp-1252": "\xfc", "utf_8": "ü", "utf-16-le": "\xfc\x00", "utf_16_be": "\x00\xfc",
	} {
		enc, err := Encoding(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := NewReader(strings.NewReader(saved), enc).All(); err != nil || string(got) != "ü" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"ascii", "US-ASCII", "ANSI_X3.4-1968"} {
		enc, err := Encoding(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := NewReader(strings.NewReader("plain"), enc).All(); err != nil || string(got) != "plain" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if got, err := NewReader(strings.NewReader("M\xfcller"), enc).All(); err == nil {
			t.Errorf("%s accepted 0xFC: %q", name, got)
		}
	}
}

func TestContentIsKept(t *testing.T) {
	for _, text := range []string{"", "x", "(", "a\rb\nc\n", "{\"m\":\"\\\"5%\r9%\"}", "a\n1%\r2%\r3%\n", "Gr\xfc\xdfe\n", "8=FIX\x019=5\x0135=0\x0110=1\x01\n", "a\x00b\n"} {
		if got, err := NewReader(strings.NewReader(text), nil).All(); err != nil || string(got) != text {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestNamedEncoding(t *testing.T) {
	enc, err := Encoding("cp1252")
	if err != nil {
		t.Fatal(err)
	}
	for _, saved := range []string{"Gr\xfc\xdfe \x80", "\ufeffGrüße €"} {
		if got, err := NewReader(strings.NewReader(saved), enc).All(); err != nil || string(got) != "Grüße €" {
			t.Errorf("%q: %q, %v", saved, got, err)
		}
	}
	if _, err := Encoding("klingon"); err == nil {
		t.Error("an unknown encoding was accepted")
	}
}

// TestLivePipe: each line can be read before the next one is written. If the reader
// waited for more, synctest would report a deadlock.
func TestLivePipe(t *testing.T) {
	for _, encode := range encodings {
		for _, pack := range packings[:3] {
			for _, end := range []string{"\n", "\r\n", "\r"} {
				synctest.Test(t, func(t *testing.T) {
					source, sink := io.Pipe()
					defer sink.Close()
					lines := bufio.NewReader(NewReader(source, nil))
					for i, piece := range [][]byte{encode("a" + end), encode("a" + end)[len(encode("")):]} {
						go sink.Write(pack(piece))
						if got, err := lines.ReadString('\n'); err != nil || got != "a\n" {
							t.Fatalf("line %d: %q, %v", i+1, got, err)
						}
					}
				})
			}
		}
	}
}

func TestBrokenArchiveSaysHowFarItGot(t *testing.T) {
	var text []byte
	for i := range 30_000 {
		text = fmt.Appendf(text, "line %d\n", i)
	}
	for _, whole := range [][]byte{gzipped(text), zstded(text)} {
		for _, length := range []int{5, len(whole) / 2, len(whole) - 1} {
			got, err := io.ReadAll(NewReader(bytes.NewReader(whole[:length]), nil))
			broken, ok := errors.AsType[*ArchiveError](err)
			if !ok || !broken.Cut() || broken.Lines != bytes.Count(got, []byte("\n")) || !bytes.HasPrefix(text, got) {
				t.Errorf("%d of %d bytes: %v", length, len(whole), err)
			}
		}
		if err := Verify(bytes.NewReader(whole)); err != nil {
			t.Error(err)
		}
		whole[len(whole)-2] ^= 1
		if broken, ok := errors.AsType[*ArchiveError](Verify(bytes.NewReader(whole))); !ok || broken.Cut() {
			t.Errorf("damage gave %v", broken)
		}
	}
}

func TestBinaryIsRefusedByName(t *testing.T) {
	var zipped, tarred bytes.Buffer
	z := zip.NewWriter(&zipped)
	z.Create("events.ndjson")
	z.Close()
	tar.NewWriter(&tarred).WriteHeader(&tar.Header{Name: "events.ndjson"})
	noise := make([]byte, 500)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for want, content := range map[string][]byte{"zip": zipped.Bytes(), "tar": gzipped(tarred.Bytes()), "binary": noise} {
		got, err := io.ReadAll(NewReader(bytes.NewReader(content), nil))
		if _, ok := errors.AsType[*NotTextError](err); !ok || len(got) > 0 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q, %v", want, got, err)
		}
	}
}

func TestBodyKeepsCRLFAndIsNotUnpacked(t *testing.T) {
	packed := strings.ReplaceAll(string(gzipped([]byte("a"))), "\r", "")
	for saved, want := range map[string]string{"\ufeffab\r\nc\r\n": "ab\r\nc\r\n", "ab\rc\r": "ab\nc\n", "ab\r": "ab\n", packed: packed} {
		for _, source := range []io.Reader{strings.NewReader(saved), iotest.OneByteReader(strings.NewReader(saved))} {
			if got, err := io.ReadAll(NewBodyReader(source, nil)); err != nil || string(got) != want {
				t.Errorf("%q: %q, %v", saved, got, err)
			}
		}
	}
}
