package text

import (
	"time"

	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Period formats a retention period or the width of a window, such as 30d.
func Period(seconds int64) string {
	return units.FormatDuration(time.Duration(seconds) * time.Second)
}

// ShellWord quotes a user's text for a command that is meant to be pasted.
func ShellWord(s string) string { return literal.ShellQuote(Plain(s)) }

// Kept formats how far back the rows reach that a size limit has left.
func Kept(seconds int64) string { return units.FormatKept(time.Duration(seconds) * time.Second) }
