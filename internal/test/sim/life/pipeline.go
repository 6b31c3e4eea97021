package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file draws log queries on labels. As in question.go, each stage is LogQL together with a Go
// function that means the same for the lines of push.go.

// entry is a line on its way through a pipeline.
type entry struct {
	origin *pushedLine
	line   string
	labels labels // of the stream, the metadata and the parsers
}

// stage is a part of a log query. run changes an entry, and reports whether the entry passes.
type stage struct {
	text string
	run  func(*entry) bool
}

func chain(stages ...stage) (all stage) {
	for _, s := range stages {
		all.text += s.text
	}
	all.run = func(e *entry) bool {
		return !slices.ContainsFunc(stages, func(s stage) bool { return !s.run(e) })
	}
	return all
}

// change is a stage that passes every entry.
func change(text string, apply func(*entry)) stage {
	return stage{text, func(e *entry) bool {
		apply(e)
		return true
	}}
}

// apply returns what a log query makes of a line; nil: the line does not pass.
func (s stage) apply(l *pushedLine) *entry {
	e := &entry{l, l.text, maps.Clone(l.labels)}
	maps.Copy(e.labels, l.metadata)
	e.labels["detected_level"] = cmp.Or(l.level, "unknown")
	if !s.run(e) {
		return nil
	}
	return e
}

// selector is a selector on labels.
type selector struct {
	stage
	equal labels // those that it names with =
}

const everyLabelSet = `{service_name=~".+"}`

func (w *world) drawLabelSelector() selector {
	matcher := func(text string, equal labels, holds func(labels) bool) selector {
		return selector{stage{text, func(e *entry) bool { return holds(e.origin.labels) }}, equal}
	}
	every := matcher(everyLabelSet, nil, func(labels) bool { return true })
	return oneOf(w.draw, every, every, every, every,
		matcher(`{app="c"}`, labels{"app": "c"}, func(l labels) bool { return l["app"] == "c" }),
		matcher(`{namespace="p"}`, labels{"namespace": "p"}, func(l labels) bool { return l["namespace"] == "p" }),
		matcher(`{namespace="d v", app=~"c|w"}`, labels{"namespace": "d v"}, func(l labels) bool { return l["namespace"] == "d v" }),
		matcher(`{service_name=~"c|j", namespace!="p"}`, nil, func(l labels) bool { return l["service_name"] != "w" && l["namespace"] != "p" }),
		matcher(`{app=~".+", stream!~"o.*"}`, nil, func(l labels) bool { return l["app"] != "" && !strings.HasPrefix(l["stream"], "o") }),
		matcher(`{job="j", type="\"é\","}`, labels{"job": "j", "type": `"é",`}, func(l labels) bool { return l["job"] == "j" }))
}

func contains(text string) stage {
	return stage{fmt.Sprintf(" |= %q", text), func(e *entry) bool { return strings.Contains(e.line, text) }}
}

func labelIs(name, value string) stage {
	return stage{fmt.Sprintf(" | %s=%q", name, value), func(e *entry) bool { return e.labels[name] == value }}
}

// drawEarlyFilter needs no parser. A line filter sees neither decoded escapes nor metadata.
func (w *world) drawEarlyFilter() stage {
	return oneOf(w.draw, chain(), chain(), chain(), chain(), chain(), chain(), chain(),
		contains("Müller"), contains(`M\u00fc`), contains(fmt.Sprint(w.draw.IntN(10), "~")),
		stage{` != "trace_id"`, func(*entry) bool { return true }},
		labelIs("trace_id", "t1"), labelIs("trace_id", ""), labelIs("detected_level", oneOf(w.draw, "error", "unknown")))
}

// extract adds a parser's field. A label of the stream keeps its name.
func (e *entry) extract(name, value string) {
	if e.origin.labels[name] != "" {
		name += "_extracted"
	}
	e.labels.set(name, cmp.Or(e.labels[name], value))
}

func parseJSON(e *entry) {
	var fields map[string]any
	if json.Unmarshal([]byte(e.line), &fields) != nil {
		e.labels["__error__"] = "JSONParserErr"
	}
	for name, value := range fields {
		e.extract(name, fmt.Sprint(value))
	}
}

var (
	logfmtPair = regexp.MustCompile(`(?:^| )(\w+)=("(?:[^"\\]|\\.)*"|\S*)`)
	accessLine = regexp.MustCompile(`^\S+ /\S+ (?P<m>\S+) (?P<n>\d+) (?P<took>\S+) (?P<size>\w+)$`)
	colours    = strings.NewReplacer("\x1b[32m", "", "\x1b[0m", "")
)

func parseLogfmt(e *entry) {
	for _, pair := range logfmtPair.FindAllStringSubmatch(e.line, -1) {
		unquoted, _ := strconv.Unquote(pair[2]) // empty if the value has no quotes
		e.extract(pair[1], cmp.Or(unquoted, pair[2]))
	}
}

