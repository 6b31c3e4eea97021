package push

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// A request in JSON has one of two shapes. The second is that of Loki's first API:
//
//	{"streams":[{"stream":{"app":"cart"},"values":[["1767323045000000000","line",{"trace_id":"4bf9"}]]}]}
//	{"streams":[{"labels":"{app=\"cart\"}","entries":[{"ts":"2026-01-02T03:04:05Z","line":"line"}]}]}

var (
	errNoStreams = problem.Damaged(`is not a push request: send {"streams":[…]} here, and other JSON to /v1/ingest`)
	errNotStream = problem.BadInput("stream", `must be {"stream":{LABELS},"values":[ENTRIES]}`)
	errNotEntry  = problem.BadInput("entry", `must be ["NANOSECONDS","LINE"] or ["NANOSECONDS","LINE",{METADATA}]`)
)

// JSON checks a request in JSON, and returns its records. The error is a *problem.DamagedError.
func JSON(body []byte, o Options) (iter.Seq[ingest.Record], error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if err := checkSyntax(body); err != nil {
		return nil, err
	}
	streams, err := findStreams(jsonwalk.Trim(body))
	if err != nil {
		return nil, err
	}
	if mostJSONGrowth(streams).check(body) != nil {
		if err := jsonGrowth(streams, o).check(body); err != nil {
			return nil, err
		}
	}
	return func(yield func(ingest.Record) bool) {
		w := jsonWalk{converter: converter{Options: o}, yield: yield}
		for s := range loosejson.Elements(streams) {
			if !w.readStream(s) {
				return
			}
		}
	}, nil
}

// mostJSONGrowth is at least jsonGrowth, and reads neither labels nor lines. Each entry is an array or an object.
func mostJSONGrowth(streams []byte) (g growth) {
	for s := range loosejson.Elements(streams) {
		g.add(bytes.Count(s, []byte("["))+bytes.Count(s, []byte("{")), mostRepeated(labelsOf(s)))
	}
	return g
}

func jsonGrowth(streams []byte, o Options) (g growth) {
	w := jsonWalk{converter: converter{Options: o}}
	for s := range loosejson.Elements(streams) {
		w.readLabels(labelsOf(s))
		g.add(countLines(s), w.repeatedBytes())
	}
	return g
}

func labelsOf(stream []byte) []byte {
	for name, value := range loosejson.Members(stream) {
		if !isNull(value) && (isKey(name, "stream") || isKey(name, "labels")) {
			return value
		}
	}
	return nil
}

func countLines(stream []byte) (lines int) {
	for _, value := range loosejson.Members(stream) {
		for range loosejson.Elements(value) {
			lines++
		}
	}
	return lines
}

func checkSyntax(body []byte) error {
	at, err := loosejson.Check(body)
	if wrong, ok := errors.AsType[*loosejson.SyntaxError](err); ok {
		at = wrong.Offset
	} else if err != nil {
		return problem.Damaged("ends in the middle of its JSON")
	} else if len(bytes.TrimSpace(body[at:])) == 0 {
		return nil
	}
	return problem.Damaged(fmt.Sprintf("is not valid JSON at byte %d: %s", at, problem.Quoted(string(body[at:min(len(body), at+40)]))))
}

// findStreams returns the array of a request's streams, or nil if the request is empty.
func findStreams(request []byte) ([]byte, error) {
	var streams []byte
	others := request[0] != '{'
	for name, value := range loosejson.Members(request) {
		switch {
		case !isKey(name, "streams"):
			others = true
		case streams != nil, value[0] != '[' && !isNull(value):
			return nil, errNoStreams
		default:
			streams = value
		}
	}
	if streams == nil && others {
		return nil, errNoStreams
	}
	return streams, nil
}

// isKey compares without regard to case, as Go's decoders do, so that senders may rely on it.
func isKey(quoted []byte, key string) bool {
	return bytes.EqualFold(quoted[1:len(quoted)-1], []byte(key))
}

func isNull(value []byte) bool { return len(value) == 0 || string(value) == "null" }

// jsonWalk reads streams that passed checkSyntax. Its methods return false when the walk is to stop.
type jsonWalk struct {
	converter
	yield   func(ingest.Record) bool
	labels  []labelset.Label
	entry   entry
	scratch []byte
}

