package doctor

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// namesMax is how many members a sentence names.
const namesMax = 4

func (m *Member) shortID() string { return units.ShortID(m.ID.String()) }

func (m *Member) name() string { return fmt.Sprintf("%s (%s)", m.shortID(), m.host()) }

// names is "node A", or "nodes A, B, C, D and 7 more".
func names(members []*Member) string {
	if len(members) == 1 {
		return "node " + members[0].name()
	}
	var all []string
	for _, m := range members {
		all = append(all, m.name())
	}
	return "nodes " + units.List(all, namesMax)
}

func ids(members []*Member) []string {
	var all []string
	for _, m := range members {
		all = append(all, m.ID.String())
	}
	return all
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

var shellWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote makes text one word of a shell command.
func Quote(text string) string {
	if shellWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
