package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/logql/template"
)

// The values of the label __error__.
var (
	jsonError        = []byte("JSONParserErr")
	logfmtError      = []byte("LogfmtParserErr")
	templateError    = []byte("TemplateFormatErr")
	labelFilterError = []byte("LabelFilterErr")
	sampleError      = []byte("SampleExtractionErr")
	labelSizeError   = []byte("LabelsTooLarge")
	lineSizeError    = []byte("LineTooLarge")
)

// errorDetails has the label __error_details__ for each value of __error__. No text quotes the
// event, so a grouping by that label has few series.
var errorDetails = map[string][]byte{
	string(jsonError):        []byte("a line is not a JSON object"),
	string(logfmtError):      []byte("a line has text that is no key=value pair"),
	string(templateError):    []byte("a template cannot use a value, or exceeds a limit"),
	string(labelFilterError): []byte("a label that is compared with a number is not a number"),
	string(sampleError):      []byte("an unwrapped label is not a number"),
	string(labelSizeError):   []byte("an event's labels exceed 2 MiB"),
	string(lineSizeError):    []byte("a formatted line exceeds 2 MiB"),
}

// Runner runs a program on events, for one goroutine. Only Entry, the stage regexp and some functions
// of templates allocate for an event.
type Runner struct {
	program   *Program
	unlabeled *Runner // see pushedFieldsMatch

	// A scan yields the events of a stream together, so the last verdict is worth keeping.
	stream        []byte
	streamKnown   bool
	streamMatches bool
	pushed        pushedLabels

	// The current event. These slices alias its columns or scratch.
	values    [][]byte // by slot
	taken     []bool   // by slot: the event itself has that label, so a field gets extractedSuffix
	metadata  []byte   // on labels, the JSON object of the structured metadata, or nil
	line      []byte
	unchecked bool // the line is the content of a string or the result of a stage, and may be invalid JSON
	parses    []parse
	extracted int // bytes of labels
	sample    float64
	id        [16]byte

	scratch  []byte
	walker   jsonwalk.Walker
	paths    pathWalker
	machine  template.Machine
	name     []byte   // of the current logfmt field
	assigned [][]byte // the right sides of a label_format
	list     []rawLabel
	key      []byte

	erasure erasureState
}

// Entry is an event as a log query returns it. Its labels are those that the pipeline has not dropped.
type Entry struct {
	Labels   Labels // stream, type and detected_level; on labels, the pushed labels
	Metadata Labels // on labels, the structured metadata and detected_level
	Parsed   Labels // the labels from parsers, and __error__
	Line     string
}

// Bytes estimates the entry's memory.
func (e Entry) Bytes() int {
	n := len(e.Line)
	for _, labels := range []Labels{e.Labels, e.Metadata, e.Parsed} {
		for _, l := range labels {
			n += len(l.Name) + len(l.Value) + labelOverhead
		}
	}
	return n
}

// NewRunner returns a runner of the program.
func (p *Program) NewRunner() *Runner {
	r := &Runner{program: p, values: make([][]byte, len(p.names)), taken: make([]bool, len(p.names))}
	for slot := range fixedSlots {
		r.taken[slot] = true
	}
	return r
}

// Candidate reports whether an event may match, judged as the program's Chooser says.
func (r *Runner) Candidate(typ, data []byte) bool {
	r.scratch = r.scratch[:0]
	switch r.program.Chooser() {
	case ByData:
		r.setLine(data)
		return r.lineMatches() && r.fieldsMatch(data)
	case ByType:
		return r.typeMatches(typ, nil, r.program.usesLevel) || r.recordLevelMatches(data)
	}
	return true
}

// fieldsMatch applies the program's fieldTest to the line.
func (r *Runner) fieldsMatch(data []byte) bool {
	if len(r.program.fieldTest) == 0 {
		return true
	}
	if r.program.onLabels {
		return r.pushedFieldsMatch(data)
	}
	r.clearLabels()
	return r.program.fieldTest.run(r)
}

// recordLevelMatches reports whether the data is an OTLP record whose level the selector asks for.
//
// It ignores the type, also one that names a level: a merge with another replica's row may replace
// the type, and the event then matches by its data.
func (r *Runner) recordLevelMatches(data []byte) bool {
	p := r.program
	if p.onLabels || len(p.levelMatchers) == 0 {
		return false
	}
	r.scratch = appendRecordLevel(r.scratch[:0], data)
	return len(r.scratch) > 0 && matchAll(p.levelMatchers, r.scratch)
}

// Matches reports whether an event passes the selector and the pipeline.
func (r *Runner) Matches(stream, typ, data []byte) bool {
	return r.run(stream, typ, data, false)
}

