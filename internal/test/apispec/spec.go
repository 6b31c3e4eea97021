// Package apispec checks real responses against internal/frontend/httpapi/openapi.yaml: the status, the headers, the
// media type, and the body or each of its lines.
//
// The check is stricter than the document. A client must accept a field that a later release adds,
// so the document leaves its objects open. Here, a field or a header that it does not name is an error.
package apispec

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

// object is a mapping of the document.
type object = map[string]any

// Spec is a compiled document. It is safe for concurrent use.
type Spec struct {
	routes     *http.ServeMux
	operations map[string]*operation // by pattern
	// unrouted stands for the requests that match no operation.
	unrouted *operation
}

type operation struct {
	id        string
	responses map[string]*response // by status, or "default"
}

type response struct {
	headers map[string]*jsonschema.Schema // by canonical name
	content map[string]content            // by media type
}

type content struct {
	whole *jsonschema.Schema
	line  *jsonschema.Schema // from x-line-schema; nil: the body has no lines of JSON
}

// Load compiles a document.
func Load(document []byte) (*Spec, error) {
	var root object
	if err := yaml.Unmarshal(document, &root); err != nil {
		return nil, err
	}
	l := &loader{root: root, compiler: jsonschema.NewCompiler()}
	l.closeObjects(root)
	l.compiler.AssertFormat()
	if err := l.compiler.AddResource(documentURL, root); err != nil {
		return nil, err
	}
	s := &Spec{routes: http.NewServeMux(), operations: map[string]*operation{}}
	for path, item := range child(root, "paths") {
		for method := range item.(object) {
			if method == "parameters" {
				continue
			}
			pattern := strings.ToUpper(method) + " " + path
			if path == "/" {
				pattern += "{$}"
			}
			s.routes.Handle(pattern, http.NotFoundHandler())
			s.operations[pattern] = l.operation(join("#/paths", path, method))
		}
	}
	// The errors of queries have both forms: problems, and plain text.
	s.unrouted = &operation{id: "no operation", responses: map[string]*response{"default": l.response("#/components/responses/QueryError")}}
	return s, l.err
}

const documentURL = "file:///openapi.yaml"

// loader compiles the parts of a document, which it names by JSON pointers.
type loader struct {
	root     object
	compiler *jsonschema.Compiler
	err      error // the first
}

func (l *loader) operation(at string) *operation {
	node := l.lookup(at)
	op := &operation{responses: map[string]*response{}}
	op.id, _ = node["operationId"].(string)
	for status := range child(node, "responses") {
		op.responses[status] = l.response(join(at, "responses", status))
	}
	return op
}

func (l *loader) response(at string) *response {
	at = l.follow(at)
	node := l.lookup(at)
	r := &response{headers: map[string]*jsonschema.Schema{}, content: map[string]content{}}
	for name := range child(node, "headers") {
		r.headers[http.CanonicalHeaderKey(name)] = l.compile(join(l.follow(join(at, "headers", name)), "schema"))
	}
	for media, described := range child(node, "content") {
		c := content{whole: l.compile(join(at, "content", media, "schema"))}
		if child(described, lineSchema) != nil {
			c.line = l.compile(join(at, "content", media, lineSchema))
		}
		r.content[media] = c
	}
	return r
}

func (l *loader) compile(at string) *jsonschema.Schema {
	schema, err := l.compiler.Compile(documentURL + (&url.URL{Fragment: at[1:]}).String())
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("%s: %w", at, err)
	}
	return schema
}

// follow returns the target of a reference, or else the pointer itself.
func (l *loader) follow(at string) string {
	if target, ok := l.lookup(at)["$ref"].(string); ok {
		return target
	}
	return at
}

func (l *loader) lookup(at string) object {
	node := l.root
	for _, name := range strings.Split(at, "/")[1:] {
		node = child(node, strings.ReplaceAll(name, "~1", "/"))
	}
	return node
}

func join(at string, names ...string) string {
	for _, name := range names {
		at += "/" + strings.ReplaceAll(name, "/", "~1")
	}
	return at
}

// child returns nil unless the node is a mapping with such a mapping in it.
func child(node any, name string) object {
	parent, _ := node.(object)
	found, _ := parent[name].(object)
	return found
}
