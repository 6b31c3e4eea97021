package parse

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// dump shows a tree without positions and what is zero. Fields of expressions have no labels.
func dump(v reflect.Value) string {
	switch e := v.Interface().(type) {
	case nil:
		return "nil"
	case *Literal:
		return fmt.Sprintf("%s:%s", e.Kind, e.Text)
	case *Marker:
		return fmt.Sprint("?", e.Index, e.Name)
	case *Slice, *Column, Name:
		return fmt.Sprint(e)
	case *Type:
		return map[bool]string{true: "user:"}[e.User] + e.String()
	case byte:
		return string(e)
	}
	var parts []string
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return dump(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, dump(v.Index(i)))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case reflect.Struct:
		_, bare := v.Type().FieldByName("Pos")
		for f, value := range v.Fields() {
			switch {
			case value.IsZero() || f.Name == "Pos":
			case value.Kind() == reflect.Bool:
				parts = append(parts, f.Name)
			case bare || v.Type() == reflect.TypeFor[Relation]():
				parts = append(parts, dump(value))
			default:
				parts = append(parts, f.Name+"="+dump(value))
			}
		}
		if bare || v.Type().Implements(reflect.TypeFor[Statement]()) {
			return v.Type().Name() + "(" + strings.Join(parts, " ") + ")"
		}
		return "(" + strings.Join(parts, " ") + ")"
	}
	return fmt.Sprint(v)
}

func outcome(directive, line string) string {
	stmt, _, err := Parse(fmt.Sprintf(map[string]string{"parse": "%s", "term": "UPDATE t SET c = %s WHERE k = 0", "selector": "SELECT %s FROM t"}[directive], line))
	switch {
	case err != nil:
		return fmt.Sprintf("%s: %v", err.(*wire.Error).Code, err)
	case directive == "term":
		return dump(reflect.ValueOf(stmt.(*Update).Set[0].Value))
	case directive == "selector":
		s := stmt.(*Select).Selectors[0]
		return dump(reflect.ValueOf(s.Expr)) + " is named " + s.Name()
	}
	return dump(reflect.ValueOf(stmt))
}

// TestFiles answers each line with one. \n in a line is a line break.
func TestFiles(t *testing.T) {
	for _, name := range []string{"expressions", "statements", "errors", "split"} {
		datadriven.RunTest(t, "testdata/"+name, func(_ *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			for line := range strings.SplitSeq(d.Input, "\n") {
				if line = strings.ReplaceAll(line, `\n`, "\n"); d.Cmd == "split" {
					statements, rest := Split(line)
					fmt.Fprintf(&out, "%q %q\n", statements, rest)
				} else {
					fmt.Fprintln(&out, outcome(d.Cmd, line))
				}
			}
			return out.String()
		})
	}
}

func TestBounds(t *testing.T) {
	times := strings.Repeat
	for _, c := range []struct{ selector, want string }{
		{times("(", 1e5), "nests"},
		{times("[{f(", 1e5), "nests"},
		{times("- ", 1e5), "nests"},
		{times("(int)", 1e5), "nests"},
		{times("a+", 1e5), "nests"},
		{times("a*", 1e5), "nests"},
		{times("a.", 1e5), "nests"},
		{"(" + times("list<", 1e5), "nests"},
		{"* FROM t WHERE " + times("(", 1e5), "nests"},
		{times("(", 20) + "a" + times(times("+a", 20)+")", 20), "nests"}, // no chain is long, but each is under the next
		{"[" + times("a+a*a.b,", 1000) + "a]", "is named"},
		{times("(", 190) + "a" + times(")", 190), "is named"},
		{times("1,", tokensMax), "tokens: split it"},
		{times("?,", markersMax) + "1", "is named"},
		{times("?,", markersMax) + "?", "Too many markers"},
		{times("a", nameMax+1), "a name has at most"},
		{"'\xff'", "UTF-8"},
	} {
		if got := outcome("selector", c.selector); !strings.Contains(got, c.want) {
			t.Errorf("%.40s: %.100s, want %s", c.selector, got, c.want)
		}
	}
}

func read(tb testing.TB, paths ...string) (all string) {
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			tb.Fatal(err)
		}
		all += string(text)
	}
	return all
}

// TestAcceptedStatements covers forms that the manual does not show. The file has one a line.
func TestAcceptedStatements(t *testing.T) {
	for statement := range strings.SplitSeq(strings.TrimSpace(read(t, "testdata/accepted")), "\n") {
		if _, _, err := Parse(statement); err != nil {
			t.Errorf("%s: %v", statement, err)
		}
	}
}

