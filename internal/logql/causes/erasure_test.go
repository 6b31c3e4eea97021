package causes

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/test/querygen"
)

func programOf(t *testing.T, text string) *logql.Program {
	t.Helper()
	q, err := logql.Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return q.Programs()[0]
}

const (
	named  = `{stream="s"} `
	pushed = `{app="a"} `
)

func TestCheckErasureRefuses(t *testing.T) {
	for message, queries := range map[string][]string{
		ignoredMatcher: {
			`{namespace!="prod"}`, `{app=""}`, `{app=~".*"}`, `{app!~".+"}`, `{stream=~".+", namespace!="prod"}`,
			`{type="x", app!~"a|b"}`, `{stream="s", __error__=""}`, `({namespace!="prod"} |= "x")`,
		},
		ambiguousStream: {`{stream!="stderr"}`, `{stream=~".+", stream!~"stdout|stderr"}`},
		ambiguousType:   {`{type!="audit"}`, `{type!~"a|b", detected_level="info"}`},
		emptyValue: {
			`{app="a", pod=""}`, `{app="a", pod!=""}`, `{app!=""}`, `{app!~""}`, "{app=\"a\", pod=~``}", `{stream=~".*"}`, `{stream!=""}`,
			`{stream="s", type=""}`, `{stream=~"a|"}`, `{app="a", pod!~"keep|"}`, pushed + `| user=""`, named + `| id!=""`,
			named + `| json | user=""`, named + `| json | user!=""`, named + `| json | user=~".*.*"`, named + `| json | user=~"^$"`,
			named + `| json | user=~"(?i)"`, named + `| json | a="1" or (b="2" and user="")`, named + `| logfmt | a > 1, user=~"()"`,
			`(` + named + `| json | user="")`,
		},
		emptyPart: {
			`{app=~"a|"}`,
			`{stream=~"shop/(a|).*"}`, `{stream=~"shop/().*"}`, `{stream=~"shop/.*.*"}`, `{stream=~"shop/(a|.*)"}`, `{stream=~"shop/(?:|a)/.+"}`,
			`{app="a", pod!~"(a||b)-.*"}`, named + `|~ "user=(ada|)"`, named + "|~ `user=\\Q\\E`", named + `|~ "user=(?P<u>)"`, named + `|~ "a(?i:)"`,
		},
		openLineFilter: {
			named + `|= ""`, named + `|= "a" or ""`, named + `|~ "a|"`, named + `|~ "(?i)"`, named + `|~ "^"`, named + `|~ ".+"`,
			named + "|~ `\\b\\b`", named + `| decolorize |= ""`,
		},
		onlySpaces:      {named + `|= " "`, named + `|~ "a" or "  "`},
		unexpanded:      {`{app="a", pod!="$KEEP"}`, `{app="a", pod!~"${KEEP}.*"}`, named + `!= "$KEEP"`, named + `| json | user!="$keep"`, `{app="a", pod!="team-$KEEP"}`},
		literalWildcard: {`{stream=~".+", stream!="keep/*"}`, `{app="a", pod!="keep-.*"}`, `{app="a", pod!~"keep-*"}`, named + `| json | user!="a.+"`, `{app="a", pod!="a|b"}`},
		absentLabel: {
			named + `| user!="ada"`, named + `| user!~"a|b"`, named + `| user!~".+"`, named + `| user!="ada" | json`, named + `| json a | user!="ada"`,
			named + `| logfmt a | user!="ada"`, named + `| pattern "<a> <_>" | user!="ada"`, named + `| regexp "(?P<a>.)" | user!="ada"`,
			named + `| json | drop user | user!="ada"`, named + `| json | keep a | user!="ada"`, named + `| type="a" or user!="ada"`,
			named + `| id!="550"`, named + `| label_format u=user | u!="ada"`, named + `| label_format u="{{.user}}" | u!="ada"`,
			named + `| json | label_format u=user | user!="ada"`, named + `| line_format "{{.log}}" | logfmt | user!="ada"`, pushed + `| drop pod | pod!="a"`,
		},
		blankLine: {named + `| line_format "{{.msg}}" != "keep"`, pushed + `| line_format "{{ .msg }}" !~ "keep"`},
	} {
		for _, query := range queries {
			err := CheckErasure(programOf(t, query))
			if refused, ok := errors.AsType[*logql.Error](err); !ok || refused.Message != message {
				t.Errorf("%s: %v, want %q", query, err, message)
			}
		}
	}
}

