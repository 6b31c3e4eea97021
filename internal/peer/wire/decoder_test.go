package wire

import (
	"bytes"
	"encoding/binary"
	"testing"

	"pgregory.net/rapid"
)

// TestDecoder: what was appended comes back and nothing is left; of every cut of it,
// something is missing.
func TestDecoder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		number, text := rapid.Uint64().Draw(t, "number"), drawBytes(t, "text")
		b := binary.BigEndian.AppendUint64(binary.AppendUvarint(nil, number), number)
		b = append(AppendBytes(b, text), 3)
		if n := len(AppendBytes(nil, text)); n != BytesSize(text) {
			t.Fatalf("%d bytes, size says %d", n, BytesSize(text))
		}
		read := func(b []byte) bool {
			d := Decoder{B: b}
			same := d.Uvarint() == number && d.Uint64() == number && bytes.Equal(d.Bytes(), text) && d.Flags(3) == 3
			return same && d.Whole()
		}
		if !read(b) {
			t.Fatalf("%x was not read", b)
		}
		for n := range b {
			if read(b[:n]) {
				t.Fatalf("the first %d of %d bytes were accepted", n, len(b))
			}
		}
	})
}

func TestDecoderRefuses(t *testing.T) {
	for name, take := range map[string]func(d *Decoder){
		"a number longer than needed":   func(d *Decoder) { d.B = []byte{0x80, 0}; d.Uvarint() },
		"a number above the most":       func(d *Decoder) { d.B = []byte{9}; d.UpTo(8) },
		"more things than bytes":        func(d *Decoder) { d.B = []byte{3, 0, 0, 0}; d.Count(2) },
		"a flag that is not known":      func(d *Decoder) { d.B = []byte{4}; d.Flags(3) },
		"a length beyond what has come": func(d *Decoder) { d.B = []byte{0xff, 0xff, 0xff, 0x7f, 1}; d.Bytes() },
		"what must not be":              func(d *Decoder) { d.Require(false); d.Require(true) },
	} {
		var d Decoder
		if take(&d); !d.Bad || d.Whole() {
			t.Errorf("%s was accepted", name)
		}
		if d.B = []byte{1, 2}; d.Uint8() != 0 {
			t.Errorf("%s: it reads on", name)
		}
	}
}

// TestDigestTellsWhereAnAnswerEnds: a replica that has no more rows does not agree with
// one that has, and what cannot be read has no digest.
func TestDigestTellsWhereAnAnswerEnds(t *testing.T) {
	whole, part := ReadAnswer{}, ReadAnswer{More: true}
	a, err := whole.DigestAt(0)
	b, err2 := part.DigestAt(0)
	if err != nil || err2 != nil || a == b {
		t.Errorf("%x and %x, %v, %v", a, b, err, err2)
	}
	if _, err := (&ReadAnswer{Rows: []byte{1}}).DigestAt(0); err == nil {
		t.Error("damaged rows have a digest")
	}
}
