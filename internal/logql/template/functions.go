package template

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/quantity"
)

// function is a function that templates may call.
type function struct {
	// parameters has a letter for each parameter: s for a text, i for an integer, t for a time, and
	// v for any value. The first may be r for a regular expression or f for a format, which must be
	// literals. A * at the end stands for any number of further values.
	parameters string
	run        func(m *Machine, a arguments) value
}

type arguments struct {
	values []value
	finder *pattern.Finder
}

func (a arguments) text(i int) []byte { return a.values[i].text }
func (a arguments) int(i int) int64   { return a.values[i].n }

func (f *function) accepts(position int, k kind) bool {
	switch f.parameters[min(position, len(f.parameters)-1)] {
	case 's':
		return k == textKind
	case 'i':
		return k == intKind
	case 't':
		return k == timeKind
	}
	return true
}

// refused has advice for the functions of LogQL that are left out.
var refused = map[string]string{
	"now":          "replicas must agree on each result, so use __timestamp__",
	"toDateInZone": "nodes may know different time zones, so use toDate, with an offset in the text or in UTC",
}

func newCall(name string, arguments []expression, env Environment) (*call, error) {
	f := functions[name]
	if advice := refused[name]; advice != "" {
		return nil, fmt.Errorf("the function %s is not supported: %s", name, advice)
	}
	if f == nil {
		return nil, fmt.Errorf("the function %.40s is not supported: docs/reference/queries.md lists the functions. A label needs a dot, as in {{.%.40[1]s}}", name)
	}
	required, variadic := strings.CutSuffix(f.parameters, "*")
	if len(arguments) < len(required) || len(arguments) > len(required) && !variadic {
		return nil, fmt.Errorf("%s has %d arguments, and needs %d", name, len(arguments), len(required))
	}
	e := &call{function: f, arguments: arguments}
	if !strings.ContainsAny(required, "rf") {
		return e, nil
	}
	literal, ok := arguments[0].(*constant)
	if !ok || literal.value.kind != textKind {
		return nil, errors.New("the first argument of " + name + " must be a string in quotes")
	}
	if required[0] == 'f' {
		return e, checkFormat(literal.value.text)
	}
	var err error
	e.finder, err = env.Regexp(string(literal.value.text))
	return e, err
}

