package conformance

import (
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// script is one directive with statements.
type script struct {
	t     *testing.T
	d     *datadriven.TestData
	conn  *driver.Conn
	level wire.Consistency
	heard *[]exchange // if answers are to be compared
}

// exchange is a statement, the rest of its line, and its answer.
type exchange struct{ pos, text, remark, answer string }

func (s *script) note(text, remark, answer string) string {
	if s.heard != nil {
		*s.heard = append(*s.heard, exchange{s.d.Pos, text, remark, answer})
	}
	return answer
}

func (s *script) each(run func(text string) string) (out string) {
	statements, rest := parse.Split(s.d.Input)
	if rest != "" {
		statements = append(statements, rest)
	}
	after := s.d.Input
	for _, text := range statements {
		_, after, _ = strings.Cut(after, text)
		remark, _, _ := strings.Cut(after, "\n")
		out += s.note(text, remark, run(strings.TrimSpace(text)))
	}
	return out
}

func (s *script) query(text string) string { return s.run(text, driver.Query(text)) }

func (s *script) prepare(text string) string {
	p, err := s.conn.Prepare(s.t.Context(), text)
	if err != nil {
		return showError(err)
	}
	return fmt.Sprintf("markers (%s), partition key %v, columns (%s)\n", showColumns(p.Markers, true), p.PartitionKey, showColumns(p.Columns, true))
}

// pages shows the length of each page, so a last 0 means that the page before had a paging state.
func (s *script) pages(text string) string {
	out := text
	for size := 1; size <= 4; size++ {
		r := driver.Query(text)
		r.Consistency, r.PageSize = s.level, size
		out += " |"
		for answer, err := range s.conn.Pages(s.t.Context(), r) {
			if err != nil {
				return showError(err)
			}
			out += fmt.Sprint(" ", answer.Result.(*wire.Rows).Len())
			if len(out) > len(text)+1000 {
				s.d.Fatalf(s.t, "the pages do not end: %s", out)
			}
		}
	}
	return out + "\n"
}

func (s *script) bind() (out string) {
	end := strings.LastIndex(s.d.Input, ";\n")
	if end < 0 {
		s.d.Fatalf(s.t, `bind takes a statement that ends with ";", and lines of values`)
	}
	text := s.d.Input[:end]
	p, err := s.conn.Prepare(s.t.Context(), text)
	if err != nil {
		return s.note(text, "", showError(err))
	}
	for line := range strings.SplitSeq(s.d.Input[end+2:], "\n") {
		r := driver.Execute(p)
		line, remark, _ := strings.Cut(line, " -- ")
		for i, word := range strings.Split(line, " | ") {
			v, err := value(strings.TrimSpace(word), p.Markers[min(i, len(p.Markers)):])
			if err != nil {
				s.d.Fatalf(s.t, "%s: %v", word, err)
			}
			r.Values = append(r.Values, v)
		}
		out += s.note(text+"; "+line, remark, s.run(text, r))
	}
	return out
}

// value reads what is bound to the first of some markers.
func value(word string, markers []wire.Column) (v wire.Value, err error) {
	switch {
	case word == "null" || word == "unset":
		v.Unset = word == "unset"
	case word == "empty" || len(markers) == 0:
		v.Bytes = []byte{}
	case strings.HasPrefix(word, "0x"):
		v.Bytes, err = hex.DecodeString(word[2:])
	default:
		v.Bytes, err = markers[0].Type.ParseJSON([]byte(word))
	}
	return v, err
}

// run shows the answer to a request, and holds other ways to ask for a SELECT against it.
func (s *script) run(text string, r *wire.Request) string {
	want, warnings, err := s.ask(r)
	statement, _, _ := parse.Parse(text)
	if _, reads := statement.(*parse.Select); !reads || err != nil || s.d.HasArg("once") {
		return want + showError(err) + warnings
	}
	p, err := s.conn.Prepare(s.t.Context(), text)
	if err != nil {
		s.d.Fatalf(s.t, "%s runs, but cannot be prepared: %v", text, err)
	}
	prepared := driver.Execute(p)
	prepared.Values = r.Values
	for size, again := range []*wire.Request{prepared, r, prepared} {
		again.PageSize = size
		got, _, err := s.ask(again)
		if err != nil && strings.HasPrefix(err.Error(), "Cannot page queries") {
			continue
		}
		if got += showError(err); got != want {
			s.t.Errorf("%s: %s gives\n%sbut with page size %d (prepared: %t)\n%s", s.d.Pos, text, want, size, again.ID != nil, got)
		}
	}
	return want + warnings
}

// ask shows all pages of an answer.
func (s *script) ask(r *wire.Request) (out, warnings string, err error) {
	r.Consistency = s.level
	r.HasTimestamp = s.d.MaybeScanArgs(s.t, "timestamp", &r.Timestamp)
	states := map[string]bool{}
	for answer, err := range s.conn.Pages(s.t.Context(), r) {
		for _, w := range answer.Warnings {
			warnings += "warning: " + w + "\n"
		}
		if err != nil {
			return out, warnings, err
		}
		switch result := answer.Result.(type) {
		case *wire.SchemaChange:
			out = showChange(result)
		case *wire.Rows:
			if len(states) == 0 {
				out = showColumns(result.Columns, s.d.HasArg("types") || s.heard != nil) + "\n"
			}
			out += showRows(result)
			n, state := result.Len(), string(result.PagingState)
			if n == 0 && state != "" || r.PageSize > 0 && n > r.PageSize || states[state] || len(states) > 10_000 {
				s.d.Fatalf(s.t, "with page size %d, page %d has %d rows and the state %x, after\n%.1000s", r.PageSize, len(states)+1, n, state, out)
			}
			states[state] = true
		}
	}
	return out, warnings, nil
}

func showColumns(columns []wire.Column, typed bool) string {
	names := make([]string, len(columns))
	for i, c := range columns {
		if names[i] = c.Name; typed {
			names[i] += " " + c.Type.String()
		}
	}
	return strings.Join(names, " | ")
}

func showRows(rows *wire.Rows) string {
	var b []byte
	for i := range rows.Len() {
		for j, v := range rows.Row(i) {
			if j > 0 {
				b = append(b, " | "...)
			}
			b = rows.Columns[j].Type.AppendLiteral(b, v)
		}
		b = append(b, '\n')
	}
	return string(b)
}

func showChange(c *wire.SchemaChange) string {
	return strings.ToLower(c.Change+" "+c.Target+" ") + strings.TrimSuffix(c.Keyspace+"."+c.Name, ".") + "\n"
}

// namedReplicas is the list of replicas in a message, and replicaID the id of one.
var (
	namedReplicas = regexp.MustCompile(`; replicas: [^)]*`)
	replicaID     = regexp.MustCompile(`[0-9a-f-]{36} `)
)

// withoutNodes leaves only the outcomes of a message's replicas, sorted: their ids and order depend on the cluster.
func withoutNodes(message string) string {
	return namedReplicas.ReplaceAllStringFunc(message, func(list string) string {
		const label = "; replicas: "
		outcomes := strings.Split(replicaID.ReplaceAllString(list[len(label):], "NODE "), ", ")
		slices.Sort(outcomes)
		return label + strings.Join(outcomes, ", ")
	})
}

func showError(err error) string {
	e, refused := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		return ""
	case !refused:
		return "error: no connection\n"
	case e.Code == wire.CodeUnavailable:
		return fmt.Sprintf("error %s: %s (%s: %d required, %d alive)\n", e.Code, withoutNodes(e.Message), e.Consistency, e.Required, e.Alive)
	}
	return fmt.Sprintf("error %s: %s\n", e.Code, e.Message)
}
