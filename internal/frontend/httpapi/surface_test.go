//go:build surface

package httpapi

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// documentedParameter is a parameter in openapi.yaml, or a reference to one.
type documentedParameter struct {
	Ref      string `yaml:"$ref"`
	Name, In string
}

// TestListSurface prints the routes and their documented parameters, for scripts/compat/check.sh.
func TestListSurface(t *testing.T) {
	for _, rt := range new(API).routes() {
		fmt.Println("surface: route api", rt.pattern)
	}
	type operation struct{ Parameters []documentedParameter }
	var spec struct {
		Paths map[string]struct {
			Parameters []documentedParameter
			Methods    map[string]operation `yaml:",inline"`
		}
		Components struct {
			Parameters map[string]documentedParameter
		}
	}
	if err := yaml.Unmarshal(openAPI, &spec); err != nil {
		t.Fatal(err)
	}
	for at, item := range spec.Paths {
		for method, op := range item.Methods {
			for _, p := range slices.Concat(item.Parameters, op.Parameters) {
				if p.Ref != "" {
					p = spec.Components.Parameters[path.Base(p.Ref)]
				}
				fmt.Println("surface: parameter", strings.ToUpper(method), at, p.In, p.Name)
			}
		}
	}
}
