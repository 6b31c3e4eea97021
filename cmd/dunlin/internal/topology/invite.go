package topology

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

func newInviteCommand() *cobra.Command {
	ttl := 24 * time.Hour
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Create a join token for new nodes",
		Long: `Create a join token, and print the command that starts a new node with it. The token
is shown only once. It admits any number of nodes until it expires, and members do
not need it afterwards. Pass it in the environment, as printed, or in a file
(join_token_file): other accounts can read command lines.`,
		Example: "  dunlin node invite\n  dunlin node invite --ttl 10m --data-dir /var/lib/dunlin",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().DurationVar(&ttl, "ttl", ttl, "how long the token is valid, 10s to 720h")
	revoke := cmd.Flags().Bool("revoke", false, "revoke all tokens instead of creating one")
	return cli.Asking(cmd, "text", func(c *client.Admin, _ []string) (client.Invitation, error) {
		if *revoke {
			return client.Invitation{}, c.RevokeInvitations(cmd.Context())
		}
		return c.Invite(cmd.Context(), ttl)
	}, func(out io.Writer, i client.Invitation) error {
		if *revoke {
			fmt.Fprintln(out, "All join tokens are revoked. A token in the members' join_token_file stays valid.")
			return nil
		}
		return showInvitation(out, i)
	})
}

func newInitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Bootstrap a cluster whose nodes were all started with the same command",
		Long: `Bootstrap a cluster whose nodes were all started with the same command, as in a
StatefulSet: with all their addresses in --join, and the same token file. They wait
until you run this command on any one of them; the others then join that node.
Repeating the command does nothing. The cluster requires a login, which the command
prints, unless that node has --insecure.

The command is refused while one of these nodes does not respond, because that node
may already belong to a cluster. So a node that lost its disk never creates a second
cluster. To start a first node by hand, use "dunlin serve --bootstrap" instead.`,
		Example: "  dunlin init\n  kubectl exec dunlin-0 -- dunlin init --data-dir /data/dunlin",
		Args:    cobra.NoArgs,
	}
	return cli.Asking(cmd, "text", func(c *client.Admin, _ []string) (client.Invitation, error) { return c.Init(cmd.Context()) }, showInvitation)
}

func showInvitation(out io.Writer, i client.Invitation) error {
	_, err := io.WriteString(text.NewTerminal(out), i.Text()) // it may name a zone
	return err
}
