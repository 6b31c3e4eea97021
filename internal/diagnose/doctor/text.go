package doctor

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/ring"
)

// namesMax is how many members a sentence names.
const namesMax = 4

// short is the start of an id, as "dunlin status" shows it and commands take it.
func short(id ring.NodeID) string { return id.String()[:8] }

func (m *Member) name() string { return fmt.Sprintf("%s (%s)", short(m.ID), m.host()) }

// names is "node A", or "nodes A, B, C, D and 7 more".
func names(members []*Member) string {
	if len(members) == 1 {
		return "node " + members[0].name()
	}
	var all []string
	for _, m := range members[:min(len(members), namesMax)] {
		all = append(all, m.name())
	}
	text := "nodes " + strings.Join(all, ", ")
	if more := len(members) - len(all); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func ids(members []*Member) []string {
	var all []string
	for _, m := range members {
		all = append(all, m.ID.String())
	}
	return all
}

// count writes a number with a noun whose plural ends in s.
func count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// about writes a duration as exactly as a person needs it.
func about(d time.Duration) string {
	switch d = d.Abs(); {
	case d >= 48*time.Hour:
		return units.FormatDuration(d.Round(24 * time.Hour))
	case d >= 10*time.Minute:
		return units.FormatDuration(d.Round(time.Minute))
	case d >= 10*time.Second:
		return units.FormatDuration(d.Round(time.Second))
	}
	return units.FormatDuration(d.Round(100 * time.Millisecond))
}

func size(bytes uint64) string {
	switch {
	case bytes < 1<<20:
		return fmt.Sprintf("%d KiB", bytes>>10)
	case bytes < 1<<30:
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
}

var shellWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote makes text one word of a shell command.
func Quote(text string) string {
	if shellWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
