package logql

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/format/jsontext"
)

// This file derives the label detected_level. The type decides if it names a level. Under Rules2,
// an event whose type names none gets the level of its OTLP record, if its data is such a record.
// The level of a pushed line was found when the line was stored, and is its type.

// DetectedLevel returns an event's label detected_level, or "".
func (r Rules) DetectedLevel(typ, data []byte) string {
	return string((&Program{rules: r}).appendLevel(nil, typ, data))
}

// unknownLevel is Loki's level of a line without a level.
const unknownLevel = "unknown"

func (p *Program) appendLevel(dst, typ, data []byte) []byte {
	switch named := p.rules.appendNamedLevel(dst, typ); {
	case len(named) > len(dst) || p.rules < Rules2:
		return named
	case p.onLabels:
		return append(dst, unknownLevel...)
	}
	return appendRecordLevel(dst, data)
}

// appendNamedLevel appends the level that a name such as ERROR stands for, if any.
func (r Rules) appendNamedLevel(dst, name []byte) []byte {
	if len(name) > len("informational") {
		return dst
	}
	from := len(dst)
	for _, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		dst = append(dst, b)
	}
	lower := dst[from:]
	switch string(lower) {
	// Each of these names is a level of its own, because alerts select on "warning" as well as on "warn".
	case "trace", "debug", "info", "notice", "warn", "warning", "err", "error",
		"crit", "critical", "alert", "emerg", "emergency", "fatal", "panic":
		return dst
	}
	if r < Rules2 {
		return dst[:from]
	}
	// Java writes this level in capitals. In lower case, the word is a usual type of other events.
	if string(name) == "CONFIG" {
		return append(dst[:from], "debug"...)
	}
	return append(dst[:from], levelOfSynonym(lower)...)
}

// levelOfSynonym knows the further names of java.util.logging, .NET, Serilog, syslog and OpenTelemetry.
func levelOfSynonym(lower []byte) string {
	switch string(lower) {
	case "finest", "verbose", "vrb", "trce", "trace2", "trace3", "trace4":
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
	for key, value := range jsontext.Members(data, "body", "severity", "severity_number", "event_name") {
		switch key {
		case "severity":
			text = bytes.Trim(value, `"`)
		case "severity_number":
			number = value
		case "event_name":
			named = true
		}
	}
	if n, ok := parseNumber(number); ok && 1 <= n && n <= 24 {
		return append(dst, severityRanges[(int(n)-1)/4]...)
	}
	if named {
		return Rules2.appendNamedLevel(dst, text)
	}
	return dst
}
