package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// printMembers prints a table of members with a DATACENTER column before the ZONE column. That column
// is left out if all members are in one datacenter, so that scripts which count columns keep working.
func printMembers(out io.Writer, header []string, rows [][]string, datacenters []string) error {
	if len(slices.Compact(slices.Clone(datacenters))) > 1 {
		at := slices.Index(header, "ZONE")
		header = slices.Insert(header, at, "DATACENTER")
		for i := range rows {
			rows[i] = slices.Insert(rows[i], at, datacenters[i])
		}
	}
	return text.Table(out, header, rows)
}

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
