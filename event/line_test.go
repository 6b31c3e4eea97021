package event

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestALineHasNoSeparator for any reader, and keeps its values.
func TestALineHasNoSeparator(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"\u0085", "\u2028", "\u2029", "\u2027", "\u0086", "\u2085", `\`, `\u2028`, `"`, "\n", "a"})
	texts := rapid.Map(rapid.SliceOf(pieces), func(p []string) string { return strings.Join(p, "") })
	rapid.Check(t, func(t *rapid.T) {
		type fields struct{ Stream, Type, Data string }
		want := fields{texts.Draw(t, "stream"), texts.Draw(t, "type"), texts.Draw(t, "data")}
		data := AppendString([]byte("\r\n"), []byte(want.Data))
		const earlier = "\u2028\n"
		text := AppendLine([]byte(earlier), []byte(want.Stream), ID{}, []byte(want.Type), data)
		line, kept := strings.CutPrefix(string(text), earlier)
		if !kept || strings.IndexAny(line, "\r\n\u0085\u2028\u2029") != len(line)-1 {
			t.Fatalf("%q", text)
		}
		var got fields
		if err := json.Unmarshal([]byte(line), &got); err != nil || got != want {
			t.Fatalf("%q gives %q: %v", line, got, err)
		}
		if back := UnescapeSeparators(EscapeSeparators(bytes.Clone(data), 0)); !bytes.Equal(back, data) {
			t.Fatalf("%q comes back as %q", data, back)
		}
	})
}
