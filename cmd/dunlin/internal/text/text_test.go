package text

import (
	"strings"
	"testing"
	"time"
)

func TestTexts(t *testing.T) {
	moment := time.Date(2026, 1, 2, 4, 4, 5, 9, time.FixedZone("", 3600))
	for _, c := range []struct{ got, want string }{
		{Bytes(0), "0 B"}, {Bytes(1023), "1023 B"}, {Bytes(1536), "1.5 KiB"}, {Bytes(3 << 40), "3.0 TiB"}, {Bytes(5 << 50), "5120.0 TiB"},
		{Seconds(0.4), "0s"}, {Seconds(90.2), "1m30s"},
		{Time(nil), "-"}, {Time(&moment), "2026-01-02 03:04:05Z"},
		{Short("0f125b0b-9d1e"), "0f125b0b"}, {Short("abc"), "abc"},
		{Count(1, "node", "nodes"), "1 node"}, {Count(0, "node", "nodes"), "0 nodes"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}

func TestTable(t *testing.T) {
	var out strings.Builder
	if err := Table(&out, []string{"A", "LONGER"}, [][]string{{"value", "1"}, {"x", "2"}}); err != nil || out.String() != "A      LONGER\nvalue  1\nx      2\n" {
		t.Errorf("%q %v", out.String(), err)
	}
}

// TestPlain: nothing that others have stored or named can control a terminal.
func TestPlain(t *testing.T) {
	const nasty = "\x1b]0;title\x07 \x1b[2J \u009b31m \x9b1m \u202eevil a\tb\r\nc"
	const shown = `\x1b]0;title\a \x1b[2J \u009b31m \x9b1m \u202eevil a`
	for s, want := range map[string]string{
		nasty: shown + `\tb\r\nc`, "Grüße, 世界\u3000👩\u200d🚀 \\n": "Grüße, 世界\u3000👩\u200d🚀 \\n",
	} {
		if got := Plain(s); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	var table strings.Builder
	if err := Table(&table, []string{"A", "B"}, [][]string{{nasty, "1"}}); err != nil || table.String() != "A"+strings.Repeat(" ", len(shown+`\tb\r\nc`)+1)+"B\n"+shown+`\tb\r\nc`+"  1\n" {
		t.Errorf("%q %v", table.String(), err)
	}
	for piece := 1; piece < 9; piece++ { // characters are cut in two
		var out strings.Builder
		w := NewTerminal(&out)
		for text := nasty + "█世\n"; text != ""; {
			n := min(piece, len(text))
			if written, err := w.Write([]byte(text[:n])); err != nil || written != n {
				t.Fatal(written, err)
			}
			text = text[n:]
		}
		if want := shown + "\tb\\r\nc█世\n"; out.String() != want {
			t.Errorf("in pieces of %d: %q, want %q", piece, out.String(), want)
		}
	}
}

func TestALongCellPadsNoOtherRow(t *testing.T) {
	long := strings.Repeat("x", widestColumn+1)
	var out strings.Builder
	err := Table(&out, []string{"TYPE", "DATA"}, [][]string{{"größer", "1"}, {long, "2"}})
	if want := "TYPE    DATA\ngrößer  1\n" + long + "  2\n"; err != nil || out.String() != want {
		t.Errorf("%v:\n%s", err, &out)
	}
}
