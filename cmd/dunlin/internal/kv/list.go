package kv

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

func newKVList() *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var o client.KeyOptions
	cmd := &cobra.Command{
		Use:   "list [BUCKET [PREFIX]]",
		Short: "List keys",
		Long: `List the keys of a bucket, or those that start with PREFIX, one per line. A trailing
star on PREFIX is optional. Without BUCKET, list all buckets and their keys.

Keys are spread over the cluster by hash, so every listing scans all buckets. Text
is sorted, and printed when the scan ends. With -o ndjson, keys are printed as they
arrive, unsorted.`,
		Example: "  dunlin kv list\n  dunlin kv list settings\n  dunlin kv list pages blog/ -o ndjson",
		Args:    cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if args[0] == "" {
					return cli.Usage(errors.New("the bucket name is empty: leave it out to list all buckets"))
				}
				o.Bucket = args[0]
				o.Prefix = strings.TrimSuffix(strings.Join(args[1:], ""), "*")
			}
			return nodes.With(cmd, func(c *client.Client) error { return listKeys(cmd, c, o, output) })
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "text", "ndjson")
	cli.AddLevelFlag(cmd, "r", &o.Level)
	return cmd
}

func listKeys(cmd *cobra.Command, c *client.Client, o client.KeyOptions, form cli.OutputFlag) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	var keys []client.Key
	found := false
	for k, err := range c.Keys(cmd.Context(), o) {
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		found = true
		if form.Value == "text" {
			keys = append(keys, k)
		} else if err := cli.PrintLine(out, k); err != nil {
			return err
		}
	}
	if !found && strings.HasSuffix(o.Bucket, "*") {
		fmt.Fprintf(cmd.ErrOrStderr(), "No keys were found in a bucket with exactly the name %q: a star is no wildcard there. \"dunlin kv list\" lists all buckets.\n", o.Bucket)
	}
	if form.Value == "text" {
		return errors.Join(printKeys(out, keys, o.Bucket == ""), out.Flush())
	}
	return out.Flush()
}

func printKeys(out io.Writer, keys []client.Key, withBuckets bool) error {
	slices.SortFunc(keys, func(a, b client.Key) int {
		return cmp.Or(strings.Compare(a.Bucket, b.Bucket), strings.Compare(a.Name, b.Name))
	})
	if withBuckets {
		rows := make([][]string, len(keys))
		for i, k := range keys {
			rows[i] = []string{k.Bucket, k.Name}
		}
		return text.Table(out, []string{"BUCKET", "KEY"}, rows)
	}
	for _, k := range keys {
		if _, err := fmt.Fprintln(out, text.Plain(k.Name)); err != nil {
			return err
		}
	}
	return nil
}
