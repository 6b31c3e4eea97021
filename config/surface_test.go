//go:build surface

package config

import (
	"fmt"
	"testing"
)

// TestListSurface prints the settings and their variables, for scripts/compat/check.sh.
func TestListSurface(*testing.T) {
	for _, s := range settings() {
		fmt.Println("surface: setting", s.key)
		fmt.Println("surface: variable", s.environment())
	}
}
