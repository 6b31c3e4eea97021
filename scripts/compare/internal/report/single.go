package report

import (
	"slices"
	"strings"
)

// SinglePrefix begins the names of the loads whose requests have one key or one event. They get no chart.
const SinglePrefix = "Single: "

// The loads of single requests that the README shows.
const (
	SingleWrites = SinglePrefix + "put, Go client, 64 callers"
	SingleReads  = SinglePrefix + "get at one, Go client, 64 callers"
)

func ofSingle(r Result) bool { return strings.HasPrefix(r.Load, SinglePrefix) }

// singleTable has a row for each load of single requests that was measured.
func (c *Compared) singleTable() *table {
	systems := []string{"Dunlin", "JetStream", "etcd"}
	t := &table{rows: [][]string{{"CPU for a request, µs", "Dunlin", "JetStream", "etcd", "requests a second: Dunlin", "JetStream", "etcd"}}}
	for _, load := range c.only(ofSingle).loads() {
		t.rows = append(t.rows, slices.Concat([]string{strings.TrimPrefix(load, SinglePrefix)},
			c.measuredCells(t, systems, load, serverCPUCell), c.measuredCells(t, systems, load, rateCell)))
	}
	return t
}

// addSingleRows adds the loads of the README that were measured. It has a column for each of the systems.
func (c *Compared) addSingleRows(t *table, systems []string) {
	for _, row := range []column{
		{"Single writes a second, from Go clients", SingleWrites, rateCell},
		{"CPU for such a write, µs", SingleWrites, serverCPUCell},
		{"Single reads a second, from one replica", SingleReads, rateCell},
		{"CPU for such a read, µs", SingleReads, serverCPUCell},
	} {
		if len(c.systems(row.load)) > 0 {
			t.rows = append(t.rows, append([]string{row.title}, c.measuredCells(t, systems, row.load, row.cell)...))
		}
	}
}

// measuredCells has a cell for each system, with a dash for those that did not take the load.
func (c *Compared) measuredCells(t *table, systems []string, load string, cell cellFunc) (cells []string) {
	for _, system := range systems {
		cells = append(cells, cell(c, system, load)+c.otherRunMark(t, systems[0], system, load))
	}
	return cells
}
