package otlp

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// jsonSeparators may stand between the requests of a body, as in the collector's files.
const jsonSeparators = " \t\r\n,\x1e"

var (
	errNotJSON   = problem.Damaged("is not a JSON ExportLogsServiceRequest: it does not begin with {")
	errNotObject = problem.BadInput("record", "must be a JSON object")
)

// checkJSON checks that a body is JSON values, one after the other.
func checkJSON(body []byte) *problem.DamagedError {
	for rest := bytes.TrimLeft(body, jsonSeparators); len(rest) > 0; {
		end, err := loosejson.Check(rest)
		if wrong, ok := errors.AsType[*loosejson.SyntaxError](err); ok {
			at := len(body) - len(rest) + wrong.Offset
			return problem.Damaged(fmt.Sprintf("is not valid JSON at byte %d: %s", at, problem.Quoted(string(body[at:min(len(body), at+40)]))))
		}
		if err != nil {
			return problem.Damaged("ends in the middle of its JSON")
		}
		rest = bytes.TrimLeft(rest[end:], jsonSeparators)
	}
	return nil
}

// jsonWalk walks requests in JSON, which checkJSON has passed. It reads more than the protocol
// allows, as people write requests by hand and print them with protobuf libraries.
type jsonWalk struct {
	yield   func(entry) bool
	entries int
}

func walkJSON(body []byte, yield func(entry) bool) {
	w := &jsonWalk{yield: yield}
	for rest := bytes.TrimLeft(body, jsonSeparators); len(rest) > 0; {
		end, _ := loosejson.Check(rest)
		for request := range each(rest[:end]) {
			if !w.message(request, origin{}, 0) {
				return
			}
		}
		rest = bytes.TrimLeft(rest[end:], jsonSeparators)
	}
}

func (w *jsonWalk) emit(raw []byte, o *origin, stray error) bool {
	if raw[0] != '{' {
		stray = errNotObject
	}
	w.entries++
	return w.yield(entry{origin: o, raw: raw, stray: stray})
}

// scopeLevel is that of ScopeLogs; a request is at 0.
const scopeLevel = 2

// message walks a request, ResourceLogs or ScopeLogs. They are read alike, so a level that
// is left out loses nothing. It returns false when the walk is to stop.
func (w *jsonWalk) message(m []byte, o origin, level int) bool {
	if m[0] != '{' || level > scopeLevel {
		return w.emit(m, &o, errNoRecords)
	}
	unknown := o.readJSON(m)
	before := w.entries
	var buf nameBuffer
	for name, value := range loosejson.Members(m) {
		switch string(buf.fold(name)) {
		case "resourcelogs", "scopelogs", "instrumentationlibrarylogs":
			for child := range each(value) {
				if !w.message(child, o, level+1) {
					return false
				}
			}
		case "logrecords":
			for record := range each(value) {
				if !w.emit(record, &o, nil) {
					return false
				}
			}
		}
	}
	// The protocol has unknown members ignored; but without records they may be what was meant.
	return !unknown || w.entries > before || w.emit(m, &o, errNoRecords)
}

// readJSON reads the resource or the scope of a message, and reports whether that has unknown members.
func (o *origin) readJSON(m []byte) (unknown bool) {
	var buf nameBuffer
	for name, value := range loosejson.Members(m) {
		switch string(buf.fold(name)) {
		case "resource":
			o.readJSONResource(value)
		case "scope", "instrumentationlibrary":
			o.readJSONScope(value)
		case "resourcelogs", "scopelogs", "instrumentationlibrarylogs", "logrecords", "schemaurl":
		default:
			unknown = true
		}
	}
	return unknown
}

func (o *origin) readJSONResource(resource []byte) {
	var v values
	resource = v.repair(resource)
	var attributes []byte
	plain := true // it has none of the protocol's members, so it is the attributes themselves
	var buf nameBuffer
	for name, value := range loosejson.Members(resource) {
		switch string(buf.fold(name)) {
		case "attributes":
			attributes = value
		case "droppedattributescount":
			o.dropped, _ = whole(value)
		default:
			continue
		}
		plain = false
	}
	if plain {
		attributes = resource
	}
	o.setResource(v.appendPairs(nil, attributes, 0), v.repaired)
}