// Failure returns the label __error__ of an event that matches, or "". It is cheaper than Entry.
func (r *Runner) Failure(stream, typ, data []byte) string {
	if len(r.program.stages) == 0 || !r.Matches(stream, typ, data) {
		return ""
	}
	return string(r.values[errorSlot])
}

// Entry returns the labels and the line of an event, if it matches.
func (r *Runner) Entry(stream, typ, data []byte) (Entry, bool) {
	if !r.run(stream, typ, data, true) {
		return Entry{}, false
	}
	e := Entry{Line: string(r.line)}
	for _, raw := range r.labels() {
		kind := &e.Parsed
		switch {
		case r.program.onLabels:
			kind = r.pushed.kindIn(&e, raw)
		case slices.Contains(fixedNames[:errorSlot], string(raw.Name)):
			kind = &e.Labels
		}
		*kind = append(*kind, Label{Name: string(raw.Name), Value: string(raw.Value)})
	}
	return e, true
}

// Add adds an event with the time at to the cells of a metric. It returns false if the event
// does not match, if no point covers its time, or if the cells have reached a limit.
func (r *Runner) Add(c *Cells, stream, typ, data []byte, at int64) bool {
	b, covered := c.buckets.at(at)
	if !covered || !r.Matches(stream, typ, data) || !r.admitText(c) {
		return false
	}
	switch r.program.function.sample {
	case sampleOne:
		r.sample = 1
	case sampleBytes:
		r.sample = float64(len(r.line))
	}
	return c.add(r.seriesKey(), b, partial{count: 1, value: r.sample}, positionOf(&r.id))
}

// run applies the selector and the pipeline. It derives the line and the level only if they are needed.
func (r *Runner) run(stream, typ, data []byte, forEntry bool) bool {
	p := r.program
	if !r.streamKnown || !bytes.Equal(stream, r.stream) {
		r.stream = append(r.stream[:0], stream...)
		r.streamKnown, r.streamMatches = true, p.MatchesStream(stream)
		if p.onLabels && r.streamMatches {
			r.pushed.setStream(p, r.stream)
		}
	}
	r.scratch = r.scratch[:0]
	if !r.streamMatches || (r.pushed.byLine && !r.movedLabelsMatch(data)) {
		return false
	}
	withLevel := forEntry || p.usesLevel
	if (withLevel || len(p.typeMatchers) > 0) && !r.typeMatches(typ, data, withLevel) {
		return false
	}
	if forEntry || p.needsData {
		if r.setLine(data); !r.lineMatches() {
			return false
		}
	}
	r.clearLabels()
	r.machine.Reset()
	if p.onLabels {
		r.setPushedLabels(data, forEntry || p.IsMetric() && p.keepsRest)
	} else {
		r.values[streamSlot], r.values[typeSlot] = stream, typ
	}
	return allOf(p.stages).run(r)
}

// clearLabels forgets what the stages have found in the previous event.
func (r *Runner) clearLabels() {
	for slot := errorSlot; slot < len(r.values); slot++ { // for a few slots, this is faster than clear
		r.values[slot] = nil
	}
	r.parses, r.extracted, r.sample = r.parses[:0], 0, 0
}

// typeMatches sets the label detected_level, and applies the selector to that label and the type.
func (r *Runner) typeMatches(typ, data []byte, withLevel bool) bool {
	p := r.program
	r.values[levelSlot] = nil
	if !matchAll(p.typeMatchers, typ) {
		return false
	}
	if withLevel {
		r.scratch = p.appendLevel(r.scratch[:0], typ, data)
		r.values[levelSlot] = r.scratch
	}
	return matchAll(p.levelMatchers, r.values[levelSlot])
}

// fail sets the error label. The first error stays.
func (r *Runner) fail(reason []byte) {
	if len(r.values[errorSlot]) > 0 {
		return
	}
	r.values[errorSlot] = reason
	if slot := r.program.details; slot != noSlot {
		r.values[slot] = errorDetails[string(reason)]
	}
}

// seriesKey returns the key of the current event's series. An event whose error fails the metric
// has only that label, whatever the grouping, so that Evaluate finds it.
func (r *Runner) seriesKey() []byte {
	p, key := r.program, r.key[:0]
	if p.keepsRest {
		for _, l := range r.labels() {
			key = appendKey(key, l.Name, l.Value)
		}
	} else {
		for _, slot := range p.kept {
			if value := r.values[slot]; len(value) > 0 {
				key = appendKey(key, p.names[slot], value)
			}
		}
	}
	if reason := r.values[errorSlot]; p.failsOn(reason) {
		key = appendKey(key[:0], fixedNames[errorSlot], reason)
	}
	r.key = key
	return key
}
