// Package logql is the query language: the subset of LogQL that docs/logql.md defines. It does no I/O.
//
// Parse splits a query into programs, each of which is one scan, and the operators around them.
// A replica compiles a program's text and gives each event to a Runner. For a metric, the runner
// adds events to Cells, which travel to the coordinator, are merged there, and go to Evaluate.
//
// Anything outside the subset is an error, and is never ignored. Times are Unix nanoseconds.
// Replicas parse the text, so new syntax needs a feature level, and a new meaning also a new versionPrefix.
package logql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// The limits of a query.
const (
	MaxText      = syntax.MaxText
	MaxPoints    = 11_001   // that a request asks for: Grafana's finest chart has 11,000 steps
	MaxCells     = 250_000  // of a program
	MaxCellBytes = 32 << 20 // of a query

	maxGridPoints  = MaxPoints + 2 // Grid.Aligned may add a point at each end
	maxPrograms    = 8
	maxOperators   = 64
	maxPatternSize = 20_000    // pattern.Size of all regular expressions
	maxSamples     = 2_000_000 // points of all series, before the outer operators
	maxLabelBytes  = 2 << 20   // of an event's extracted labels, and of a formatted line
)

// Error is a refused query, with the position and the name of the construct.
type Error = syntax.Error

// LimitError says that a query needs more than a limit allows, and how to need less.
type LimitError struct{ message string }

func (e *LimitError) Error() string { return e.message }

// LimitErrorf returns a *LimitError.
func LimitErrorf(format string, args ...any) error {
	return &LimitError{fmt.Sprintf(format, args...)}
}

// Query is a parsed query. It is immutable.
type Query struct {
	programs []*Program
	root     node // nil for a log query
}

// Parse reads a query. The error is an *Error.
func Parse(text string) (*Query, error) { return ParseFor("", text) }

// ParseFor is Parse for a request that names a tenant.
func ParseFor(tenant, text string) (*Query, error) {
	tree, err := syntax.Parse(text)
	if err != nil {
		return nil, err
	}
	return plan(text, tree, tenant)
}

// Compile reads the result of Program.Encode.
func Compile(encoded string) (*Program, error) {
	encoded, searchesMetadata := strings.CutPrefix(encoded, metadataMark)
	tenant, text, err := decode(encoded)
	if err != nil {
		return nil, err
	}
	q, err := ParseFor(tenant, text)
	if err != nil {
		return nil, err
	}
	if _, isScan := q.root.(*scanNode); q.root != nil && !isScan {
		return nil, &Error{Line: 1, Column: 1, Message: "the text is not the program of one scan"}
	}
	q.programs[0].searchesMetadata = searchesMetadata
	return q.programs[0], nil
}

// ParseSelector reads a selector without a pipeline. The error is an *Error.
func ParseSelector(text string) (*Program, error) {
	tree, err := syntax.Parse(text)
	if err != nil {
		return nil, err
	}
	const message = `expected only a selector, such as {stream=~"shop/.*"}`
	switch first := tree.First; {
	case first.Selector == nil || len(tree.Rest) > 0:
		return nil, syntax.Errorf(first.Pos, message)
	case len(first.Suffixes) > 0:
		return nil, syntax.Errorf(first.Suffixes[0].Pos, message)
	}
	q, err := plan(text, tree, "")
	if err != nil {
		return nil, err
	}
	return q.programs[0], nil
}

// Quote returns the string literal of s.
func Quote(s string) string { return strconv.Quote(s) }

// IsMetric reports whether the result is series, and not events.
func (q *Query) IsMetric() bool { return q.root != nil }

// IsScalar reports whether the query is arithmetic on numbers alone.
func (q *Query) IsScalar() bool {
	_, ok := q.root.(scalarNode)
	return ok
}

// OnLabels reports whether any of the query's selectors is on pushed labels.
func (q *Query) OnLabels() bool { return slices.ContainsFunc(q.programs, (*Program).OnLabels) }

// Programs returns the query's scans. A log query has one, and vector(1) has none.
func (q *Query) Programs() []*Program { return q.programs }
