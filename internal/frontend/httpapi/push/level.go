package push

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/logfmt"
)

// This file detects a line's level, which becomes the event's type. The first of these decides: the
// metadata detected_level, the label of that name, another label, other metadata, OTLP's severity
// number, a field of the line in JSON or logfmt, a word near the start of the line. Package logql has
// the names of the levels.

// levelFields are the names that Loki looks for, with log.level as a label spells it.
var levelFields = []string{
	"level", "LEVEL", "Level", "log_level", "severity", "SEVERITY", "Severity", "SeverityText",
	"lvl", "LVL", "Lvl", "severity_text", "Severity_Text", "SEVERITY_TEXT",
}

var levelNames = jsonwalk.NewNames(levelFields)

func isLevelField[Text string | []byte](name Text) bool {
	if len(name) == 0 || name[0]|0x20 != 'l' && name[0]|0x20 != 's' {
		return false
	}
	return slices.ContainsFunc(levelFields, func(field string) bool { return field == string(name) })
}

const (
	detectedLevel   = "detected_level"
	escapeCharacter = 0x1b
)

// levelOf returns the level that a value stands for, or "". Some loggers colour the value itself.
func levelOf(value []byte) string {
	level := logql.PushedLevel(value)
	if level != "" || bytes.IndexByte(value, escapeCharacter) < 0 {
		return level
	}
	return logql.PushedLevel(logql.AppendDecolorized(nil, value, ""))
}

func levelOfLabels(labels []labelset.Label) string {
	return cmp.Or(levelOf([]byte(valueOf(labels, detectedLevel))), levelOfPairs(labels))
}

func levelOfPairs(pairs []labelset.Label) string {
	level, best := "", len(levelFields)
	for _, l := range pairs {
		if !isLevelField(l.Name) {
			continue
		}
		rank := slices.Index(levelFields, l.Name)
		if named := levelOf([]byte(l.Value)); named != "" && rank < best {
			level, best = named, rank
		}
	}
	return level
}

// omittedValues are those with which the metadata detected_level is not stored. The list is part of
// the stored format, and must not follow the table of levels: an id has a hash of the metadata.
var omittedValues = strings.Fields(`info debug warn error trace critical fatal
	trc dbg inf information informational notice wrn warning err severe crit ftl panic emerg emergency`)

// takeDetectedLevel returns the level that a sender has detected. It removes a usual value from the
// metadata, since queries return the event's type under that name.
func takeDetectedLevel(metadata []labelset.Label) (level string, rest []labelset.Label) {
	for i, l := range metadata {
		if l.Name != detectedLevel {
			continue
		}
		stated := levelOf([]byte(l.Value))
		if stated != "" && slices.Contains(omittedValues, strings.ToLower(l.Value)) {
			return stated, slices.Delete(metadata, i, i+1)
		}
		level = cmp.Or(level, stated)
	}
	return level, metadata
}

// levelFinder holds the buffers for finding the level in a line.
type levelFinder struct {
	walker  jsonwalk.Walker
	scratch []byte
	plain   []byte // the line without its colours
}

func (f *levelFinder) ofLine(line []byte) string {
	if bytes.IndexByte(line, escapeCharacter) < 0 {
		return f.ofPlainLine(line)
	}
	f.plain = logql.AppendDecolorized(f.plain[:0], line, "")
	if level := f.ofPlainLine(f.plain); level != "" {
		return level
	}
	// A colour code may be all that separates the level from the next word.
	f.plain = logql.AppendDecolorized(f.plain[:0], line, " ")
	return f.ofPlainLine(f.plain)
}

func (f *levelFinder) ofPlainLine(line []byte) string {
	if text := jsonwalk.Trim(line); bytes.HasPrefix(text, []byte("{")) {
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
			f.scratch = f.scratch[:0]
			level = levelOf(jsonwalk.Text(value, &f.scratch))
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
	fallback := ""
	for from := 0; from < min(len(line), headBytes); from++ {
		to := from
		for to < len(line) && isWordByte(line[to]) {
			to++
		}
		if to-from >= len("err") && line[from] > '9' && isMarked(line, from, to) {
			level := logql.PushedLevel(line[from:to])
			if level != "" && !isCommonWord(line[from:to]) {
				return level
			}
			fallback = cmp.Or(fallback, level)
		}
		from = to
	}
	return fallback
}

// isCommonWord knows the names of low levels that messages use too. Such a word must not hide a later
// level, as in "CONFIG ERROR: no such file".
func isCommonWord(word []byte) bool {
	return string(word) == "CONFIG" || bytes.EqualFold(word, []byte("fine")) || bytes.EqualFold(word, []byte("verbose"))
}

func isMarked(line []byte, from, to int) bool {
	capitals := line[to-1] <= 'Z' && line[to-2] <= 'Z' // the last byte may be a digit, as in info2
	if capitals || to == len(line) {
		return capitals
	}
	return line[to] == ':' || line[to] == ']' && from > 0 && line[from-1] == '['
}

func isWordByte(b byte) bool {
	return b|0x20 >= 'a' && b|0x20 <= 'z' || b >= '0' && b <= '9' || b == '_'
}
