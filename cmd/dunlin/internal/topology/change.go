package topology

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/literal"
)

// changeFlags are the flags of the commands that change the layout.
type changeFlags struct {
	port    cli.AdminFlag
	output  cli.OutputFlag
	consent consent.Flags
	wait    bool

	acceptLoss bool // of ranges that have no other replica, or of writes that a quorum acknowledged
}

func (f *changeFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.consent.DryRun, "dry-run", false, "show what would move, and change nothing")
	f.addPort(cmd)
}

// addForLoss is add for a change that can delete data.
func (f *changeFlags) addForLoss(cmd *cobra.Command) {
	f.consent.Add(cmd, "what would move or be lost")
	f.addPort(cmd)
}

func (f *changeFlags) addPort(cmd *cobra.Command) {
	f.port.Add(cmd)
	f.output.Add(cmd, "table", "json")
}

func (f *changeFlags) addWait(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.wait, "wait", false, "show the progress until the change is done; fails if it is aborted")
}

func (f *changeFlags) addAcceptLoss(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.acceptLoss, "accept-data-loss", false, "continue even if the dead nodes hold a quorum of some ranges, or their only replicas")
}

// operation is one change that a command asks for.
type operation struct {
	// request makes the request, of what the cluster is like and how its port can be
	// asked for more.
	request func(context.Context, *client.Admin, admin.Status) (client.ChangeRequest, error)
	// question is asked on a terminal, after the plan. It is nil, or returns nothing, if no data is deleted.
	question func(client.ChangeRequest, client.LayoutPlan) string
	// needsYes is the error of a script without --yes; nil: a script needs none.
	needsYes func(client.LayoutPlan) error
	// begun says what comes next; nil: the usual.
	begun func(io.Writer, admin.Status, client.ChangeRequest)
}