func (o *origin) readJSONScope(scope []byte) {
	var v values
	var name, version, attributes []byte
	var dropped uint64
	scope = v.repair(scope)
	if scope[0] == '"' {
		name = scope
	}
	var buf nameBuffer
	for key, value := range given(scope) {
		switch string(buf.fold(key)) {
		case "name":
			name = value
		case "version":
			version = value
		case "attributes":
			attributes = v.appendPairs(nil, value, 0)
		case "droppedattributescount":
			dropped, _ = whole(value)
		}
	}
	o.setScope(scopeJSON(name, version, attributes, dropped), v.repaired)
}

// readJSON reads a LogRecord. Members that cannot be read are kept as they came.
func (r *record) readJSON(raw []byte, v *values) {
	*r = record{body: r.body[:0], attributes: r.attributes[:0]}
	raw = v.repair(raw)
	var unknown record // collects their text: a list of them would take ten times the memory
	var buf nameBuffer
	for name, value := range given(raw) {
		ok := true
		switch string(buf.fold(name)) {
		case "timeunixnano":
			r.time = value
		case "observedtimeunixnano":
			r.observed = value
		case "severitynumber":
			r.number, ok = severityNumber(value)
		case "severitytext":
			r.severity, ok = jsonString(value)
		case "eventname":
			r.name, ok = jsonString(value)
		case "body":
			r.body = v.appendJSONAny(r.body[:0], value, 0)
		case "attributes":
			r.attributes = v.appendPairs(r.attributes[:0], value, 0)
		case "droppedattributescount":
			r.dropped, ok = whole(value)
		case "flags":
			r.flags, ok = whole(value)
		case "traceid":
			r.trace, ok = traceID(value, 16)
		case "spanid":
			r.span, ok = traceID(value, 8)
		default:
			unknown.keep(name, value)
		}
		if !ok {
			r.keep(name, value)
		}
	}
	if len(r.body) == 0 && unknown.unreadable != nil { // then the message is likely to be among them
		for name, value := range loosejson.Members(append(unknown.unreadable, '}')) {
			r.keep(name, value)
		}
	}
}

// nameBuffer holds a member's name while it is compared.
type nameBuffer [32]byte

// fold returns a name without quotes, underscores and capitals, so that resourceLogs and
// resource_logs are one.
func (b *nameBuffer) fold(quoted []byte) []byte {
	name, _ := plainText(quoted) // a name that cannot be read is unknown
	folded := b[:0]
	for _, c := range name {
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != '_' && len(folded) < len(b) {
			folded = append(folded, c)
		}
	}
	return folded
}

func isNull(value []byte) bool { return len(value) == 0 || string(value) == "null" }

// given returns the members of an object that are not null.
func given(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for name, value := range loosejson.Members(object) {
			if !isNull(value) && !yield(name, value) {
				return
			}
		}
	}
}

// each returns the elements of a repeated field, which may lack its brackets if it has only one.
func each(value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		switch {
		case isNull(value):
		case value[0] == '[':
			loosejson.Elements(value)(yield)
		default:
			yield(value)
		}
	}
}

func jsonString(value []byte) ([]byte, bool) {
	if value[0] != '"' {
		return nil, false
	}
	return value, true
}

// whole reads a number that may be in quotes.
func whole(value []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(bytes.Trim(value, `"`)), 10, 64)
	if err != nil {
		return 0, false
	}
	return n, true
}

// severityNumber reads a number, or a name such as SEVERITY_NUMBER_ERROR2.
func severityNumber(value []byte) (uint64, bool) {
	if n, ok := whole(value); ok {
		return n, true
	}
	name := strings.TrimPrefix(strings.ToUpper(strings.Trim(string(value), `"`)), "SEVERITY_NUMBER_")
	for i, level := range []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"} {
		for step, suffix := range []string{"", "2", "3", "4"} {
			if name == level+suffix {
				return uint64(4*i + step + 1), true
			}
		}
	}
	return 0, name == "UNSPECIFIED"
}

// traceID returns an id in small hexadecimal letters, as from protobuf. Protobuf libraries print it in base64.
func traceID(value []byte, size int) ([]byte, bool) {
	if value[0] != '"' {
		return nil, false
	}
	text, _ := plainText(value) // nothing, if it cannot be read
	if id, err := hex.AppendDecode(nil, text); err == nil && len(id) > 0 {
		return hexJSON(id), true
	}
	if id, err := base64.StdEncoding.AppendDecode(nil, text); err == nil && len(id) == size {
		return hexJSON(id), true
	}
	return value, true
}
