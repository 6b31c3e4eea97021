package template

import (
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// The limits. Steps and bytes are those of one event, over all templates of a program.
const (
	// MaxText is the length of a result, and of each text on the way to it.
	MaxText = 2 << 20
	// maxSteps counts actions, calls, arguments, items of JSON values and matches.
	maxSteps = 100_000
	// maxBytes counts the bytes that functions read, and that functions and actions write.
	maxBytes = 8 << 20
)

// The errors of a run.
var (
	// ErrLimit says that the event needs more steps or bytes than the limits allow.
	ErrLimit = errors.New("the template exceeds a limit")
	// ErrValue says that a function got a value that it cannot use, such as a divisor of 0.
	ErrValue = errors.New("a function of the template cannot use its argument")
)

// Event is the input of a template.
type Event struct {
	Labels [][]byte // by slot
	Line   []byte
	Time   time.Time
}

// Machine runs templates, for one goroutine. The zero value is ready.
type Machine struct {
	template *Template
	event    Event
	err      error // the first error of the run, which ends it

	steps, bytes int
	out          []byte // the results since Reset
	texts        []byte // the texts that functions have made in this run
	stack        []value
	variables    []value
}

// Reset starts a new event. Earlier results become invalid.
func (m *Machine) Reset() { m.steps, m.bytes, m.out = 0, 0, m.out[:0] }

// Run returns the text of a template, which is valid until Reset.
func (m *Machine) Run(t *Template, e Event) ([]byte, error) {
	m.template, m.event, m.err, m.texts = t, e, nil, m.texts[:0]
	m.variables = slices.Grow(m.variables[:0], t.variables)[:t.variables]
	from := len(m.out)
	t.body.run(m)
	if len(m.out)-from > MaxText {
		m.fail(ErrLimit)
	}
	if m.err != nil {
		m.out = m.out[:from]
	}
	return m.out[from:], m.err
}

// Charge counts bytes that the caller writes for the current event without a template, and reports
// whether they are within the limit.
func (m *Machine) Charge(bytes int) bool {
	m.bytes += bytes
	return m.bytes <= maxBytes
}

func (m *Machine) fail(err error) value {
	if m.err == nil {
		m.err = err
	}
	return value{}
}

// spend counts work, and reports whether the run may go on.
func (m *Machine) spend(steps, bytes int) bool {
	m.steps += steps
	if !m.Charge(bytes) || m.steps > maxSteps {
		m.fail(ErrLimit)
	}
	return m.err == nil
}

// fits reports whether a function may make a text of count parts of a size, and of extra bytes.
// A function whose result can be many times its arguments must ask before it allocates.
func (m *Machine) fits(count int64, size, extra int) bool {
	if count > MaxText || count*int64(size)+int64(extra) > MaxText {
		m.fail(ErrLimit)
	}
	return m.err == nil
}

// made returns the text that a function has appended to m.texts.
func (m *Machine) made(texts []byte) value {
	from := len(m.texts)
	m.texts = texts
	return textValue(texts[from:])
}

func (m *Machine) interrupted() bool {
	select {
	case <-m.template.done:
		return true
	default:
		return false
	}
}

// flow says how a statement ends.
type flow uint8

const (
	proceed flow = iota
	continueLoop
	breakLoop
)

// statement is a text or an action.
type statement interface {
	run(m *Machine) flow
}

func (f flow) run(*Machine) flow { return f }

type block []statement

func (b block) run(m *Machine) flow {
	for _, s := range b {
		if !m.spend(1, 0) {
			return breakLoop
		}
		if f := s.run(m); f != proceed {
			return f
		}
	}
	return proceed
}

type output struct{ value expression }

func (s *output) run(m *Machine) flow {
	v := s.value.evaluate(m)
	if m.spend(0, len(v.text)) {
		m.out = v.append(m.out)
	}
	return proceed
}

type assignment struct {
	variable int
	value    expression
}

func (s *assignment) run(m *Machine) flow {
	m.variables[s.variable] = s.value.evaluate(m)
	return proceed
}

// branch is the parts of if, with and range.
type branch struct {
	value           expression
	variables       []int // that the action declares
	dot             int
	body, otherwise block
}

// start evaluates the action's pipeline, and gives its value to the variables.
func (b *branch) start(m *Machine) value {
	v := b.value.evaluate(m)
	for _, variable := range b.variables {
		m.variables[variable] = v
	}
	return v
}

// condition is if or with.
type condition struct{ branch }

func (s *condition) run(m *Machine) flow {
	v := s.start(m)
	if !v.isTrue() {
		return s.otherwise.run(m)
	}
	m.variables[s.dot] = v
	return s.body.run(m)
}

// loop is range.
type loop struct{ branch }

func (s *loop) run(m *Machine) flow {
	items := m.items(s.start(m))
	if len(items) == 0 {
		return s.otherwise.run(m)
	}
	for _, item := range items {
		v := m.decode(item.json)
		m.variables[s.dot] = v
		switch len(s.variables) {
		case 1:
			m.variables[s.variables[0]] = v
		case 2:
			m.variables[s.variables[0]], m.variables[s.variables[1]] = item.key, v
		}
		if m.interrupted() || s.body.run(m) == breakLoop {
			break
		}
	}
	return proceed
}

// expression is a part of an action that has a value. After an error, the value is meaningless.
type expression interface {
	evaluate(m *Machine) value
}

type constant struct{ value value }

func (e *constant) evaluate(*Machine) value { return e.value }

// label is a slot.
type label int

func (e label) evaluate(m *Machine) value { return textValue(m.event.Labels[e]) }

type variable int

func (e variable) evaluate(m *Machine) value { return m.variables[e] }

// logic is "and" or "or". Its value is that of the first operand that decides, or of the last.
type logic struct {
	stopsAt  bool
	operands []expression
}

func (e *logic) evaluate(m *Machine) (v value) {
	for _, operand := range e.operands {
		v = operand.evaluate(m)
		if !m.spend(1, 0) || v.isTrue() == e.stopsAt {
			break
		}
	}
	return v
}

type call struct {
	function  *function
	arguments []expression
	finder    *pattern.Finder // for a function whose first parameter is a regular expression
}

func (e *call) evaluate(m *Machine) (result value) {
	base := len(m.stack)
	for i, argument := range e.arguments {
		v := argument.evaluate(m)
		if !e.function.accepts(i, v.kind) {
			m.fail(ErrValue)
		}
		m.spend(1, len(v.text))
		m.stack = append(m.stack, v)
	}
	if m.interrupted() {
		m.fail(ErrLimit)
	}
	if m.spend(1, 0) {
		result = e.function.run(m, arguments{m.stack[base:], e.finder})
	}
	m.stack = m.stack[:base]
	if !m.fits(0, 0, len(result.text)) || !m.spend(0, len(result.text)) {
		return value{}
	}
	return result
}
