package labelset

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// The data of a pushed event has one of three forms:
//
//	{"msg":"paid"}                       a line that is a JSON object, verbatim
//	"level=info msg=paid"                any other line
//	["paid",{"trace_id":"4bf92f35"}]     a line in one of these forms, and its structured metadata

// maxObjects keeps a verbatim line, inside its array, within the nesting that events may have.
const maxObjects = 500

// AppendData appends the data of a line. Invalid UTF-8 becomes U+FFFD, so escape what must be kept.
func AppendData(dst, line []byte, metadata []Label) []byte {
	return AppendDataWith(dst, line, metadata, func(text []byte) bool { return utf8.Valid(text) && json.Valid(text) })
}

// AppendDataWith is AppendData with a faster test of whether a text is JSON in UTF-8.
func AppendDataWith(dst, line []byte, metadata []Label, isJSON func([]byte) bool) []byte {
	if len(metadata) == 0 {
		return appendLine(dst, line, isJSON)
	}
	dst = append(appendLine(append(dst, '['), line, isJSON), ',')
	separator := byte('{')
	for _, l := range metadata {
		dst = append(appendString(append(dst, separator), l.Name), ':')
		dst = appendString(dst, l.Value)
		separator = ','
	}
	return append(dst, "}]"...)
}

func appendLine(dst, line []byte, isJSON func([]byte) bool) []byte {
	if mayBePlainObject(line) && isJSON(line) {
		return append(dst, line...)
	}
	return appendString(dst, line)
}

// mayBePlainObject reports whether a line, if it is JSON, is an object that every reader returns unchanged.
// Readers trim white space, and NDJSON cannot carry a line break.
func mayBePlainObject(line []byte) bool {
	return len(line) > 1 && line[0] == '{' && line[len(line)-1] == '}' &&
		bytes.IndexByte(line, '\n') < 0 && bytes.IndexByte(line, '\r') < 0 &&
		(len(line) <= maxObjects || bytes.Count(line, []byte("{"))+bytes.Count(line, []byte("[")) <= maxObjects)
}

// SplitData returns the JSON value of the line, for jsonwalk.Text, and the JSON object of the metadata,
// or nil. Data of any other form, which an ordinary append can store, is a line without metadata.
func SplitData(data []byte) (line, metadata []byte) { return jsonwalk.SplitLine(data) }

// appendString appends a literal that both JSON and LogQL read. It escapes as little as possible,
// so that a search finds the words of a line in the stored data.
func appendString[Text string | []byte](dst []byte, text Text) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	from := len(dst)
	plain := 0 // the start of the bytes that need no escape
	var bits byte
	for i := range len(text) {
		b := text[i]
		bits |= b
		if b >= ' ' && b != '"' && b != '\\' && b != 0x7f {
			continue
		}
		dst = append(dst, text[plain:i]...)
		plain = i + 1
		switch b {
		case '"', '\\':
			dst = append(dst, '\\', b)
		case '\n':
			dst = append(dst, `\n`...)
		case '\r':
			dst = append(dst, `\r`...)
		case '\t':
			dst = append(dst, `\t`...)
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[b>>4], hex[b&0xf])
		}
	}
	dst = append(dst, text[plain:]...)
	if bits >= utf8.RuneSelf && !utf8.Valid(dst[from:]) {
		dst = append(dst[:from], bytes.ToValidUTF8(dst[from:], []byte("\uFFFD"))...)
	}
	return append(dst, '"')
}
