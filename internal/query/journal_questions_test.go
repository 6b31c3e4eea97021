package query

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// This file has the journal's lines and questions. Like plain_test.go, it shares no code with package logql.

// oddObjects spell a word or a field in a way that a shortcut might miss. Each is rare, so that the
// rest of its pack lacks the word.
var oddObjects = []string{
	`{"status":200,"msg":"a deadlock"}`, `{"status":200,"msg":"DeadLock!"}`, `{"status":200,"msg":"undeadlocked"}`,
	`{"status":200,"msg":"dead\u006cock"}`, `{"status":200,"msg":"DEAD\u004COCK"}`,
	`{"status":200,"msg":"deadloc\u212a"}`, "{\"status\":200,\"msg\":\"deadloc\u212a\"}",
	`{"status":200,"msg":"\u017fegfault"}`, "{\"status\":200,\"msg\":\"\u017fegfault\"}", `{"status":200,"msg":"line\nsegfault"}`,
	`{"status":503,"user":"ada"}`, `{"status":"503","user":"\u0061da"}`, `{"status":"5\u00303","user":"Ada"}`,
	`{"st\u0061tus":503}`, `{"status":503.0}`, `{"status":null,"user":"adam"}`, `{"status":[503]}`, `{"status":true}`, `{}`,
	`{"status":"","status":503}`, `{"status":404,"status":503}`, `{ "status" : 503 , "type" : "inner" }`,
	`{"status":{"code":503}}`, `{"status_code":404}`, `{"status.code":503,"status":200}`,
	`{"body":"hay","severity_number":17}`, `{"body":"hay","severity_number":9,"status":404}`,
}

// oddLines are no JSON objects as they are stored. A parser decodes the escapes within a string again.
var oddLines = []string{
	`"user=ada status=503"`, `"user=\u0061da"`, `"user=\"\\u0061da\" msg=deadlock"`, `"user=adam msg=\"user=ada\""`,
	`"{\"status\":503,\"user\":\"ada\"}"`, `"{\"status\":\"5\\u00303\",\"user\":\"\\u0061da\"}"`,
	`"deadloc\u212a"`, `503`, `["deadlock"]`,
}

func drawLine(r *rand.Rand, stream string) string {
	objectsOnly := strings.HasPrefix(stream, "api/")
	status, request := pick(r, 200, 200, 200, 200, 404, 500), fmt.Sprintf("%012x", r.Int64N(1<<48))
	switch n := r.IntN(100); {
	case n < 3:
		return pick(r, oddObjects...)
	case objectsOnly:
	case n < 8:
		return pick(r, oddLines...)
	case n < 70:
		return fmt.Sprintf(`"user=bob status=%d req=%s msg=\"served the page\""`, status, request)
	}
	return fmt.Sprintf(`{"status":%d,"user":%q,"req":%q,"msg":%q}`, status, pick(r, "bob", "eve"), request, pick(r, "served the page", "cache miss"))
}

// parsedEvent adds the labels of both parsers to an event.
type parsedEvent struct {
	plainEvent
	stored       Event
	json, logfmt map[string]string // json is nil if the line is no object
}

var logfmtPair = regexp.MustCompile(`(?:^| )(\w+)=("(?:[^"\\]|\\.)*"|\S*)`)

func newParsedEvent(ev Event) parsedEvent {
	e := parsedEvent{stored: ev, logfmt: map[string]string{}}
	if bytes.HasPrefix(ev.Data, []byte("{")) || bytes.HasPrefix(ev.Data, []byte(`"`)) {
		e.plainEvent = newPlainEvent(ev)
	} else {
		e.plainEvent = newPlainEvent(Event{Stream: ev.Stream, Type: ev.Type, Data: []byte(`"` + strings.ReplaceAll(string(ev.Data), `"`, `\"`) + `"`)})
	}
	if strings.HasPrefix(e.line, "{") {
		e.json = map[string]string{}
		addFields(e.json, "", []byte(e.line))
		return e
	}
	for _, pair := range logfmtPair.FindAllStringSubmatch(e.line, -1) {
		e.logfmt[pair[1]] = pair[2]
		if strings.HasPrefix(pair[2], `"`) {
			e.logfmt[pair[1]] = unquoted(pair[2])
		}
	}
	return e
}

// addFields adds the labels of an object. Of two fields with one name, the first that is not empty counts.
func addFields(labels map[string]string, prefix string, object []byte) {
	in := json.NewDecoder(bytes.NewReader(object))
	must(in.Token())
	for in.More() {
		name := prefix + strings.ReplaceAll(must(in.Token()).(string), ".", "_")
		var value json.RawMessage
		if err := in.Decode(&value); err != nil {
			panic(err)
		}
		switch value[0] {
		case '{':
			addFields(labels, name+"_", value)
		case '"':
			labels[name] = cmp.Or(labels[name], unquoted(string(value)))
		case '[', 'n':
		default:
			labels[name] = cmp.Or(labels[name], string(value))
		}
	}
}

