package admin

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// jsonObjects describes the JSON form of Go types. It reads their source, because reflection sees
// neither comments, nor the anonymous structs of handlers, nor the console's unexported types.
// A type's name is DIRECTORY.NAME.
type jsonObjects struct {
	t          *testing.T
	parsed     map[string]bool // by directory
	declared   map[string]sourceType
	marshalers map[string]string // the method by which a type encodes itself
	lists      map[string]string // the fields of each object, by its heading
}

// sourceType is a type expression, with what is needed to resolve its names.
type sourceType struct {
	dir      string
	filename string // from the root of the repository
	file     *ast.File
	expr     ast.Expr
}

// backupProtocol has the bodies of the steps of a backup or a restore. They include much of the
// catalog, and serve the dunlin command, so the page links to their source.
const backupProtocol = "internal/backup/protocol"

// fixedForms has the types of other modules, and those with a MarshalJSON method.
var fixedForms = map[string]string{
	"time.Time":                   "time",
	"time.Duration":               "nanoseconds",
	"encoding/json.RawMessage":    "any JSON",
	"github.com/google/uuid.UUID": "UUID",
}

func newJSONObjects(t *testing.T) *jsonObjects {
	return &jsonObjects{t, map[string]bool{}, map[string]sourceType{}, map[string]string{}, map[string]string{}}
}

func (s sourceType) with(expr ast.Expr) sourceType {
	s.expr = expr
	return s
}

func (s sourceType) name() string {
	text := strings.TrimPrefix(types.ExprString(s.expr), "*")
	if pkg, name, qualified := strings.Cut(text, "."); qualified {
		for _, spec := range s.file.Imports {
			if imported := strings.Trim(spec.Path.Value, `"`); path.Base(imported) == pkg {
				return strings.TrimPrefix(imported, "github.com/dunlindb/dunlin/") + "." + name
			}
		}
	}
	return s.dir + "." + text
}

func (o *jsonObjects) lookup(name string) sourceType {
	if dir := strings.TrimSuffix(name, path.Ext(name)); !o.parsed[dir] {
		o.parsed[dir] = true
		files, _ := filepath.Glob("../../../" + dir + "/*.go") // a wrong directory declares nothing
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				o.parse(dir, file)
			}
		}
	}
	s, ok := o.declared[name]
	if !ok {
		o.t.Fatalf("this module has no type %s: correct %s, or add the type to fixedForms", name, routesPath)
	}
	return s
}

func (o *jsonObjects) parse(dir, filename string) {
	file, err := parser.ParseFile(token.NewFileSet(), filename, nil, parser.ParseComments)
	if err != nil {
		o.t.Fatal(err)
	}
	s := sourceType{dir: dir, filename: path.Join(dir, filepath.Base(filename)), file: file}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			o.declared[dir+"."+node.Name.Name] = s.with(node.Type)
		case *ast.FuncDecl:
			o.parseFunction(s, node)
			return false
		}
		return true
	})
}

// parseFunction notes a marshaler, and declares a function's first struct under the function's name.
func (o *jsonObjects) parseFunction(s sourceType, function *ast.FuncDecl) {
	name := function.Name.Name
	if name == "MarshalText" || name == "MarshalJSON" {
		o.marshalers[s.with(function.Recv.List[0].Type).name()] = name
	}
	for node := range ast.Preorder(function) {
		if object, ok := node.(*ast.StructType); ok && o.declared[s.dir+"."+name].expr == nil {
			o.declared[s.dir+"."+name] = s.with(object)
		}
	}
}

// named returns the JSON form of a type. For a struct, that is a link to its fields.
func (o *jsonObjects) named(name string) string {
	if element, ok := strings.CutPrefix(name, "[]"); ok {
		return "array of " + o.named(element)
	}
	if form, ok := fixedForms[name]; ok {
		return form
	}
	s := o.lookup(name)
	if s.dir == backupProtocol {
		return fmt.Sprintf("[%s](../../%s)", path.Base(name), s.filename)
	}
	switch o.marshalers[name] {
	case "MarshalText":
		return "string"
	case "MarshalJSON":
		o.t.Fatalf("%s encodes itself: add it to fixedForms", name)
	}
	if _, ok := s.expr.(*ast.StructType); !ok {
		return o.form(s)
	}
	heading := path.Base(name)
	if _, ok := o.lists[heading]; !ok {
		o.lists[heading] = "" // a type may contain itself
		o.lists[heading] = joinAlike(o.items(s))
	}
	return fmt.Sprintf("[%s](#%s)", heading, strings.ToLower(strings.ReplaceAll(heading, ".", "")))
}

