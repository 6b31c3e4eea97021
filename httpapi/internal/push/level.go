package push

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsontext"
	"github.com/dunlindb/dunlin/internal/query/labelset"
	"github.com/dunlindb/dunlin/internal/query/logql/logfmt"
)

// This file detects a line's level, which becomes the event's type. The first of these decides: the
// metadata detected_level, a label, other metadata, OTLP's severity number, a field of the line in
// JSON or logfmt, a word near the start of the line.

// levelFields are the names that Loki looks for, with log.level as a label spells it.
var levelFields = []string{
	"level", "LEVEL", "Level", "log_level", "severity", "SEVERITY", "Severity", "SeverityText",
	"lvl", "LVL", "Lvl", "severity_text", "Severity_Text", "SEVERITY_TEXT",
}

var levelNames = jsontext.NewNames(levelFields)

func isLevelField[Text string | []byte](name Text) bool {
	if len(name) == 0 || name[0]|0x20 != 'l' && name[0]|0x20 != 's' {
		return false
	}
	return slices.ContainsFunc(levelFields, func(field string) bool { return field == string(name) })
}

// levelOf returns the one of Loki's seven levels that a value such as WARNING stands for, or "".
func levelOf[Text string | []byte](value Text) string {
	var buffer [len("informational")]byte
	if len(value) > len(buffer) {
		return ""
	}
	lower := buffer[:len(value)]
	for i := range lower {
		lower[i] = value[i] | 0x20
	}
	switch string(lower) {
	case "trace", "trc":
		return "trace"
	case "debug", "dbg":
		return "debug"
	case "info", "inf", "information", "informational", "notice":
		return "info"
	case "warn", "wrn", "warning":
		return "warn"
	case "error", "err", "severe":
		return "error"
	case "critical", "crit":
		return "critical"
	case "fatal", "ftl", "panic", "emerg", "emergency":
		return "fatal"
	}
	return ""
}

func levelOfPairs(pairs []labelset.Label) string {
	level, best := "", len(levelFields)
	for _, l := range pairs {
		if !isLevelField(l.Name) {
			continue
		}
		rank := slices.Index(levelFields, l.Name)
		if named := levelOf(l.Value); named != "" && rank < best {
			level, best = named, rank
		}
	}
	return level
}

// takeDetectedLevel removes the level that a sender has detected from the metadata, since queries
// return the event's type under that name. A value that names no level stays.
func takeDetectedLevel(metadata []labelset.Label) (level string, rest []labelset.Label) {
	for i, l := range metadata {
		if l.Name == "detected_level" && levelOf(l.Value) != "" {
			return levelOf(l.Value), slices.Delete(metadata, i, i+1)
		}
	}
	return "", metadata
}

// levelFinder holds the buffers for finding the level in a line.
type levelFinder struct {
	walker  jsontext.Walker
	scratch []byte
}

func (f *levelFinder) ofLine(line []byte) string {
	if text := jsontext.Trim(line); bytes.HasPrefix(text, []byte("{")) {
		return f.ofJSON(text)
	}
	if level := f.ofLogfmt(line); level != "" {
		return level
	}
	return levelOfWords(line)
}

func (f *levelFinder) ofJSON(line []byte) (level string) {
	f.walker.Flatten(line, levelNames, func(name, value []byte) bool {
		if isLevelField(name) {
			level = levelOf(bytes.Trim(value, `"`))
		}
		return level == ""
	})
	return level
}

func (f *levelFinder) ofLogfmt(line []byte) string {
	for pairs := logfmt.NewScanner(line); pairs.Next(); {
		if !isLevelField(pairs.Key) && string(pairs.Key) != "log.level" {
			continue
		}
		f.scratch = f.scratch[:0]
		if level := levelOf(pairs.Value(&f.scratch)); level != "" {
			return level
		}
	}
	return ""
}

// headBytes is how far into a line of plain text a logger puts the level.
const headBytes = 128

// levelOfWords finds the first level that is marked as one: ERROR, [error] or error:. In
// "retrying after an error", the word is part of the message.
func levelOfWords(line []byte) string {
	for from := 0; from < min(len(line), headBytes); from++ {
		to := from
		for to < len(line) && isWordByte(line[to]) {
			to++
		}
		if level := levelOf(line[from:to]); level != "" && isMarked(line, from, to) {
			return level
		}
		from = to
	}
	return ""
}

func isMarked(line []byte, from, to int) bool {
	capitals := line[to-1] <= 'Z'
	if capitals || to == len(line) {
		return capitals
	}
	return line[to] == ':' || line[to] == ']' && from > 0 && line[from-1] == '['
}

func isWordByte(b byte) bool {
	return b|0x20 >= 'a' && b|0x20 <= 'z' || b >= '0' && b <= '9' || b == '_'
}