// functions have the names and the parameters that LogQL's documentation gives them.
var functions = map[string]*function{
	"__line__":      {"", func(m *Machine, _ arguments) value { return textValue(m.event.Line) }},
	"__timestamp__": {"", func(m *Machine, _ arguments) value { return timeValue(m.event.Time) }},

	"not":     {"v", func(_ *Machine, a arguments) value { return boolValue(!a.values[0].isTrue()) }},
	"eq":      {"vv*", equalsAny},
	"ne":      {"vv", func(m *Machine, a arguments) value { return boolValue(!m.equal(a.values[0], a.values[1])) }},
	"lt":      comparison(func(order int) bool { return order < 0 }),
	"le":      comparison(func(order int) bool { return order <= 0 }),
	"gt":      comparison(func(order int) bool { return order > 0 }),
	"ge":      comparison(func(order int) bool { return order >= 0 }),
	"default": {"vv", orDefault},

	"fromJson": {"s", func(m *Machine, a arguments) value { return m.fromJSON(a.text(0)) }},
	"index":    {"v*", index},
	"len":      {"v", length},

	"print":  {"*", printAll},
	"printf": {"f*", printFormatted},

	"contains":   predicate(bytes.Contains),
	"hasPrefix":  predicate(bytes.HasPrefix),
	"hasSuffix":  predicate(bytes.HasSuffix),
	"lower":      conversion(bytes.ToLower),
	"upper":      conversion(bytes.ToUpper),
	"title":      conversion(title),
	"trim":       conversion(bytes.TrimSpace),
	"trimAll":    trimmer(1, bytes.Trim),
	"trimPrefix": {"ss", func(_ *Machine, a arguments) value { return textValue(bytes.TrimPrefix(a.text(1), a.text(0))) }},
	"trimSuffix": {"ss", func(_ *Machine, a arguments) value { return textValue(bytes.TrimSuffix(a.text(1), a.text(0))) }},
	"trunc":      {"is", truncate},
	"substr":     {"iis", substring},
	"replace":    {"sss", func(m *Machine, a arguments) value { return m.replace(a.text(2), a.text(0), a.text(1), -1) }},
	"repeat":     {"is", repeat},
	"indent":     {"is", func(m *Machine, a arguments) value { return m.indent("", a) }},
	"nindent":    {"is", func(m *Machine, a arguments) value { return m.indent("\n", a) }},
	"alignLeft":  {"is", alignLeft},
	"alignRight": {"is", alignRight},

	// The older names take the text first.
	"ToLower":    conversion(bytes.ToLower),
	"ToUpper":    conversion(bytes.ToUpper),
	"TrimSpace":  conversion(bytes.TrimSpace),
	"Trim":       trimmer(0, bytes.Trim),
	"TrimLeft":   trimmer(0, bytes.TrimLeft),
	"TrimRight":  trimmer(0, bytes.TrimRight),
	"TrimPrefix": {"ss", func(_ *Machine, a arguments) value { return textValue(bytes.TrimPrefix(a.text(0), a.text(1))) }},
	"TrimSuffix": {"ss", func(_ *Machine, a arguments) value { return textValue(bytes.TrimSuffix(a.text(0), a.text(1))) }},
	"Replace":    {"sssi", func(m *Machine, a arguments) value { return m.replace(a.text(0), a.text(1), a.text(2), a.int(3)) }},

	"count":                  {"rs", countMatches},
	"regexReplaceAll":        {"rss", func(m *Machine, a arguments) value { return m.replaceMatches(a, true) }},
	"regexReplaceAllLiteral": {"rss", func(m *Machine, a arguments) value { return m.replaceMatches(a, false) }},

	"urlencode": conversion(func(text []byte) []byte { return []byte(url.QueryEscape(string(text))) }),
	"urldecode": {"s", urlDecode},
	"b64enc":    conversion(func(text []byte) []byte { return base64.StdEncoding.AppendEncode(nil, text) }),
	"b64dec":    {"s", base64Decode},

	"int":              {"v", func(_ *Machine, a arguments) value { return intValue(a.values[0].toInt()) }},
	"float64":          {"v", func(_ *Machine, a arguments) value { return floatValue(a.values[0].toFloat()) }},
	"bytes":            inUnit(quantity.Bytes),
	"duration":         inUnit(quantity.Seconds),
	"duration_seconds": inUnit(quantity.Seconds),

	"add":   integers("v*", func(a, b int64) int64 { return a + b }),
	"sub":   integers("vv", func(a, b int64) int64 { return a - b }),
	"mul":   integers("v*", func(a, b int64) int64 { return a * b }),
	"max":   integers("v*", func(a, b int64) int64 { return max(a, b) }),
	"min":   integers("v*", func(a, b int64) int64 { return min(a, b) }),
	"div":   division(func(a, b int64) int64 { return a / b }),
	"mod":   division(func(a, b int64) int64 { return a % b }),
	"addf":  decimals('+'),
	"subf":  decimals('-'),
	"mulf":  decimals('*'),
	"divf":  decimals('/'),
	"maxf":  floats(math.Max),
	"minf":  floats(math.Min),
	"ceil":  {"v", func(_ *Machine, a arguments) value { return floatValue(math.Ceil(a.values[0].toFloat())) }},
	"floor": {"v", func(_ *Machine, a arguments) value { return floatValue(math.Floor(a.values[0].toFloat())) }},
	"round": {"vi*", round},

	"date":            {"sv", formatDate},
	"toDate":          {"ss", parseDate},
	"unixToTime":      {"s", unixToTime},
	"unixEpoch":       epoch(time.Time.Unix),
	"unixEpochMillis": epoch(time.Time.UnixMilli),
	"unixEpochNanos":  epoch(time.Time.UnixNano),
}

func comparison(holds func(order int) bool) *function {
	return &function{"vv", func(m *Machine, a arguments) value { return boolValue(holds(m.compare(a.values[0], a.values[1]))) }}
}

func equalsAny(m *Machine, a arguments) value {
	for _, other := range a.values[1:] {
		if m.equal(a.values[0], other) {
			return boolValue(true)
		}
	}
	return boolValue(false)
}

func orDefault(_ *Machine, a arguments) value {
	if a.values[1].isTrue() {
		return a.values[1]
	}
	return a.values[0]
}

func index(m *Machine, a arguments) value {
	v := a.values[0]
	for _, key := range a.values[1:] {
		v = m.index(v, key)
	}
	return v
}

func length(m *Machine, a arguments) value {
	if v := a.values[0]; v.kind != textKind {
		return intValue(int64(len(m.items(v))))
	}
	return intValue(int64(len(a.text(0))))
}
