package groups

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups/groupprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
)

func newGroupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "group",
		Short: "Share the events of a prefix among workers",
		Long: `A consumer group divides the streams of a prefix into parts. The cluster shares the
parts among the group's workers, and keeps a cursor for each. Every event is handled
at least once, and those of one stream in the tail's order.`,
		Example: "  dunlin group create billing 'orders/*'\n  dunlin group consume billing --exec ./bill.sh\n  dunlin group show billing",
	}
	cmd.AddCommand(newGroupCreate(), newGroupConsume(), newGroupShow(), newGroupList(), newGroupSet(), newGroupSeek(),
		newGroupPause(), newGroupUnpause(), newGroupResume(), newGroupReplay(), newGroupDismiss(), newGroupDrop())
	return cmd
}

// groupCommand completes a command that asks the HTTP API, and prints the result.
func groupCommand[T any](cmd *cobra.Command, ask func(c *client.Client, args []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	nodes.Add(cmd)
	output.Add(cmd, "text", "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return nodes.With(cmd, func(c *client.Client) error {
			result, err := ask(c, args)
			if err != nil {
				return err
			}
			return output.Print(cmd, result, func(out io.Writer) error { return show(out, result) })
		})
	}
	return cmd
}

func newGroupCreate() *cobra.Command {
	var config client.GroupConfig
	var lease time.Duration
	var times timeflag.Flags
	cmd := &cobra.Command{
		Use:   "create NAME PREFIX*",
		Short: "Create a consumer group",
		Long: `Create a group for the streams with a prefix, or with '*' for all streams. Only its users
and lease can be changed later. If it exists with the same settings, it keeps its cursors.
A new group gets all stored events, unless --from names a later position.

A backlog comes one stream after another. With --order time, each part gets its backlog in
the order of ids, across streams. For one order of all events, add --parts 1.`,
		Example: `  dunlin group create billing 'orders/*' --parts 16 --user biller
  dunlin group create alerts 'orders/*' --from now
  dunlin group create ledger 'acct/*' --parts 1 --order time`,
		Args: cobra.ExactArgs(2),
	}
	times.Add(cmd)
	f := cmd.Flags()
	f.IntVar(&config.Parts, "parts", 8, "number of parts, and so the most workers that share the work: 1 to 64")
	f.StringVar(&config.From, "from", "start", "`POSITION` to start after: a time, 1h for an hour ago, start or now")
	timeflag.AddAlias(cmd, &config.From, "from", "since", "start `POSITION`")
	f.StringVar(&config.Type, "type", "", "only events of this type")
	f.StringVar(&config.Order, "order", "", "`ORDER` of a backlog within a part: ingest, which is the default, or time")
	f.StringVar(&config.Level, "r", "each_quorum", "consistency `LEVEL` of the tails: each_quorum, quorum, local_quorum or all")
	f.DurationVar(&lease, "lease", 30*time.Second, "how long a silent worker keeps its parts: 15s to 10m")
	f.StringSliceVar(&config.Users, "user", nil, "`NAME` of a user or role that may use the group beside you; may be repeated")
	return groupCommand(cmd, func(c *client.Client, args []string) (g client.Group, err error) {
		prefix, starred := strings.CutSuffix(args[1], "*")
		switch {
		case !starred:
			return g, cli.Usage(fmt.Errorf("%q is not a prefix: end it with a star, in quotes, such as 'orders/*'", args[1]))
		case config.Parts < 1:
			return g, cli.Usage(errors.New("--parts must be 1 to 64"))
		case config.From == "":
			return g, cli.Usage(errors.New("--from or --since is empty: give a time, start or now"))
		}
		config.Prefix = prefix
		if config.LeaseSeconds, err = leaseSeconds(lease); err != nil {
			return g, err
		}
		if err := times.ResolveStart(cmd, "from", &config.From); err != nil {
			return g, err
		}
		eventread.WarnOfRegexp(args[1], cmd.ErrOrStderr())
		g, created, err := c.CreateGroup(cmd.Context(), args[0], config)
		groupprint.Warnings(cmd.ErrOrStderr(), g)
		if err == nil && !created {
			fmt.Fprintln(cmd.ErrOrStderr(), `The group already exists, and keeps its cursors. "dunlin group seek" moves them.`)
		}
		return g, err
	}, groupprint.Changed)
}

func leaseSeconds(lease time.Duration) (int, error) {
	if lease <= 0 || lease%time.Second != 0 {
		return 0, cli.Usage(errors.New("--lease must be whole seconds, from 15s to 10m"))
	}
	return int(lease / time.Second), nil
}

