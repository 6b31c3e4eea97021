package lookup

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

// Name returns the catalog's spelling of a table or keyspace that was typed. Only a name
// with unquoted capitals costs requests. also has further names that count as existing.
func Name(ctx context.Context, c *client.Admin, typed string, also ...string) (string, error) {
	if !cqlname.Ambiguous(typed) {
		return cqlname.Read(typed), nil
	}
	known, err := onlineNames(ctx, c)
	if err != nil {
		return "", fmt.Errorf("look for %s: %w", typed, err)
	}
	return cqlname.Resolve(typed, slices.Concat(known, also)), nil
}

// Names is Name for several names.
func Names(ctx context.Context, c *client.Admin, typed []string) (names []string, err error) {
	for _, text := range typed {
		name, err := Name(ctx, c, text)
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// KeptName is Name for the commands that also see dropped tables.
func KeptName(ctx context.Context, c *client.Admin, typed string) (string, error) {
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
	return Name(ctx, c, typed, kept...)
}

// onlineNames lists the tables, and the keyspaces, since those may have no table.
func onlineNames(ctx context.Context, c *client.Admin) (names []string, err error) {
	status, err := nodehttp.Decode[admin.Status](c.ConfirmedStatus(ctx))
	if moves.IsUnconfirmed(err) { // the command's own request decides whether it needs a majority
		status, err = Status(ctx, c)
	}
	for _, t := range status.Tables {
		names = append(names, t.Name)
	}
	for _, k := range status.Keyspaces {
		names = append(names, k.Name)
	}
	return names, err
}

// NoteLowerCase tells that --as creates a table under another spelling than was typed.
func NoteLowerCase(cmd *cobra.Command, typed, name string) {
	if cqlname.Ambiguous(typed) && name != typed {
		fmt.Fprintf(cmd.ErrOrStderr(), "As in CQL, %s means %s. To keep the capitals, write --as %s\n", typed, name, cqlname.Argument(typed))
	}
}

// TablesFlag collects names that are repeated, or have commas between them. pflag's own list
// reads CSV, to which the quotes of "Shop"."Orders" are an error.
type TablesFlag []string

// String returns the names with commas.
func (f *TablesFlag) String() string { return strings.Join(*f, ",") }

// Type says that the flag may be repeated.
func (f *TablesFlag) Type() string { return "stringSlice" }

// Set adds names.
func (f *TablesFlag) Set(list string) error {
	if list != "" { // the commands refuse a flag without any name
		*f = append(*f, strings.Split(list, ",")...)
	}
	return nil
}
