package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
)

func printGroup(out io.Writer, g client.Group) error {
	facts := []string{"streams " + g.Prefix + "*"}
	if g.Type != "" {
		facts = append(facts, "type "+g.Type)
	}
	facts = append(facts, "read at "+g.Level, fmt.Sprintf("lease %ds", g.LeaseSeconds), text.Count(g.Workers, "worker", "workers"))
	users := g.Users
	if g.Creator != "" && !slices.Contains(users, g.Creator) {
		users = append([]string{g.Creator}, users...)
	}
	if len(users) > 0 {
		facts = append(facts, "for "+strings.Join(users, ", "))
	}
	fmt.Fprintf(out, "Group %s: %s\n\n", g.Name, text.Plain(strings.Join(facts, ", ")))
	var rows [][]string
	for _, p := range g.Positions {
		rows = append(rows, append([]string{strconv.Itoa(p.Part), cmp.Or(p.Worker, "(none)")}, progressCells(p.GroupProgress)...))
	}
	return text.Table(out, []string{"PART", "WORKER", "COMPLETE TO", "LAG", "MOVED"}, rows)
}

func printGroups(out io.Writer, groups []client.Group) error {
	if len(groups) == 0 {
		_, err := fmt.Fprintln(out, `There is no consumer group that you may use. "dunlin group create" makes one.`)
		return err
	}
	var rows [][]string
	for _, g := range groups {
		if g.Unreadable != "" {
			rows = append(rows, []string{g.Name, "(unreadable)", "-", "-", "-", "-", "-"})
			continue
		}
		owned := fmt.Sprintf("%d of %d", g.Parts-g.UnownedParts, g.Parts)
		rows = append(rows, append([]string{g.Name, g.Prefix + "*", strconv.Itoa(g.Workers), owned}, progressCells(g.GroupProgress)...))
	}
	return text.Table(out, []string{"GROUP", "STREAMS", "WORKERS", "OWNED PARTS", "COMPLETE TO", "LAG", "MOVED"}, rows)
}

func printDroppedGroup(out io.Writer, g client.Group) error {
	line := "Dropped the group " + g.Name + "."
	if g.Unreadable == "" {
		line += " To continue where it was, create a group with --from " + positionText(g.Complete, time.RFC3339Nano)
	}
	_, err := fmt.Fprintln(out, line)
	return err
}

func progressCells(p client.GroupProgress) []string {
	return []string{positionText(p.Complete, time.RFC3339), text.Seconds(math.Round(p.LagSeconds)), text.Seconds(math.Round(p.ProgressAgeSeconds)) + " ago"}
}

// positionText writes a watermark as --from and seek read it.
func positionText(t time.Time, layout string) string {
	if t.Unix() <= 0 {
		return "start"
	}
	return t.UTC().Format(layout)
}