func (w *jsonWalk) readStream(s []byte) bool {
	var labels, entries []byte
	unknown := s[0] != '{'
	repeated := false
	for name, value := range loosejson.Members(s) {
		switch {
		case isNull(value):
		case isKey(name, "stream"), isKey(name, "labels"):
			repeated = repeated || labels != nil
			labels = value
		case isKey(name, "values"), isKey(name, "entries"):
			repeated = repeated || entries != nil
			entries = value
		default:
			unknown = true
		}
	}
	switch {
	case entries == nil && !unknown:
		return true
	case entries == nil, entries[0] != '[', repeated:
		return w.yield(malformed(s, errNotStream))
	}
	w.readLabels(labels)
	for e := range loosejson.Elements(entries) {
		if !w.yield(w.readEntry(e)) {
			return false
		}
	}
	return true
}

func (w *jsonWalk) readLabels(labels []byte) {
	w.scratch = w.scratch[:0]
	if labels == nil || labels[0] != '{' {
		w.setLabelText(w.text(labels), &w.labels)
		if w.stream.hasReplacement {
			w.stream.originals = originalsOfText(exactText(labels))
		}
		return
	}
	var fit bool
	if w.labels, fit = w.appendPairs(w.labels[:0], labels); !fit {
		w.refuseLabels(labels, errManyLabels)
		return
	}
	w.setLabels(w.labels)
	if w.stream.hasReplacement {
		w.stream.originals = originalsOf(exactPairs(labels))
	}
}

// appendPairs appends the members of an object, unless they are more than maxPairs.
func (w *jsonWalk) appendPairs(pairs []labelset.Label, object []byte) (_ []labelset.Label, fit bool) {
	for name, value := range loosejson.Members(object) {
		if len(pairs) == maxPairs {
			return pairs, false
		}
		pairs = append(pairs, labelset.Label{Name: string(w.text(name)), Value: string(w.text(value))})
	}
	return pairs, true
}

// text returns the content of a string, nothing for null, and any other value as it stands.
func (w *jsonWalk) text(value []byte) []byte {
	if hasInvalidEscape(value) {
		value, _ = loosejson.Repair(nil, value)
		value, _ = loosejson.ReplaceInvalid(value)
	} else if w.Transcoded { // there each invalid byte counts as U+FFFD, and elsewhere each run of them
		value, _ = loosejson.ReplaceInvalid(value)
	}
	return jsonwalk.Text(value, &w.scratch)
}

// hasInvalidEscape finds the backslash of "C:\Users", which decoding would drop.
func hasInvalidEscape(value []byte) bool {
	for {
		i := bytes.IndexByte(value, '\\')
		if i < 0 || i == len(value)-1 {
			return false
		}
		switch value[i+1] {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		case 'u':
			if _, err := strconv.ParseUint(string(value[i+2:min(i+6, len(value))]), 16, 16); err != nil {
				return true
			}
		default:
			return true
		}
		value = value[i+2:]
	}
}

func (w *jsonWalk) readEntry(sent []byte) ingest.Record {
	at, line, metadata, ok := splitEntry(sent)
	if !ok {
		return malformed(sent, errNotEntry)
	}
	w.scratch = w.scratch[:0]
	e := &w.entry
	*e = entry{line: w.text(line), metadata: e.metadata[:0]}
	var fit bool
	if e.metadata, fit = w.appendPairs(e.metadata, metadata); !fit {
		return malformed(sent, errManyMetadata)
	}
	e.time, e.err = parseTime(w.text(at))
	record := w.convert(e)
	if w.mayHaveLostBytes() {
		w.keepBytes(&record, exactText(line), exactPairs(metadata))
	}
	return record
}

// splitEntry returns the parts of an entry in either shape. It fails if they are not all of the entry.
func splitEntry(sent []byte) (at, line, metadata []byte, ok bool) {
	var parts [4][]byte // the last is for whatever has no place
	n := 0
	for value := range loosejson.Elements(sent) {
		parts[min(n, 3)] = value
		n++
	}
	for name, value := range loosejson.Members(sent) {
		i := 3
		switch {
		case isKey(name, "ts"), isKey(name, "timestamp"):
			i = 0
		case isKey(name, "line"):
			i = 1
		case isKey(name, "structuredMetadata"):
			i = 2
		}
		if parts[i] != nil {
			i = 3
		}
		parts[i] = value
	}
	at, line, metadata = parts[0], parts[1], parts[2]
	noMetadata := isNull(metadata) || string(metadata) == "[]" // PHP and Lua write an empty map so
	return at, line, metadata, line != nil && parts[3] == nil && (noMetadata || metadata[0] == '{')
}

// parseTime reads nanoseconds since 1970, or RFC 3339.
func parseTime(text []byte) (time.Time, error) {
	if nanos, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return time.Unix(0, nanos), nil
	}
	t, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil || t.IsZero() {
		return time.Time{}, problem.BadInput("time", "is "+problem.Quoted(string(text))+": send nanoseconds since 1970")
	}
	return t, nil
}