// run plans a change, begins it, and waits for it, as the flags say.
func (f *changeFlags) run(cmd *cobra.Command, op operation) error {
	name := cli.CommandName(cmd)
	c, err := f.port.Client()
	if err != nil {
		return cli.Usage(err)
	}
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	cluster, status, err := moves.Connect(ctx, c)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	request, err := op.request(ctx, c, status)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if f.wait && !f.consent.DryRun && request.Kind == client.KindDecommission && request.Node == status.Node && cluster.Lacking != nil {
		return cli.Usage(fmt.Errorf("%s: this node exits when it has left, and %w: leave out --wait, or run this on another node", name, cluster.Lacking))
	}
	request.AcceptDataLoss = f.acceptLoss
	plan, err := f.begin(cmd, c, request, op)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !f.output.JSON() {
		fmt.Fprintln(out)
		switch {
		case plan.Done:
			fmt.Fprintln(out, "Nothing to do: this change has already been made.")
		case f.consent.DryRun:
			fmt.Fprintln(out, consent.DryRunLine)
		case op.begun != nil && plan.Change == 0:
			op.begun(out, status, request)
		default:
			printBegun(out, plan)
		}
	}
	if !f.wait || f.consent.DryRun || plan.Done {
		return nil
	}
	if plan.GivesUp { // the node is still a member when the change on its way has gone on without it
		if err := cluster.Follow(ctx, plan.Change, moves.ProgressShow()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return f.run(cmd, op)
	}
	if err := cluster.Wait(ctx, request, plan.Change, moves.ProgressShow()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !f.output.JSON() {
		fmt.Fprintln(out, "done")
	}
	return nil
}

// begin prints the plan of a change, and begins it unless it is a dry run or is not approved.
func (f *changeFlags) begin(cmd *cobra.Command, c *client.Admin, r client.ChangeRequest, op operation) (client.LayoutPlan, error) {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	if f.consent.DryRun {
		if op.question != nil {
			fmt.Fprintln(cmd.ErrOrStderr(), f.port.Target(ctx, c))
		}
		return f.show(ctx, out, c.Plan, r)
	}
	if err := f.refuseQuorumLoss(cmd, c, r); err != nil {
		return client.LayoutPlan{}, err
	}
	needsYes := op.needsYes != nil && !f.consent.Yes
	previews := op.question != nil && (f.consent.Asks(cmd) || needsYes || r.AcceptDataLoss)
	if !previews {
		return f.show(ctx, out, c.Change, r)
	}
	shown, err := nodehttp.Decode[client.LayoutPlan](c.Plan(ctx, r))
	if err != nil {
		return shown, err
	}
	if shown.Done || op.question(r, shown) == "" {
		return f.show(ctx, out, c.Change, r)
	}
	if err := f.approve(cmd, c, r, op, shown); err != nil {
		return shown, err
	}
	if !f.output.JSON() { // the preview had the plan
		out = io.Discard
	}
	return f.show(ctx, out, c.Change, r)
}

// refuseQuorumLoss shows the plan, and fails, if a change gives up writes that a quorum has acknowledged.
// --yes is no consent to that, because scripts give it to every removal. The node would refuse too,
// but only after the question, and not in release 0.7.
func (f *changeFlags) refuseQuorumLoss(cmd *cobra.Command, c *client.Admin, r client.ChangeRequest) error {
	givesUpNodes := r.Kind == client.KindRemove || r.Kind == client.KindReplace
	if !givesUpNodes || r.AcceptDataLoss {
		return nil
	}
	plan, err := nodehttp.Decode[client.LayoutPlan](c.Plan(cmd.Context(), r))
	if err != nil || plan.Started || len(plan.QuorumLosses) == 0 {
		return err
	}
	if err := f.output.Print(cmd, plan, func(out io.Writer) error { return moves.PrintPlan(out, plan) }); err != nil {
		return err
	}
	return errors.New("nothing was changed: the dead nodes may have the only copies of writes that a quorum acknowledged: " +
		"start one of them from its disk, or give up those writes with --accept-data-loss")
}

// approve shows the plan of a change that deletes data, and returns nil if the command may begin it.
func (f *changeFlags) approve(cmd *cobra.Command, c *client.Admin, r client.ChangeRequest, op operation, shown client.LayoutPlan) error {
	d := consent.Deletion{
		Target:   f.port.Target(cmd.Context(), c),
		Loss:     func(out io.Writer) error { return moves.PrintPlan(out, shown) },
		Question: op.question(r, shown),
		Recheck: func() error {
			current, err := nodehttp.Decode[client.LayoutPlan](c.Plan(cmd.Context(), r))
			if err == nil && !reflect.DeepEqual(current.Losses, shown.Losses) {
				return errors.New("nothing was changed: the data that would be lost has changed since it was shown; run the command again")
			}
			return err
		},
	}
	if op.needsYes != nil {
		d.NeedsYes = op.needsYes(shown)
	}
	// Scripts find the plan on standard output. With -o json, that is for one document.
	refused := d.NeedsYes != nil && !f.consent.Yes && !r.AcceptDataLoss
	if !f.consent.Asks(cmd) && (!f.output.JSON() || refused) {
		d.Loss = nil
		if err := f.output.Print(cmd, shown, func(out io.Writer) error { return moves.PrintPlan(out, shown) }); err != nil {
			return err
		}
	}
	return f.consent.Approve(cmd, d)
}

// planRequest is client.Admin's Plan or Change.
type planRequest func(context.Context, client.ChangeRequest) (json.RawMessage, error)

// show asks for a plan, or a change, and prints it.
func (f *changeFlags) show(ctx context.Context, out io.Writer, ask planRequest, r client.ChangeRequest) (client.LayoutPlan, error) {
	raw, err := ask(ctx, r)
	plan, err := nodehttp.Decode[client.LayoutPlan](raw, err)
	if err != nil {
		return plan, err
	}
	return plan, cli.Show(out, f.output, raw, moves.PrintPlan)
}

// printBegun says what can be done about a change on its way.
func printBegun(out io.Writer, plan client.LayoutPlan) {
	fmt.Fprintf(out, "Change %d is in progress. Watch it:  dunlin layout status --watch\n"+
		"Abort it, before the cutover:  dunlin layout abort\n", plan.Change)
}

// ofNode makes the request of a change that names a member, and maybe more.
func ofNode(kind, id, zone string, more ...string) func(context.Context, *client.Admin, admin.Status) (client.ChangeRequest, error) {
	return func(_ context.Context, _ *client.Admin, s admin.Status) (client.ChangeRequest, error) {
		if err := literal.CheckValue(zone); err != nil {
			return client.ChangeRequest{}, cli.Usage(cli.Misread("the zone", zone, err))
		}
		all, err := moves.ResolveAll(s, append([]string{id}, more...))
		if err != nil {
			return client.ChangeRequest{}, err
		}
		return client.ChangeRequest{Kind: kind, Node: all[0], Nodes: all[1:], Zone: zone}, nil
	}
}

// lost is what goes with a node that does not come back.
const lost = `You lose the writes at w=one that reached only this node, and the hints that only it
held for w=any and sloppy writes. If its disk is still readable, start the node again
and use "dunlin node decommission" instead.

The command is refused if the dead nodes hold a quorum or a local quorum of a range, or
its only replicas. It then lists the keyspaces and their ranges. --accept-data-loss
continues anyway: writes at that level may be lost, also conditional ones, and ranges
without a replica start empty. It is still refused if any member can reach the node.

On a terminal the command shows the plan and asks first, unless --yes is given.`

// askAboutLostNodes is the question before a removal or a replacement.
func askAboutLostNodes(_ client.ChangeRequest, plan client.LayoutPlan) string {
	if len(plan.Losses) > 0 {
		return "Lose this data permanently?"
	}
	return fmt.Sprintf("Give the node up for good, with the data that only it had (%s)?", describeLostWrites(plan))
}

// errUnconfirmed keeps a node from being removed by mistake.
func errUnconfirmed(plan client.LayoutPlan) error {
	return cli.Usage(fmt.Errorf("nothing was changed: removing a node loses the data that only it had "+
		"(%s), and it can never rejoin with its data directory: confirm with --yes", describeLostWrites(plan)))
}

func describeLostWrites(plan client.LayoutPlan) string {
	writes := "writes at w=one"
	if len(plan.QuorumLosses)+len(plan.Losses) > 0 {
		writes = "even writes that a quorum acknowledged, in the ranges above"
	}
	return writes + "; hints for acknowledged writes"
}
