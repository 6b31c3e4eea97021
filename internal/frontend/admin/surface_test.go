//go:build surface

package admin

import (
	"fmt"
	"testing"
)

// TestListSurface prints the routes, for scripts/compat/check.sh.
func TestListSurface(*testing.T) {
	for _, rt := range new(Server).routes() {
		fmt.Println("surface: route admin", rt.pattern)
	}
}
