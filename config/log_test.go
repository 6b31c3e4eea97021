package config

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

// traced is an error as Pebble's are.
type traced struct{}

func (traced) Error() string { return "no space" }

func (e traced) Format(f fmt.State, _ rune) {
	fmt.Fprint(f, e.Error())
	if f.Flag('+') {
		fmt.Fprint(f, " -- stack trace")
	}
}

func TestErrorsAreLoggedWithoutTraces(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		Log{Format: format}.loggerAt(slog.LevelInfo, &out).Warn("failed", "error", traced{})
		if !strings.Contains(out.String(), `"no space"`) {
			t.Errorf("%s: %s", format, out.String())
		}
	}
}
