package logql

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// This file derives the label detected_level. The type decides if it names a level.
// An event whose type names none gets the level of its OTLP record, if its data is such a record.
// The level of a pushed line was found when the line was stored, and is its type.

// DetectedLevel returns an event's label detected_level, or "".
func DetectedLevel(typ, data []byte) string {
	return string((&Program{}).appendLevel(nil, typ, data))
}

// unknownLevel is Loki's level of a line without a level.
const unknownLevel = "unknown"

func (p *Program) appendLevel(dst, typ, data []byte) []byte {
	switch named := appendNamedLevel(dst, typ); {
	case len(named) > len(dst):
		return named
	case p.onLabels:
		return append(dst, unknownLevel...)
	}
	return appendRecordLevel(dst, data)
}

// appendNamedLevel appends the level that a name such as ERROR stands for, if any.
func appendNamedLevel(dst, name []byte) []byte {
	level, _ := levelsOf(name)
	return append(dst, level...)
}

// PushedLevel returns the one of Loki's seven levels that a name such as WARNING stands for, or "".
func PushedLevel(name []byte) string {
	_, level := levelsOf(name)
	return level
}

// levelsOf is the table of levels for all routes. It returns the level of an event whose type is a
// name, and the level of a pushed line that states this name.
//
// An event keeps a usual spelling, because alerts select on "warning" as well as on "warn".
func levelsOf(name []byte) (ofEvent, ofLine string) {
	var room [len("informational")]byte
	if len(name) > len(room) {
		return "", ""
	}
	lower := room[:len(name)]
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	for i := range usualLevels {
		if l := &usualLevels[i]; len(lower) == len(l.name) && lower[0] == l.name[0] && string(lower) == l.name {
			return l.name, l.ofLine
		}
	}
	if string(name) == "CONFIG" { // Java's. In lower case, the word is a usual type of other events
		return "debug", "debug"
	}
	level := levelOfSynonym(lower)
	return level, level
}

// usualLevels has the most frequent levels first.
var usualLevels = [...]struct{ name, ofLine string }{
	{"info", "info"}, {"debug", "debug"}, {"warn", "warn"}, {"error", "error"}, {"trace", "trace"},
	{"notice", "info"}, {"warning", "warn"}, {"err", "error"},
	{"crit", "critical"}, {"critical", "critical"}, {"alert", "critical"},
	{"emerg", "fatal"}, {"emergency", "fatal"}, {"fatal", "fatal"}, {"panic", "fatal"},
}

// levelOfSynonym knows the further names of java.util.logging, .NET, Serilog, syslog and OpenTelemetry.
func levelOfSynonym(lower []byte) string {
	switch string(lower) {
	case "finest", "verbose", "vrb", "trc", "trce", "trace2", "trace3", "trace4":
		return "trace"
	case "finer", "fine", "dbg", "dbug", "debug2", "debug3", "debug4":
		return "debug"
	case "information", "informational", "inf", "info2", "info3", "info4":
		return "info"
	case "wrn", "warn2", "warn3", "warn4":
		return "warn"
	case "severe", "fail", "error2", "error3", "error4":
		return "error"
	case "ftl", "fatal2", "fatal3", "fatal4":
		return "fatal"
	}
	return ""
}

// recordStart begins the data of each event that package otlp makes of a log record.
const recordStart = `{"body":`

// severityRanges are the levels of OTLP's severity numbers: 1 to 4, 5 to 8, and so on.
var severityRanges = [...]string{"trace", "debug", "info", "warn", "error", "fatal"}

// SeverityLevel returns the level of OTLP's severity number, or "".
func SeverityLevel(number []byte) string {
	if n, ok := parseNumber(number); ok && 1 <= n && n <= 24 {
		return severityRanges[(int(n)-1)/4]
	}
	return ""
}

// appendRecordLevel appends the level of an OTLP record, if data is such a record and has a level.
//
// The severity number decides. Without a valid number, the severity text counts if an event name
// has taken its place as the type. Package otlp writes these members directly after the body, so
// the walk ends before the attributes and the resource.
func appendRecordLevel(dst, data []byte) []byte {
	if !bytes.HasPrefix(data, []byte(recordStart)) {
		return dst
	}
	var text, number []byte
	named := false
	for key, value := range jsonwalk.Members(data, "body", "severity", "severity_number", "event_name") {
		switch key {
		case "severity":
			text = bytes.Trim(value, `"`)
		case "severity_number":
			number = value
		case "event_name":
			named = true
		}
	}
	if level := SeverityLevel(number); level != "" {
		return append(dst, level...)
	}
	if named {
		return appendNamedLevel(dst, text)
	}
	return dst
}
