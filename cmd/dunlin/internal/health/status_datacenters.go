package health

import (
	"fmt"
	"io"
	"strconv"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// printKeyspaces prints the replicas of each keyspace, with a column for each datacenter.
func printKeyspaces(out io.Writer, keyspaces []admin.Keyspace) error {
	if len(keyspaces) == 0 {
		return nil
	}
	header := []string{"KEYSPACE", "STRATEGY"}
	for _, r := range keyspaces[0].Replicas {
		header = append(header, "REPLICAS IN "+text.Plain(r.Datacenter))
	}
	var rows [][]string
	for _, k := range keyspaces {
		row := []string{k.Name, k.Strategy}
		for _, r := range k.Replicas {
			row = append(row, replicasText(r))
		}
		rows = append(rows, row)
	}
	fmt.Fprintln(out)
	return text.Table(out, header, rows)
}

func replicasText(r admin.DatacenterReplicas) string {
	if r.Min == r.Max {
		return strconv.Itoa(r.Min)
	}
	return fmt.Sprintf("%d to %d", r.Min, r.Max)
}
