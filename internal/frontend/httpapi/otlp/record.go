package otlp

import (
	"fmt"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// unnamed is the stream of records whose resource has no service.name, which is
// OpenTelemetry's own name for that.
const unnamed = "unknown_service"

// origin is what records have in common.
type origin struct {
	service         []byte // its JSON string; nil: not known
	resource, scope []byte // JSON
	dropped         uint64 // attributes of the resource, by the sender

	resourceRepaired, scopeRepaired bool
}

// originBytes is the most of a resource or a scope that each of its records repeats.
const originBytes = 64 << 10

func (o *origin) setResource(resource []byte, repaired bool) {
	o.service = serviceOf(replaced(resource, repaired))
	o.resource, o.resourceRepaired = limitOrigin(resource, repaired)
}

func (o *origin) setScope(scope []byte, repaired bool) {
	o.scope, o.scopeRepaired = limitOrigin(scope, repaired)
}

func limitOrigin(value []byte, repaired bool) ([]byte, bool) {
	if len(replaced(value, repaired)) > originBytes {
		return []byte(`"(more than 64 KiB)"`), true
	}
	return value, repaired
}

// replaced returns the form of a value from which streams and ids are derived.
func replaced(value []byte, repaired bool) []byte {
	if repaired {
		value, _ = loosejson.ReplaceInvalid(value)
	}
	return value
}

// serviceOf finds the name of the service in a resource.
func serviceOf(resource []byte) []byte {
	found := make([][]byte, 1)
	if event.Pick(resource, []string{"service.name"}, found) != nil || len(found[0]) < 3 || found[0][0] != '"' {
		return nil
	}
	return found[0]
}

// record is a log record. Its fields are JSON, empty where there is none.
type record struct {
	time, observed         []byte
	severity, name         []byte
	number, flags, dropped uint64
	body, attributes       []byte
	trace, span            []byte
	unreadable             []byte // members that could not be read, as they came, in an object that closed will close
}

// converter makes events of entries.
type converter struct {
	options Options
	json    bool
	values  values
	record  record
	line    []byte

	inRepeatedHour bool // a time of the record is
}

const (
	// jsonOverhead is how many times as large as its event a record in JSON is taken to be at most.
	jsonOverhead = 8
	// cutBytes are read of a record in protobuf that is too large, to show what it was.
	cutBytes = 16 << 10
)

func (c *converter) convert(e entry) ingest.Record {
	c.values = values{}
	c.inRepeatedHour = false
	err := e.stray
	switch {
	case err != nil:
	case c.json && len(e.raw) > jsonOverhead*c.options.EventBytes:
		err = c.tooLarge()
	case c.json:
		c.record.readJSON(e.raw, &c.values)
	case len(e.raw) > c.options.EventBytes:
		c.values.cut = true
		err = c.record.readProto(e.raw[:min(len(e.raw), cutBytes)], &c.values)
	default:
		err = c.record.readProto(e.raw, &c.values)
	}
	if err != nil {
		return ingest.Record{Text: e.raw, Err: err}
	}
	err = c.makeLine(e.origin)
	out := ingest.Record{Text: c.line, Err: err, InRepeatedHour: c.inRepeatedHour}
	out.Repaired = c.values.repaired || len(c.record.unreadable) > 0 || e.origin.resourceRepaired || e.origin.scopeRepaired
	if c.values.cut {
		out.Size = len(e.raw)
		out.Err = c.tooLarge()
	}
	return out
}

func (c *converter) tooLarge() error {
	return &rows.TooLargeError{Field: "event", Limit: c.options.EventBytes}
}

// makeLine writes the record as event.Scan reads it. The error is about its time, and the line
// then shows the refusal's reader what was sent.
func (c *converter) makeLine(o *origin) error {
	r := &c.record
	observed, observedErr := c.parseTime("observedTimeUnixNano", r.observed)
	at, err := c.parseTime("timeUnixNano", r.time)
	if err != nil {
		r.keep([]byte(`"timeUnixNano"`), r.time)
	}
	if observedErr != nil {
		r.keep([]byte(`"observedTimeUnixNano"`), r.observed)
	}
	if err == nil && at.IsZero() {
		at = observed
		err = observedErr
	}
	c.line = r.appendLine(c.line[:0], o, at, observed)
	return err
}

// parseTime reads a time from its JSON; the zero time means that none is given.
func (c *converter) parseTime(field string, value []byte) (time.Time, error) {
	text, _ := plainText(value) // nothing, if there is none
	nanoseconds, notWhole := strconv.ParseInt(string(text), 10, 64)
	if len(text) == 0 || notWhole == nil && nanoseconds == 0 {
		return time.Time{}, nil
	}
	if notWhole == nil && !c.options.TimeFormat && nanoseconds >= plainNanoseconds && nanoseconds < event.MaxTime.UnixNano() {
		return time.Unix(0, nanoseconds), nil
	}
	t, inRepeatedHour, err := c.options.Times.Read(string(text))
	c.inRepeatedHour = c.inRepeatedHour || inRepeatedHour
	if number, notNumber := strconv.ParseFloat(string(text), 64); notNumber == nil && !c.options.TimeFormat {
		// The parser has told the unit by the size, but the protocol says nanoseconds.
		switch {
		case t.IsZero(), number < 0:
		case number < smallestNanoseconds && err == nil && t.Year() >= recentYear:
			err = fmt.Errorf("is ambiguous: %s is %s in nanoseconds, but %s in a larger unit; send nanoseconds, or set time_format=unix or time_format=ns",
				problem.Quoted(string(text)), event.AppendTime(nil, time.Unix(0, int64(number))), event.AppendTime(nil, t))
		case notWhole == nil:
			return time.Unix(0, nanoseconds), nil
		case number < smallestNanoseconds:
			return time.Unix(0, int64(number)), nil
		}
	}
	if err != nil {
		return time.Time{}, &rows.TimeError{Err: &event.FieldError{Field: field, Reason: err.Error()}}
	}
	return t, nil
}

const (
	// smallestNanoseconds is the number from which package timeparse reads nanoseconds too.
	smallestNanoseconds = 1e17
	// plainNanoseconds is in 2001. From there on, a number can mean nothing else.
	plainNanoseconds = 1e18
	// recentYear is the first in which a record is more likely to be than in 1970.
	recentYear = 2000
)

// keep notes a member that could not be read.
func (r *record) keep(name, value []byte) {
	if len(r.unreadable) == 0 {
		r.unreadable = append(r.unreadable, '{')
	}
	r.unreadable = append(append(append(comma(r.unreadable), name...), ':'), value...)
}

func (r *record) appendLine(dst []byte, o *origin, at, observed time.Time) []byte {
	dst = append(dst, `{"stream":`...)
	if o.service != nil {
		dst = append(dst, o.service...)
	} else {
		dst = append(dst, `"`+unnamed+`"`...)
	}
	if !at.IsZero() {
		dst = append(event.AppendTime(append(dst, `,"time":"`...), at), '"')
	}
	if len(r.name) > 2 {
		dst = append(append(dst, `,"type":`...), r.name...)
	} else if len(r.severity) > 2 {
		dst = append(append(dst, `,"type":`...), r.severity...)
	}
	// Queries find a record's level by these names, and by the order of the first four members.
	dst = append(dst, `,"data":{"body":`...)
	if len(r.body) == 0 {
		dst = append(dst, "null"...)
	}
	dst = append(dst, r.body...)
	for _, f := range []struct {
		name  string
		value []byte
	}{
		{"severity", r.severity}, {"severity_number", number(r.number)}, {"event_name", r.name}, {"attributes", r.attributes},
		{"trace_id", r.trace}, {"span_id", r.span}, {"flags", number(r.flags)}, {"resource", o.resource}, {"scope", o.scope},
		{"dropped_attributes_count", number(r.dropped)}, {"resource_dropped_attributes_count", number(o.dropped)},
		{"unreadable", closed(r.unreadable)},
	} {
		if len(f.value) > 0 && string(f.value) != `""` && string(f.value) != `{}` {
			dst = append(append(append(append(dst, `,"`...), f.name...), `":`...), f.value...)
		}
	}
	if !observed.IsZero() && !observed.Equal(at) {
		dst = append(event.AppendTime(append(dst, `,"observed_time":"`...), observed), '"')
	}
	return append(dst, "}}"...)
}

// scopeJSON makes the object of a scope from the JSON of its fields; nil ones are left out.
func scopeJSON(name, version, attributes []byte, dropped uint64) []byte {
	scope := []byte{'{'}
	for _, f := range []struct {
		name  string
		value []byte
	}{{`"name":`, name}, {`"version":`, version}, {`"attributes":`, attributes}, {`"dropped_attributes_count":`, number(dropped)}} {
		if f.value != nil {
			scope = append(append(comma(scope), f.name...), f.value...)
		}
	}
	return append(scope, '}')
}