func TestCheckErasureAccepts(t *testing.T) {
	for _, query := range []string{
		// The spellings that the refusals give.
		`{stream=~".+"}`, `{namespace=~".+", namespace!="prod"}`, `{namespace=~".+", stream!="stderr"}`, `{stream=~".+"} | stream!="stderr"`,
		`{namespace=~".+", type!="audit"}`, `{stream=~".+", type!="audit"}`, `{app="a", pod=~".+"}`, `{app="a", pod!~".+"}`,
		`{stream="s", type!~".+"}`, named + `| json | user=~".+"`, named + `| json | user!~".+"`, `{stream=~"shop/(a)?.*"}`,
		named + `|~ "[ ]"`, named + `!= "\x24KEEP"`, `{app="a", pod!~"[$]KEEP"}`, `{app="a", pod!~"keep-.*"}`, `{app="a", pod!~"keep-[*]"}`,
		named + `| json | user!="ada"`, named + `| json | line_format "{{.msg}}" != "keep"`, pushed + `| msg=~".+" | line_format "{{.msg}}" != "keep"`,
		pushed + `| user=~".+" | user!="ada"`, pushed + `| user!~".+" or user!="ada"`,

		// Queries that mean what they say.
		`{stream!="orders"}`, `{type="audit"}`, `{detected_level!="error"}`, `{stream=~"a|ab"}`, `{stream=~"shop/(.*)"}`, `{stream=~".*a.*"}`,
		named + `| json | __error__=""`, named + `| json | __error__!="" | drop __error__`, named + `| json | n != 5`, named + `| user="ada"`,
		named + `|~ "^$"`, named + "|~ `(^|\\s)secret(\\s|$)`", named + "|~ `f\\(\\)|[(|)]x|\\Q(|)\\E`", named + `|= "f() || .*.*"`, named + `!= ""`,
		named + `|= "$2a$10$x"`, named + `!= "SELECT *"`, named + `| id!="5bb8c44c-e712-11f1-8080-80809253c8f0"`, named + `| type!="a"`,
		named + `| logfmt user | user!="ada"`, named + `| pattern "<user> <_>" | user!="ada"`, named + `| regexp "(?P<user>.)" | user!="ada"`,
		named + `| json type | type_extracted!="a"`, named + `| json | drop user | json | user!="ada"`, named + `| json | drop user="a" | user!="b"`,
		named + `| json | label_format u=user | u!="ada"`, pushed + `| pod!="a"`, pushed + `| line_format "{{.app}}" != "b"`,
	} {
		if err := CheckErasure(programOf(t, query)); err != nil {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestErasureWarnings(t *testing.T) {
	labelSet, _ := labelset.Name("", []labelset.Label{{Name: "app", Value: "a"}})
	events := []Event{
		{Stream: []byte("s"), Data: []byte(`{"hunter2_id":"Hunter2"}`)},
		{Stream: []byte(labelSet), Data: []byte(`["paid",{"card":"hunter2"}]`)},
	}
	for query, says := range map[string]string{
		named + `| hunter2_id="42"`:                          "no json stage",
		named + `| json | hunter2id="42"`:                    "similar label",
		named + `| json hunter2="hunter2.id" | hunter2="42"`: "finds nothing at the path",
		named + `| logfmt | hunter2_id="Hunter2"`:            "Use | json",
		named + `|= "C:\temp hunter2"`:                       "backquotes",
		named + `|= "$hunter2"`:                              "variable",
		named + `|~ "hunter2$x"`:                             "end of the line",
		named + `|= "HUNTER2 "`:                              "another case",
		named + `|= "hunter2|x"`:                             "use |~",
		named + `| json | hunter2_id="hunter2"`:              "another case",
		named + `!= ""`:                                      "passes no line",
		pushed + `|= "hunter2"`:                              "structured metadata",
		`{stream="hunter2/*"}`:                               "To select a prefix",
		`{stream="hunter2"}`:                                 "The selector itself",
		named + `|= "hunter3"`:                               "",
	} {
		selected := func(selector string) []Event {
			result, _ := run(selector, "", events)
			return result.Events
		}
		result := Result{Sample: selected, SelectsNothing: func(selector string) bool { return len(selected(selector)) == 0 }}
		first := append(ErasureWarnings(programOf(t, query), result), Warning{})[0]
		if !strings.Contains(first.Text, says) || !strings.Contains(first.Redacted, says) || (says == "") != (first.Text == "") {
			t.Errorf("%s: %+v, want %q", query, first, says)
		}
		if strings.Contains(strings.ToLower(first.Redacted), "hunter2") {
			t.Errorf("%s: the redacted warning is %q", query, first.Redacted)
		}
	}
}

func TestErasureWarnsOfAnExclusionThatSparesNothing(t *testing.T) {
	labelSet, _ := labelset.Name("", []labelset.Label{{Name: "app", Value: "a"}, {Name: "namespace", Value: "dev"}})
	prod, _ := labelset.Name("", []labelset.Label{{Name: "app", Value: "a"}, {Name: "namespace", Value: "prod"}})
	var events []Event
	for _, stream := range []string{"s", labelSet, prod} {
		events = append(events, Event{Stream: []byte(stream), Data: []byte(`{"user":"ada"}`)}, Event{Stream: []byte(stream), Data: []byte(`{"user":"bob"}`)})
	}
	selected := func(query string) []Event {
		result, _ := run(query, "", events)
		return result.Events
	}
	for query, says := range map[string]string{
		named + `| json | login!="ada"`:               "none has the label",
		`{app="a", namspace!="prod"} != "ada"`:        "none has the label",
		`{app="a", namespace!="Prod"}`:                "spare none",
		named + `| json | user!="ada" or user!="bob"`: "spare none",
		named + `!= "*ada*"`:                          "spare none",
		named + `| json | user!="ada"`:                "",
		named + `| json | login!~".+"`:                "",
		named + `!= "ada"`:                            "",
		`{app="a", namespace!="prod"}`:                "",
		pushed + `| json | user!="ada"`:               "",
	} {
		first := append(ErasureWarnings(programOf(t, query), Result{Found: true, Sample: selected}), Warning{})[0]
		if !strings.Contains(first.Redacted, says) || (says == "") != (first.Text == "") {
			t.Errorf("%s: %+v, want %q", query, first, says)
		}
	}
}

func TestAnyLogQueryCanBeJudged(t *testing.T) {
	events := []Event{{[]byte("a"), []byte("ERROR"), []byte(`{"n":1,"a":{"b":[2]},"type":"x"}`)}}
	for seed := range uint64(1000) {
		q, err := logql.Parse(querygen.Query(rand.New(rand.NewPCG(seed, 0))))
		if err != nil || q.IsMetric() {
			continue
		}
		if err := CheckErasure(q.Programs()[0]); err != nil && !errors.As(err, new(*logql.Error)) {
			t.Errorf("%s: %v", q.Programs()[0].Text(), err)
		}
		if warnings := ErasureWarnings(q.Programs()[0], Result{Sample: func(string) []Event { return events }}); len(warnings) > maxWarnings {
			t.Errorf("%s: %q", q.Programs()[0].Text(), warnings)
		}
	}
}
