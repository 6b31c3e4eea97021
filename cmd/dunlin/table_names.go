package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
)

// resolveName returns the catalog's spelling of a table or keyspace that was typed. Only a name
// with unquoted capitals costs requests. also has further names that count as existing.
func resolveName(ctx context.Context, c *client.Admin, typed string, also ...string) (string, error) {
	if !cqlname.Ambiguous(typed) {
		return cqlname.Read(typed), nil
	}
	known, err := onlineNames(ctx, c)
	if err != nil {
		return "", fmt.Errorf("look for %s: %w", typed, err)
	}
	return cqlname.Resolve(typed, slices.Concat(known, also)), nil
}

// resolveNames is resolveName for several names.
func resolveNames(ctx context.Context, c *client.Admin, typed []string) (names []string, err error) {
	for _, text := range typed {
		name, err := resolveName(ctx, c, text)
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// resolveKeptName is resolveName for the commands that also see dropped tables.
func resolveKeptName(ctx context.Context, c *client.Admin, typed string) (string, error) {
	if !cqlname.Ambiguous(typed) {
		return cqlname.Read(typed), nil
	}
	offline, err := c.OfflineTables(ctx)
	if err != nil {
		return "", err
	}
	var kept []string
	for _, t := range offline.Tables {
		kept = append(kept, t.Table)
	}
	return resolveName(ctx, c, typed, kept...)
}

// onlineNames lists the tables, and the keyspaces, since those may have no table.
func onlineNames(ctx context.Context, c *client.Admin) (names []string, err error) {
	status, err := nodehttp.Decode[admin.Status](c.ConfirmedStatus(ctx))
	if moves.IsUnconfirmed(err) { // the command's own request decides whether it needs a majority
		status, err = nodeStatus(ctx, c)
	}
	for _, t := range status.Tables {
		names = append(names, t.Name)
	}
	for _, k := range status.Keyspaces {
		names = append(names, k.Name)
	}
	return names, err
}

// noteLowerCase tells that --as creates a table under another spelling than was typed.
func noteLowerCase(cmd *cobra.Command, typed, name string) {
	if cqlname.Ambiguous(typed) && name != typed {
		fmt.Fprintf(cmd.ErrOrStderr(), "As in CQL, %s means %s. To keep the capitals, write --as %s\n", typed, name, cqlname.Argument(typed))
	}
}

// tablesFlag collects names that are repeated, or have commas between them. pflag's own list
// reads CSV, to which the quotes of "Shop"."Orders" are an error.
type tablesFlag []string

func (f *tablesFlag) String() string { return strings.Join(*f, ",") }
func (f *tablesFlag) Type() string   { return "stringSlice" }

func (f *tablesFlag) Set(list string) error {
	if list != "" { // the commands refuse a flag without any name
		*f = append(*f, strings.Split(list, ",")...)
	}
	return nil
}
