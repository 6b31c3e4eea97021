package groupprint

import (
	"fmt"
	"io"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// Paused prints the result of "group pause".
func Paused(out io.Writer, g client.Group) error {
	_, err := io.WriteString(out, pauseText(g))
	return err
}

// Unpaused prints the result of "group unpause".
func Unpaused(out io.Writer, g client.Group) error {
	_, err := fmt.Fprintf(out, "Group %s delivers events, and has %s.\n", g.Name, text.Count(g.Workers, "worker", "workers"))
	return err
}

func pauseState(p *client.GroupPause) string {
	if p.Until.IsZero() {
		return "paused"
	}
	return "paused until " + p.Until.UTC().Format(time.RFC3339)
}

func pauseText(g client.Group) string {
	if g.Pause == nil {
		return ""
	}
	lines := fmt.Sprintf("Group %[1]s is %[2]s. \"dunlin group unpause %[1]s\" ends the pause.\n", g.Name, pauseState(g.Pause))
	if owned := g.Parts - g.UnownedParts; owned > 0 {
		lines += fmt.Sprintf("Workers still have %s, and stop within seconds, after their running batches.\n", text.Count(owned, "part", "parts"))
	}
	if g.Pause.Warning != "" {
		lines += "Warning: " + text.Plain(g.Pause.Warning) + "\n"
	}
	return lines
}
