package moves

import (
	"io"
	"slices"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// PrintMembers prints a table of members with a DATACENTER column before the ZONE column. That column
// is left out if all members are in one datacenter, so that scripts which count columns keep working.
func PrintMembers(out io.Writer, header []string, rows [][]string, datacenters []string) error {
	if len(slices.Compact(slices.Clone(datacenters))) > 1 {
		at := slices.Index(header, "ZONE")
		header = slices.Insert(header, at, "DATACENTER")
		for i := range rows {
			rows[i] = slices.Insert(rows[i], at, datacenters[i])
		}
	}
	return text.Table(out, header, rows)
}