func (o *jsonObjects) form(s sourceType) string {
	switch types.ExprString(s.expr) {
	case "string":
		return "string"
	case "[]byte":
		return "base64"
	case "bool":
		return "boolean"
	case "float32", "float64":
		return "number"
	case "byte", "int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64":
		return "integer"
	}
	switch expr := s.expr.(type) {
	case *ast.StarExpr:
		return o.form(s.with(expr.X))
	case *ast.ArrayType:
		return "array of " + o.form(s.with(expr.Elt))
	case *ast.MapType:
		return "map of " + o.form(s.with(expr.Value))
	}
	return o.named(s.name())
}

// items lists the fields that encoding/json writes of a struct.
func (o *jsonObjects) items(s sourceType) (items string) {
	fields := s.expr.(*ast.StructType).Fields.List
	for _, field := range fields {
		key := jsonKey(field)
		names := field.Names
		switch {
		case key == "-":
			continue
		case names == nil && key == "":
			items += o.embedded(s.with(field.Type).name())
		case names == nil: // a tag makes an embedded struct an ordinary field
			names = []*ast.Ident{{Name: "Embedded"}}
		}
		for _, name := range names {
			if name.IsExported() {
				items += fieldItem(cmp.Or(key, name.Name), o.form(s.with(field.Type)), fieldNote(field, fields))
			}
		}
	}
	return items
}

// embedded lists the fields of an embedded struct, or links to them if the page has them already.
func (o *jsonObjects) embedded(name string) string {
	if _, listed := o.lists[path.Base(name)]; listed {
		return "- All fields of " + o.named(name) + "\n"
	}
	return o.items(o.lookup(name))
}

// fieldItem describes a field. A note that begins with the field's name continues the item as one sentence.
func fieldItem(key, form, note string) string {
	name := "`" + key + "`"
	rest, continues := strings.CutPrefix(note, name)
	if !continues && note != "" {
		rest = ": " + note
	}
	return fmt.Sprintf("- %s (%s)%s\n", name, form, rest)
}

// joinAlike makes one item of adjacent fields that have the same type and no note.
func joinAlike(items string) string {
	var lines []string
	previous := "" // the type that ends the last line, if that has no note
	for line := range strings.Lines(items) {
		names, form := "", ""
		if match := bareItem.FindStringSubmatch(line); match != nil {
			names, form = match[1], match[2]
		}
		if form != "" && form == previous {
			last := len(lines) - 1
			lines[last] = strings.TrimSuffix(lines[last], form) + ", " + names + form
		} else {
			lines = append(lines, line)
		}
		previous = form
	}
	return strings.Join(lines, "")
}

var bareItem = regexp.MustCompile("^- (`\\w+`)( \\([\\w ]+\\)\n)$")

func jsonKey(field *ast.Field) string {
	if field.Tag == nil {
		return ""
	}
	key, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	return key
}

var (
	goName = regexp.MustCompile(`\w+(\.\w+)*`)
	// forMaintainers matches the sentences of comments that are about older releases, or about Go.
	forMaintainers = regexp.MustCompile(`(?i)releases? (up to )?\d|feature level \d|no feature level|pointer`)
)

// fieldNote returns a field's comments, with JSON keys in place of the Go names of the struct's fields.
func fieldNote(field *ast.Field, fields []*ast.Field) string {
	note := strings.Join(strings.Fields(field.Doc.Text()+field.Comment.Text()), " ")
	sentences := slices.DeleteFunc(strings.SplitAfter(note, ". "), forMaintainers.MatchString)
	note = strings.TrimSpace(strings.Join(sentences, ""))
	note = strings.NewReplacer("*", `\*`, "<", `\<`).Replace(note)
	return goName.ReplaceAllStringFunc(note, func(word string) string {
		if word == "nil" {
			return "null"
		}
		for _, other := range fields {
			if key := jsonKey(other); key != "" && key != "-" && len(other.Names) == 1 && other.Names[0].Name == word {
				return "`" + key + "`"
			}
		}
		return word
	})
}

func (o *jsonObjects) markdown() string {
	text := "\n## Objects\n\nEach object is named after its Go declaration. The steps of backups and restores link to that declaration, whose `json` tags name the fields. A time is a string in RFC 3339. A field that is zero, false or empty may be absent or `null`.\n"
	for _, heading := range slices.Sorted(maps.Keys(o.lists)) {
		text += "\n### " + heading + "\n\n" + o.lists[heading]
	}
	return text
}