// sqlExample is a statement of the manual. Its subject is the nearest comment above it.
type sqlExample struct{ subject, statement string }

// sqlExamples reads the sql blocks of a section, which have one statement or comment a line.
func sqlExamples(section string) (examples []sqlExample) {
	for _, block := range regexp.MustCompile("(?ms)^```sql\n(.*?)^```").FindAllStringSubmatch(section, -1) {
		subject := ""
		for line := range strings.SplitSeq(block[1], "\n") {
			switch comment, isComment := strings.CutPrefix(line, "-- "); {
			case isComment:
				subject = comment
			case line != "":
				examples = append(examples, sqlExample{subject: subject, statement: line})
			}
		}
	}
	return examples
}

func TestTheReferenceSaysWhatTheParserDoes(t *testing.T) {
	refusals := map[string]string{"Supported": "", "Differs": "", "Never": " are not supported by Dunlin:"}
	listed := map[string]bool{}
	for section := range strings.SplitSeq(read(t, "../../../../docs/cql.md"), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		refusal, checked := refusals[title]
		if !checked {
			continue
		}
		for _, ex := range sqlExamples(section) {
			switch stmt, _, err := Parse(ex.statement); {
			case refusal == "" && err == nil:
				listed[reflect.TypeOf(stmt).Elem().Name()] = true
			case refusal != "" && strings.HasPrefix(outcome("parse", ex.statement), "invalid: "+ex.subject+refusal):
				listed[ex.subject] = true
			default:
				t.Errorf("%s, %s: %s: the parser says %v", title, ex.subject, ex.statement, err)
			}
		}
	}
	for _, f := range features {
		if !listed[f.name] {
			t.Errorf("%s are not in the reference", f.name)
		}
	}
	for _, m := range regexp.MustCompile(`(\w+) struct \{\s+isStatement`).FindAllStringSubmatch(read(t, "ast.go", "ast_define.go", "ast_roles.go"), -1) {
		if !listed[m[1]] {
			t.Errorf("the reference has no example of %s", m[1])
		}
	}
}

// walk visits all expressions of a tree.
func walk(v reflect.Value, visit func(Expr)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if e, ok := v.Interface().(Expr); ok && v.Kind() == reflect.Pointer {
			visit(e)
		}
		walk(v.Elem(), visit)
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), visit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), visit)
		}
	}
}

// FuzzParse: what parses has all its markers in the order of the text, is one statement to
// Split, and means the same with comments between its tokens.
func FuzzParse(f *testing.F) {
	files := read(f, "testdata/expressions", "testdata/statements", "testdata/errors")
	for _, block := range regexp.MustCompile(`(?ms)^(parse|term|selector)\n(.*?)\n----`).FindAllStringSubmatch(files, -1) {
		for line := range strings.SplitSeq(block[2], "\n") {
			if block[1] != "parse" {
				line = "SELECT " + line + " FROM t"
			}
			f.Add(line)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		statements, rest := Split(text + "\n;")
		stmt, markers, err := Parse(text)
		if err != nil {
			if !errors.As(err, new(*wire.Error)) || stmt != nil {
				t.Fatalf("%v with %#v", stmt, err)
			}
			return
		}
		offsets := make([]int, markers)
		walk(reflect.ValueOf(stmt), func(e Expr) {
			if m, ok := e.(*Marker); ok && scan(text, m.Offset()).isMarker() {
				offsets[m.Index] = m.Offset()
			}
			if e.String() == "" {
				t.Errorf("%#v has no text", e)
			}
		})
		if slices.Contains(offsets, 0) || !slices.IsSorted(offsets) {
			t.Errorf("markers at %v", offsets)
		}
		if len(statements) != 1 || rest != "" {
			t.Fatalf("split into %q and %q", statements, rest)
		}
		var spaced strings.Builder
		for tok := scan(statements[0], 0); tok.kind != tokenEnd; tok = scan(statements[0], tok.end()) {
			spaced.WriteString(tok.text + " /*;'*/ ")
		}
		if got, want := outcome("parse", spaced.String()), dump(reflect.ValueOf(stmt)); got != want {
			t.Errorf("with comments %s, without %s", got, want)
		}
	})
}

func BenchmarkParse(b *testing.B) {
	for _, text := range []string{
		"SELECT ship, day, tons FROM port.calls WHERE ship = ? AND day >= ? LIMIT 100",
		"INSERT INTO port.calls (ship, day, tons, flag) VALUES ('Alma', 17, 2.5e3, 'no') USING TTL 60",
	} {
		b.Run(text[:6], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := Parse(text); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
