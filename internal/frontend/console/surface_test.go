//go:build surface

package console

import (
	"fmt"
	"reflect"
	"testing"
)

// TestListSurface prints the routes, and the fields of a CQL request, for scripts/compat/check.sh.
func TestListSurface(*testing.T) {
	for _, rt := range new(Console).routes() {
		fmt.Println("surface: route admin", rt.method, rt.path)
	}
	for _, resource := range dataResources {
		fmt.Println("surface: route admin /v1/" + resource)
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[cqlRequest]()) {
		fmt.Println("surface: parameter POST /v1/cql body", field.Tag.Get("json"))
	}
}