func newGroupSet() *cobra.Command {
	var users, letterStreams []string
	var noUsers bool
	var lease time.Duration
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a group's users, lease or dead-letter streams",
		Long: `Change a group's settings, as its creator or an administrator. --user replaces the whole
list. Each worker keeps its old lease until its next sync, and so does a dead one.

--dead-letter replaces the streams in which the group's dead letters are counted. It changes
no worker. Only workers before release 0.7 need it: later ones name their stream themselves.`,
		Example: "  dunlin group set billing --user biller --user auditor\n  dunlin group set billing --lease 2m",
		Args:    cobra.ExactArgs(1),
	}
	f := cmd.Flags()
	f.StringSliceVar(&users, "user", nil, "`NAME` of a user or role that may use the group beside its creator; may be repeated")
	f.BoolVar(&noUsers, "no-users", false, "leave the group to its creator and administrators")
	f.StringArrayVar(&letterStreams, "dead-letter", nil, "`STREAM` that has dead letters of the group; may be repeated")
	f.DurationVar(&lease, "lease", 0, "how long a silent worker keeps its parts: 15s to 10m")
	return groupCommand(cmd, func(c *client.Client, args []string) (g client.Group, err error) {
		change := client.GroupChange{Users: users, DeadLetterStreams: letterStreams}
		switch {
		case noUsers && f.Changed("user"):
			return g, cli.Usage(errors.New("give either --user or --no-users"))
		case noUsers:
			change.Users = []string{}
		case f.Changed("user") && len(users) == 0: // as from a variable that is not set
			return g, cli.Usage(errors.New("--user is empty: to remove all users, give --no-users"))
		case !f.Changed("user") && !f.Changed("lease") && !f.Changed("dead-letter"):
			return g, cli.Usage(errors.New("there is nothing to change: give --user, --no-users, --lease or --dead-letter"))
		}
		if f.Changed("lease") {
			if change.LeaseSeconds, err = leaseSeconds(lease); err != nil {
				return g, err
			}
		}
		for _, stream := range letterStreams {
			if err := checkDeadLetterStream(stream); err != nil {
				return g, cli.Usage(err)
			}
		}
		g, err = c.SetGroup(cmd.Context(), args[0], change)
		groupprint.Warnings(cmd.ErrOrStderr(), g)
		return g, err
	}, groupprint.Changed)
}

func newGroupShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show a group's lag, stalls and dead letters",
		Long: `Show a group's settings, waiting events, dead letters, parts and stalls. While a part works
through a backlog, its watermark stands still and its lag grows, but MOVED stays recent.`,
		Example: "  dunlin group show billing",
		Args:    cobra.ExactArgs(1),
	}
	read := func(c *client.Client, args []string) (client.Group, error) { return c.Group(cmd.Context(), args[0]) }
	return groupCommand(cmd, read, func(out io.Writer, g client.Group) error { return groupprint.Show(out, g, time.Now()) })
}

func newGroupList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the consumer groups that you may use", Example: "  dunlin group list", Args: cobra.NoArgs}
	return groupCommand(cmd, func(c *client.Client, _ []string) ([]client.Group, error) { return c.Groups(cmd.Context()) }, groupprint.List)
}

func newGroupSeek() *cobra.Command {
	var seek client.GroupSeek
	var times timeflag.Flags
	cmd := &cobra.Command{
		Use:   "seek NAME POSITION",
		Short: "Move a group's cursors, to repeat or skip events",
		Long: `Move the cursors to an ingest time, 1h for an hour ago, start or now. Running workers
follow within seconds. The command prints the previous position, to which you can go back.`,
		Example: "  dunlin group seek billing 2026-03-14T06:00:00Z\n  dunlin group seek billing now --part 2",
		Args:    cobra.ExactArgs(2),
	}
	times.Add(cmd)
	cmd.SetFlagErrorFunc(explainNegativePosition)
	cmd.Flags().IntVar(&seek.Part, "part", 0, "move only the part with this `NUMBER`, from 1")
	return groupCommand(cmd, func(c *client.Client, args []string) (g client.Group, err error) {
		if cmd.Flags().Changed("part") && seek.Part < 1 {
			return g, cli.Usage(errors.New("--part counts from 1: leave it out to move all parts"))
		}
		seek.To = args[1]
		if err := times.CheckUnit("the position", seek.To); err != nil {
			return g, err
		}
		if err := times.ResolvePosition("the position", &seek.To); err != nil {
			return g, err
		}
		before, err := c.Group(cmd.Context(), args[0])
		if err != nil {
			return g, err
		}
		previous := before.Complete
		if seek.Part > 0 && seek.Part <= len(before.Positions) {
			previous = before.Positions[seek.Part-1].Complete
		}
		// A seek that times out may still take effect, so the way back is printed first.
		fmt.Fprintf(cmd.ErrOrStderr(), "Position before the seek: %s\n", groupprint.Position(previous, time.RFC3339Nano))
		g, err = c.SeekGroup(cmd.Context(), args[0], seek)
		groupprint.Warnings(cmd.ErrOrStderr(), g)
		return g, err
	}, groupprint.Changed)
}

// negativeDuration matches the flag parser's error for an argument such as -1h.
var negativeDuration = regexp.MustCompile(`^unknown shorthand flag: '\d' in -(\d[\w.]*[a-z])$`)

func explainNegativePosition(_ *cobra.Command, err error) error {
	if found := negativeDuration.FindStringSubmatch(err.Error()); found != nil {
		err = fmt.Errorf("-%[1]s is read as a flag: for %[1]s ago, write %[1]s without the minus", found[1])
	}
	return cli.Usage(err)
}

func newGroupResume() *cobra.Command {
	var part int
	cmd := &cobra.Command{
		Use:   "resume NAME",
		Short: "Give a new budget of dead letters to the parts that have spent theirs",
		Long: `Let the parts that wait at --dead-letter-limit set more events aside. Do that if the events
are at fault. After an outage it is not needed: a part goes on when its event succeeds.`,
		Example: "  dunlin group resume billing --part 3",
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().IntVar(&part, "part", 0, "resume only the part with this `NUMBER`, from 1")
	return groupCommand(cmd, func(c *client.Client, args []string) (client.GroupResumed, error) {
		if cmd.Flags().Changed("part") && part < 1 {
			return client.GroupResumed{}, cli.Usage(errors.New("--part counts from 1: leave it out to resume all parts"))
		}
		g, err := c.Group(cmd.Context(), args[0])
		if err != nil {
			return client.GroupResumed{}, err
		}
		if g.Pause != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: the group stays paused. \"dunlin group unpause %s\" ends the pause.\n", g.Name)
		}
		return c.ResumeGroup(cmd.Context(), args[0], part)
	}, groupprint.Resumed)
}
