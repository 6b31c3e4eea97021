package health

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

func newHintsCommand() *cobra.Command {
	cmd := cli.ShowAnswer(&cobra.Command{
		Use:   "hints",
		Short: "Show the hints that a node holds for replicas that missed writes",
		Long: `Show the hints that one node holds for replicas that missed writes. They are replayed
automatically when the replica is back.

Hints of class "counted" counted toward a write's consistency level (w=any, sloppy),
and are never dropped. Hints of class "plain" are best effort, and limited by age and
size. Anti-entropy repairs the writes of those that are dropped.`,
		Example: "  dunlin hints\n  dunlin hints --node 127.0.0.2 -o json\n  dunlin hints drain --wait",
	}, (*client.Admin).Hints, printHints)
	cmd.AddCommand(newDrainCommand())
	return cmd
}

func newDrainCommand() *cobra.Command {
	var port cli.AdminFlag
	var wait bool
	cmd := &cobra.Command{
		Use:     "drain",
		Short:   "Replay a node's hints now, to the replicas that are alive",
		Example: "  dunlin hints drain\n  dunlin hints drain --wait   # until no hints are left",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return port.With(cmd, func(c *client.Admin) error { return drainHints(cmd.Context(), cmd.OutOrStdout(), c, wait) })
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until no hints are left")
	port.Add(cmd)
	return cmd
}

// drainEvery is how often a node is asked what it still keeps.
const drainEvery = time.Second

// drainHints starts a replay, says what is kept, and with wait goes on until nothing is.
func drainHints(ctx context.Context, out io.Writer, c *client.Admin, wait bool) error {
	ask := c.ReplayHints
	for last := int64(-1); ; ask = c.Hints {
		h, err := nodehttp.Decode[admin.Hints](ask(ctx))
		if err != nil {
			return err
		}
		hints, damaged, bytes := int64(0), int64(0), int64(0)
		for _, t := range h.Targets {
			hints, bytes = hints+t.Plain.Hints+t.Counted.Hints, bytes+t.Plain.Bytes+t.Counted.Bytes
			damaged += t.Plain.DamagedHints + t.Counted.DamagedHints
		}
		if hints != last {
			fmt.Fprintf(out, "%s left, %s\n", text.Count(int(hints), "hint", "hints"), text.Bytes(uint64(bytes)))
			printDeadTargets(out, h)
			last = hints
		}
		if hints == 0 || !wait {
			return nil
		}
		if hints == damaged {
			return fmt.Errorf("the %d hints that are left are damaged and cannot be replayed; "+
				"their writes are lost unless other replicas have them", damaged)
		}
		if err := conc.Sleep(ctx, drainEvery); err != nil {
			return fmt.Errorf("%w; %d hints are left", err, hints)
		}
	}
}

func printDeadTargets(out io.Writer, h admin.Hints) {
	for _, t := range h.Targets {
		if waiting := t.Plain.Hints + t.Counted.Hints; waiting > 0 && !t.Alive {
			fmt.Fprintf(out, "  %d of them wait for node %s, which is down\n", waiting, text.Short(t.Node))
		}
	}
}

func printHints(out io.Writer, h admin.Hints) error {
	if !h.Enabled {
		_, err := fmt.Fprintln(out, "hints are disabled on this node (hints.enabled)")
		return err
	}
	var rows [][]string
	for _, t := range h.Targets {
		for _, q := range []struct {
			class string
			admin.HintQueue
		}{{"plain", t.Plain}, {"counted", t.Counted}} {
			if q.Hints == 0 && q.Replayed == 0 {
				continue
			}
			rows = append(rows, []string{
				text.Short(t.Node), yesNo(t.Alive), q.class, strconv.FormatInt(q.Hints, 10), text.Bytes(uint64(q.Bytes)), text.Time(q.Oldest),
				strconv.FormatInt(q.Replayed, 10), text.Bytes(uint64(q.BytesPerSecond)) + "/s", remainingText(q.RemainingSeconds), q.LastError,
			})
		}
	}
	if len(rows) == 0 {
		_, err := fmt.Fprintln(out, "no hints: every write reached all its replicas, or has been replayed")
		return err
	}
	return text.Table(out, []string{"TARGET", "ALIVE", "CLASS", "HINTS", "BYTES", "OLDEST", "REPLAYED", "RATE", "REMAINING", ""}, rows)
}

// remainingText writes an estimate; 0 is none.
func remainingText(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	return text.Seconds(seconds)
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}
