package query

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// This file is the model's evaluator. It shares no code with package logql.

// plainEvent is what docs/logql.md says that a query sees of an event.
type plainEvent struct {
	stream, typ, level, line string
	forms                    []string // the texts that a line filter searches
	n                        int      // the field n, or 0
}

var (
	jsonString = regexp.MustCompile(`"(?:\\.|[^"\\])*"`)
	// The levels of the model's types and severity numbers.
	plainLevels  = map[string]string{"INFO": "info", "WARN": "warn", "ERROR": "error"}
	plainLevels2 = map[string]string{"SEVERE": "error"}
	plainNumbers = map[int]string{9: "info", 17: "error", 20: "error"}
)

func unquoted(literal string) (text string) {
	if err := json.Unmarshal([]byte(literal), &text); err != nil {
		panic(err)
	}
	return text
}

func newPlainEvent(ev Event) plainEvent {
	data := string(ev.Data)
	var fields struct {
		N      int `json:"n"`
		Number int `json:"severity_number"`
	}
	e := plainEvent{stream: string(ev.Stream), typ: string(ev.Type), level: plainLevels[string(ev.Type)], line: data}
	if data[0] == '"' {
		e.line = unquoted(data)
		e.forms = []string{e.line}
	} else if err := json.Unmarshal(ev.Data, &fields); err != nil {
		panic(err)
	} else {
		decoded := jsonString.ReplaceAllStringFunc(data, func(s string) string { return `"` + unquoted(s) + `"` })
		e.forms = []string{data, decoded}
	}
	e.n = fields.N
	e.level = cmp.Or(e.level, plainLevels2[e.typ], plainNumbers[fields.Number])
	return e
}

func (e plainEvent) has(text string) bool {
	return slices.ContainsFunc(e.forms, func(form string) bool { return strings.Contains(form, text) })
}

func (e plainEvent) matches(expression string) bool {
	return slices.ContainsFunc(e.forms, regexp.MustCompile(expression).MatchString)
}

// modelQuery is a log query, and a function that means the same.
type modelQuery struct {
	text  string
	holds func(plainEvent) bool
}

var modelQueries = []modelQuery{
	{`{stream=~".+"}`, func(plainEvent) bool { return true }},
	{`{stream=~"a/.*"}`, func(e plainEvent) bool { return strings.HasPrefix(e.stream, "a/") }},
	{`{stream=~"a|b/1"}`, func(e plainEvent) bool { return e.stream == "a" || e.stream == "b/1" }},
	{`{stream=~".*2"}`, func(e plainEvent) bool { return strings.HasSuffix(e.stream, "2") }},
	{`{stream=~".+", type="ERROR"}`, func(e plainEvent) bool { return e.typ == "ERROR" }},
	{`{stream=~".+", type!="INFO"}`, func(e plainEvent) bool { return e.typ != "INFO" }},
	{`{stream=~".+"} |= "needle"`, func(e plainEvent) bool { return e.has("needle") }},
	{`{stream=~"a.*"} |= "needle"`, func(e plainEvent) bool { return e.stream[0] == 'a' && e.has("needle") }},
	{`{stream=~".+", type="WARN"} |= "n\":3"`, func(e plainEvent) bool { return e.typ == "WARN" && e.has(`n":3`) }},
	{`{stream=~".+"} != "hay"`, func(e plainEvent) bool { return !e.has("hay") }},
	{`{stream=~".+"} | json | __error__="" | n > 2`, func(e plainEvent) bool { return e.n > 2 }},

	{`{stream=~".+"} |= "Müller" or "/v1/"`, func(e plainEvent) bool { return e.has("Müller") || e.has("/v1/") }},
	{`{stream=~".+"} |= "u00fc" |~ "M.ller"`, func(e plainEvent) bool { return e.has("u00fc") && e.matches("M.ller") }},
	{`{stream=~".+"} !~ "(?i)NEEDLE|ü"`, func(e plainEvent) bool { return !e.matches("(?i)NEEDLE|ü") }},
	{`{detected_level="error"}`, func(e plainEvent) bool { return e.level == "error" }},
	{`{detected_level!="error", type="login"}`, func(e plainEvent) bool { return e.level != "error" && e.typ == "login" }},
	{`{stream=~".+"} | detected_level="info"`, func(e plainEvent) bool { return e.level == "info" }},
}

// rareData is in few events, so that most packs lack its words.
var rareData = []string{
	`{"text":"needles"}`, `"needle"`, `"a n\u0065edle"`, `{"text":"n\u0065edle"}`,
	`{"text":"M\u00fcller"}`, `{"text":"Müller"}`, `"M\u00fcller"`, `{"text":"M\\u00fcller"}`, `{"url":"\/v1\/"}`,
	`{"body":"hay","severity_number":17}`, `{"body":{"a":"}"},"severity":"x","severity_number":20}`, `{"body":null,"severity_number":9}`,
}
