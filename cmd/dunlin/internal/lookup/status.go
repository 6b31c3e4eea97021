// Package lookup finds tables and keyspaces in a node's status, so that every command reads a typed name
// as CQL does.
package lookup

import (
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// Status asks a node for its status, for which it calls no other member.
func Status(ctx context.Context, c *client.Admin) (admin.Status, error) {
	return nodehttp.Decode[admin.Status](c.Status(ctx))
}

// Table finds a table in a node's status.
func Table(ctx context.Context, c *client.Admin, table string) (admin.Table, error) {
	s, err := Status(ctx, c)
	if err != nil {
		return admin.Table{}, err
	}
	for _, t := range s.Tables {
		if t.Name == table {
			return t, nil
		}
	}
	return admin.Table{}, fmt.Errorf("there is no table %s", table)
}

// ReopeningText describes a table whose cutoff is to move back.
func ReopeningText(t admin.Table) string {
	s := fmt.Sprintf("%s: rows from before the retention cutoff, %s, are refused until all members have removed the old windows", t.Name, text.Time(t.Floor))
	if t.ReopeningWaitsFor != "" {
		return s + ". That waits for " + t.ReopeningWaitsFor + "."
	}
	return s + ". That usually takes half a minute."
}
