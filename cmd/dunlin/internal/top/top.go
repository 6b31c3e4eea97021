// Package top has the commands top and stream top, which name the busiest and the largest partitions.
// The nodes rank and name the partitions, so these commands only print, with every name as plain text.
package top

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// headings are those of the figures, by the value of --by.
var headings = map[string][]string{
	"writes": {"ABOUT ROWS/S", "BYTES/S"},
	"reads":  {"ABOUT READS/S", "BYTES/S"},
	"size":   {"ABOUT ROWS", "SIZE"},
}

// Command returns the command top.
func Command() *cobra.Command {
	var o client.TopOptions
	cmd := &cobra.Command{
		Use:   "top [TABLE]",
		Short: "Show the busiest or the largest streams, keys and CQL partitions",
		Long: `Show the partitions with the most rows written or the most reads in the last 2 to 4
minutes, or the largest. TABLE is KEYSPACE.TABLE: streams are in dunlin.events, and keys
in dunlin.kv. Without it, all tables are ranked together, or by size each node's ten largest.

All figures are estimates, from a sample of requests and from file sizes. Scans, searches
and tails do not count as reads of a partition, but conditional writes do. In a large
table, --by size may miss a partition that is smaller than one of the table's files.
The table shortens a name of over 120 characters. JSON has the whole name.`,
		Example: "  dunlin top\n  dunlin top dunlin.kv --by reads\n  dunlin top shop.orders --by size --limit 5",
		Args:    cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&o.By, "by", "writes", "writes, reads or size")
	cmd.Flags().IntVar(&o.Limit, "limit", 20, "number of partitions to show")
	return cli.Asking(cmd, "table", func(c *client.Admin, args []string) (top client.Top, err error) {
		if headings[o.By] == nil {
			return top, cli.Usage(fmt.Errorf("--by is %q: give writes, reads or size", o.By))
		}
		if o.Limit < 1 {
			return top, cli.Usage(fmt.Errorf("--limit is %d: give at least 1", o.Limit))
		}
		if o.Table, err = lookup.Name(cmd.Context(), c, strings.Join(args, "")); err != nil {
			return top, err
		}
		return c.Top(cmd.Context(), o)
	}, func(out io.Writer, top client.Top) error {
		warnOfMissing(cmd.ErrOrStderr(), top.Missing)
		rows := make([][]string, len(top.Partitions))
		for i, p := range top.Partitions {
			rows[i] = append([]string{p.Table, shortened(nameOf(p))}, figures(o.By, p.Count, p.Bytes)...)
		}
		return text.Table(out, append([]string{"TABLE", "PARTITION"}, headings[o.By]...), rows)
	})
}

// StreamCommand returns the command stream top. It has a route of its own, which release 0.8 serves too.
func StreamCommand() *cobra.Command {
	var by string
	var limit int
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest or the largest streams",
		Long: `Show the streams with the most bytes written in the last few minutes, or with --by size
the largest. All figures are estimates, from a sample of writes and from file sizes.
"dunlin top" also ranks by reads, and covers keys and CQL tables.`,
		Example: "  dunlin stream top\n  dunlin stream top --by size --limit 5",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().StringVar(&by, "by", "writes", "writes or size")
	cmd.Flags().IntVar(&limit, "limit", 20, "number of streams to show")
	return cli.Asking(cmd, "table", func(c *client.Admin, _ []string) ([]client.HeavyStream, error) {
		return c.TopStreams(cmd.Context(), by, limit)
	}, func(out io.Writer, all []client.HeavyStream) error {
		header := []string{"STREAM", "ABOUT EVENTS/S", "BYTES/S"}
		if by == "size" {
			header = []string{"STREAM", "ABOUT EVENTS", "SIZE"}
		}
		rows := make([][]string, len(all))
		for i, s := range all {
			rows[i] = append([]string{queryprint.Stream(s.Name)}, figures(by, s.Events, s.Bytes)...)
		}
		return text.Table(out, header, rows)
	})
}

// nameOf writes a bucket and a key as the arguments of "dunlin kv get".
func nameOf(p client.TopPartition) string {
	switch {
	case p.Stream != "":
		return queryprint.Stream(p.Stream)
	case p.Bucket != "":
		return text.ShellWord(p.Bucket) + " " + text.ShellWord(p.Key)
	}
	return p.Where
}

// nameWidth keeps one long key from pushing the figures of all rows off the screen. JSON has the whole key.
const nameWidth = 120

// shortened keeps both ends of a name, since keys often differ only in one of them.
func shortened(name string) string {
	runes := []rune(name)
	if len(runes) <= nameWidth {
		return name
	}
	return string(runes[:nameWidth/2]) + "…" + string(runes[len(runes)-nameWidth/2+1:])
}

func figures(by string, count, bytes float64) []string {
	digits := 0
	if count < 10 && count != float64(int(count)) {
		digits = 1
	}
	size := text.Bytes(uint64(bytes))
	if by != "size" {
		size += "/s"
	}
	return []string{strconv.FormatFloat(count, 'f', digits, 64), size}
}

func warnOfMissing(out io.Writer, ids []string) {
	if len(ids) == 0 {
		return
	}
	short := make([]string, len(ids))
	for i, id := range ids {
		short[i] = text.Short(id)
	}
	fmt.Fprintf(out, "The list may be incomplete. These members did not respond, or run release 0.8: %s\n", strings.Join(short, ", "))
}