func parseAccess(e *entry) {
	for i, value := range accessLine.FindStringSubmatch(e.line) {
		if i > 0 {
			e.extract(accessLine.SubexpNames()[i], value)
		}
	}
}

// drawParser leaves no entry with an error.
func (w *world) drawParser() stage {
	fromJSON, fromLogfmt := change(" | json", parseJSON), change(" | logfmt", parseLogfmt)
	byRegexp := change(" | regexp `"+accessLine.String()+"`", parseAccess)
	forgive := change(" | drop __error__, __error_details__", func(e *entry) { delete(e.labels, "__error__") })
	decolorize := change(" | decolorize", func(e *entry) { e.line = colours.Replace(e.line) })
	return oneOf(w.draw, fromLogfmt, byRegexp,
		chain(fromJSON, labelIs("__error__", "")),
		chain(fromJSON, fromLogfmt, forgive),
		chain(fromJSON, forgive, fromLogfmt, byRegexp),
		chain(contains("GET /"), change(` | pattern "<_> <_> <m> <n> <took> <size>"`, parseAccess)),
		chain(decolorize, contains("GET /pay ~"), change(` | pattern "GET /pay <m> <n> <took> <size>"`, parseAccess)))
}

// number, seconds and bytes are 0 for an absent label. The values that lines have are positive.
func number(text string) float64 {
	value, _ := strconv.ParseFloat(text, 64)
	return value
}

func seconds(text string) float64 {
	value, _ := time.ParseDuration(text)
	return value.Seconds()
}

func bytesOf(text string) float64 {
	if digits, binary := strings.CutSuffix(text, "KiB"); binary {
		return 1024 * number(digits)
	}
	return 1000 * number(strings.TrimSuffix(text, "KB"))
}

func (w *world) drawParsedFilter() stage {
	n := 1 + w.draw.IntN(30)
	took, size := fmt.Sprint(50*n, "ms"), fmt.Sprint(n, "KB")
	// A search may skip the lines that lack the value of a field, but these labels have other sources too.
	equality := oneOf(w.extra, labelIs("level", "info"), labelIs("level", "error"), labelIs("app", "c"), labelIs("trace_id", "t1"), labelIs("who", "Müller"))
	if w.extra.IntN(4) == 0 {
		equality = labelIs("offset", "YQ==")
	}
	return oneOf(w.draw, chain(), chain(), equality, labelIs("app_extracted", "inner"),
		stage{fmt.Sprint(" | n > ", n), func(e *entry) bool { return number(e.labels["n"]) > float64(n) }},
		stage{" | took >= " + took, func(e *entry) bool { return seconds(e.labels["took"]) >= seconds(took) }},
		stage{" | size > " + size + ` or level="error"`, func(e *entry) bool { return bytesOf(e.labels["size"]) > bytesOf(size) || e.labels["level"] == "error" }})
}

// drawFormat keeps the marker in the line, and the labels n, took and size as they are.
func (w *world) drawFormat() stage {
	format := func(template string, line func(*entry) string) stage {
		marked := stage{` | m!=""`, func(e *entry) bool { return e.labels["m"] != "" }}
		return chain(marked, change(" | line_format `"+template+"`", func(e *entry) { e.line = line(e) }))
	}
	return oneOf(w.draw, chain(), chain(), chain(),
		change(" | label_format severity=level", func(e *entry) {
			e.labels.set("severity", e.labels["level"])
			delete(e.labels, "level")
		}),
		change(" | label_format level=`{{ .service_name }}-{{ .level | upper }}`", func(e *entry) {
			e.labels["level"] = e.labels["service_name"] + "-" + strings.ToUpper(e.labels["level"])
		}),
		change(" | keep namespace, level, n, took, size", func(e *entry) { e.labels = e.labels.only("namespace", "level", "n", "took", "size") }),
		format(`{{ if eq .level "error" }}!{{ else }}{{ .trace_id }}{{ end }} {{ __line__ }}`, func(e *entry) string {
			if e.labels["level"] == "error" {
				return "! " + e.line
			}
			return e.labels["trace_id"] + " " + e.line
		}),
		chain(format("{{.m}} is {{.level}}", func(e *entry) string { return e.labels["m"] + " is " + e.labels["level"] }), contains("is info")),
		chain(format("again={{.m}} severity={{.detected_level}}", func(e *entry) string {
			return "again=" + e.labels["m"] + " severity=" + e.labels["detected_level"]
		}), change(" | logfmt", parseLogfmt)))
}

// drawPipeline draws all that follows a selector.
func (w *world) drawPipeline(parsed bool) stage {
	if !parsed {
		return w.drawEarlyFilter()
	}
	return chain(w.drawEarlyFilter(), w.drawParser(), w.drawParsedFilter(), w.drawFormat())
}

// drawLogQuery draws a selector on labels and a pipeline.
func (w *world) drawLogQuery() stage {
	return chain(w.drawLabelSelector().stage, w.drawPipeline(!w.chance(3)))
}
