package push

import (
	"bytes"
	"strconv"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// This file keeps the bytes that are not UTF-8. A line's stream and id are derived from text in which
// U+FFFD replaces them, and that must never change, or a retry would store the line twice. So an entry
// in which that character turns up is read a second time, for its data.

const replacement = "\uFFFD"

// originalSuffix names the metadata that has a label's value with its invalid bytes.
const originalSuffix = "_original"

// mayHaveLostBytes reports whether the record of the last convert needs keepBytes.
func (c *converter) mayHaveLostBytes() bool {
	return c.stream.hasReplacement || bytes.Contains(c.event.Data, []byte(replacement))
}

// keepBytes gives the record of the last convert the data of a line and its metadata, as they were sent.
func (c *converter) keepBytes(r *ingest.Record, line []byte, sent []labelset.Label) {
	var metadata []labelset.Label
	for _, l := range sent {
		metadata = append(metadata, labelset.Label{Name: l.Name, Value: escaped(l.Value)})
	}
	_, metadata = takeDetectedLevel(normalize(append(metadata, c.stream.originals...)))
	metadata = c.withMoved(metadata)
	numberRepeats(metadata)
	data := labelset.AppendData(nil, loosejson.EscapeInvalid(line), metadata)
	r.Repaired = r.Repaired || !bytes.Equal(data, c.event.Data)
	r.Text = data
	c.event.Data = data
}

func escaped(text string) string { return string(loosejson.EscapeInvalid([]byte(text))) }

// originalsOf returns the metadata that keeps what the name of a stream loses of its labels.
func originalsOf(labels []labelset.Label) (originals []labelset.Label) {
	for _, l := range labels {
		if !utf8.ValidString(l.Value) {
			originals = append(originals, labelset.Label{Name: l.Name + originalSuffix, Value: escaped(l.Value)})
		}
	}
	return originals
}

// originalsOfText is originalsOf for labels in the form of a selector.
func originalsOfText(text []byte) []labelset.Label {
	unquote := func(quoted string) (string, error) { return strconv.Unquote(escaped(quoted)) }
	labels, _ := parseLabels(nil, string(text), unquote) // the caller has parsed them before
	return originalsOf(labels)
}

// exactPairs returns the members of a JSON object, by exactText.
func exactPairs(object []byte) (pairs []labelset.Label) {
	for name, value := range loosejson.Members(object) {
		pairs = append(pairs, labelset.Label{Name: string(jsonwalk.Text(name, new([]byte))), Value: string(exactText(value))})
	}
	return pairs
}

// exactText is jsonwalk.Text, but replaces nothing. Half of a surrogate pair becomes invalid bytes.
func exactText(value []byte) []byte {
	if hasInvalidEscape(value) {
		value, _ = loosejson.Repair(nil, value)
	}
	if !bytes.HasPrefix(value, []byte(`"`)) {
		return jsonwalk.Text(value, nil)
	}
	var text []byte
	for rest := value[1 : len(value)-1]; len(rest) > 0; {
		size := 1
		if rest[0] == '\\' && len(rest) > 1 {
			text, size = appendEscape(text, rest)
		} else {
			text = append(text, rest[0])
		}
		rest = rest[size:]
	}
	return text
}

// appendEscape decodes the escape with which rest begins, and returns its length too.
func appendEscape(dst, rest []byte) (_ []byte, size int) {
	r, size := jsonwalk.Escape(rest)
	if r != utf8.RuneError {
		return utf8.AppendRune(dst, r), size
	}
	unit, _ := strconv.ParseUint(string(rest[2:size]), 16, 16) // exactText has repaired any other escape
	if unit >= 0xdc80 && unit <= 0xdcff {                      // Python writes an invalid byte so
		return append(dst, byte(unit)), size
	}
	return append(dst, 0xe0|byte(unit>>12), 0x80|byte(unit>>6)&0x3f, 0x80|byte(unit)&0x3f), size
}