// question is a part of a log query, and a function that means the same.
type question struct {
	text  string
	holds func(*parsedEvent) bool
}

func anyEvent(*parsedEvent) bool { return true }

var journalSelectors = []question{
	{`{stream=~".+"}`, anyEvent},
	{`{stream=~".+"}`, anyEvent},
	{`{stream=~".+"}`, anyEvent},
	{`{stream=~"api/.*"}`, func(e *parsedEvent) bool { return strings.HasPrefix(e.stream, "api/") }},
	{`{stream="api/0"}`, func(e *parsedEvent) bool { return e.stream == "api/0" }},
	{`{stream!~".*/0"}`, func(e *parsedEvent) bool { return !strings.HasSuffix(e.stream, "/0") }},
	{`{stream=~".+", type=~"WARN|audit"}`, func(e *parsedEvent) bool { return e.typ == "WARN" || e.typ == "audit" }},
	{`{stream=~".+", type!="INFO"}`, func(e *parsedEvent) bool { return e.typ != "INFO" }},
	{`{detected_level="error"}`, func(e *parsedEvent) bool { return e.level == "error" }},
}

func contains(text string) question {
	return question{fmt.Sprintf(" |= %q", text), func(e *parsedEvent) bool { return e.has(text) }}
}

func matches(expression string) question {
	compiled := regexp.MustCompile(expression)
	return question{fmt.Sprintf(" |~ %q", expression), func(e *parsedEvent) bool {
		return compiled.MatchString(e.forms[0]) || compiled.MatchString(e.forms[len(e.forms)-1])
	}}
}

func negated(filter question) question {
	text := strings.NewReplacer(" |= ", " != ", " |~ ", " !~ ").Replace(filter.text)
	return question{text, func(e *parsedEvent) bool { return !filter.holds(e) }}
}

func fieldIs(name, value string) question {
	return question{fmt.Sprintf(" | json | %s=%q", name, value), func(e *parsedEvent) bool { return e.json[name] == value }}
}

// journalPipelines returns the questions that follow a selector. request is the id of some event.
func journalPipelines(request string) []question {
	all := []question{
		{"", anyEvent}, {"", anyEvent}, {"", anyEvent},
		contains("deadlock"), contains("adloc"), contains("segfault"), contains("served"), contains("503"), contains(request), contains(request[3:9]),
		matches("(?i)deadlock"), matches("(?i)SEGFAULT"), matches("cache|deadlock"), matches("(dead)?lock|x*503"),
		negated(contains("deadlock")), negated(contains("served")), negated(matches("(?i)deadlock")),
		{` |= "deadlock" or "ad"`, func(e *parsedEvent) bool { return e.has("deadlock") || e.has("ad") }},
		fieldIs("req", request), fieldIs("user", "ada"), fieldIs("status", "503"), fieldIs("status", "404"), fieldIs("status_code", "503"),
		{` | json | __error__="" | status=""`, func(e *parsedEvent) bool { return e.json != nil && e.json["status"] == "" }},
		{` | json | __error__="" | user!="ada"`, func(e *parsedEvent) bool { return e.json != nil && e.json["user"] != "ada" }},
		{` | json | user="ada" or status="404"`, func(e *parsedEvent) bool { return e.json["user"] == "ada" || e.json["status"] == "404" }},
		{` | json | type_extracted="inner"`, func(e *parsedEvent) bool { return e.json["type"] == "inner" }},
		{` | json | __error__="" | type="login"`, func(e *parsedEvent) bool { return e.json != nil && e.typ == "login" }},
	}
	return append(all,
		question{` | logfmt | user="ada"`, func(e *parsedEvent) bool { return e.logfmt["user"] == "ada" }},
		question{` | logfmt | status="404"`, func(e *parsedEvent) bool { return e.logfmt["status"] == "404" }},
		question{` | line_format "who=carol" | logfmt | who="carol"`, anyEvent},
		question{` | json | __error__="" | label_format who="x{{.user}}x" | who="xevex"`, func(e *parsedEvent) bool { return e.json["user"] == "eve" }})
}

// grouping is the labels of a count, with the stages that they need.
type grouping struct {
	question
	labels []string
}

var journalGroupings = []grouping{
	{question{"", anyEvent}, nil},
	{question{"", anyEvent}, []string{"type"}},
	{question{"", anyEvent}, []string{"detected_level"}},
	{question{"", anyEvent}, []string{"stream"}},
	{question{"", anyEvent}, []string{"stream", "type"}},
	{question{` | json | __error__=""`, func(e *parsedEvent) bool { return e.json != nil }}, []string{"status"}},
	{question{` | json | __error__=""`, func(e *parsedEvent) bool { return e.json != nil }}, []string{"type", "user", "status_code"}},
	{question{` | json | drop __error__`, anyEvent}, []string{"status"}},
}

func (e *parsedEvent) label(name string) string {
	switch name {
	case "stream":
		return e.stream
	case "type":
		return e.typ
	case "detected_level":
		return e.level
	}
	return e.json[name]
}
