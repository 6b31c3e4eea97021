package users

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

func newAuthCommand() *cobra.Command {
	on := &cobra.Command{
		Use:   "on",
		Short: "Turn on authentication and TLS for clients",
		Long: `Require credentials from all clients, and TLS unless they connect over loopback or
their node runs with --insecure. This cannot be undone. Create the users and give the
clients their passwords first, so that none is refused. If no user is an
administrator, one is created.`,
		Example: "  dunlin auth on",
		Args:    cobra.NoArgs,
	}
	cli.Asking(on, "text", func(c *client.Admin, _ []string) (client.AccessChanged, error) { return c.Protect(on.Context()) }, func(out io.Writer, done client.AccessChanged) error {
		fmt.Fprintln(out, `Authentication is on. Give clients the CA certificate that "dunlin ca" prints. Nodes with --insecure also accept credentials without TLS.`)
		if done.User != nil {
			fmt.Fprintf(out, "Shown once:\n  administrator   %s  %s\n", done.User.Name, done.Secret)
		}
		printUnreached(on.ErrOrStderr(), done.Unreached, "does not require authentication")
		return nil
	})
	cmd := &cobra.Command{Use: "auth", Short: "Turn on authentication", Example: on.Example}
	cmd.AddCommand(on)
	return cmd
}

func newCACommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "ca",
		Short:   "Print the cluster's CA certificate, which clients must trust",
		Long:    "Print the cluster's CA certificate, and that of the next CA during a rotation.\nEach node also has them in its data directory, as ca.pem.",
		Example: "  dunlin ca > ca.pem",
	}
	rotate := &cobra.Command{
		Use:   "rotate",
		Short: "Create a new CA, and print the certificates that clients must trust",
		Long: `Create a new certificate authority (CA). Give clients the output before the new CA
takes over. Every node's disk has the CA's key, so if a disk is stolen, remove its
node and then rotate. A CA that is pending from an earlier rotation is discarded.`,
		Example: "  dunlin ca rotate > ca.new && mv ca.new ca.pem\n  dunlin ca rotate --after 0s > ca.new && mv ca.new ca.pem",
		Args:    cobra.NoArgs,
	}
	show := func(out io.Writer, a client.Authority) error {
		if !a.Next.IsZero() {
			fmt.Fprintf(cmd.ErrOrStderr(), "The new CA takes over at %s: clients must trust it by then.\n", text.Time(&a.Next))
		}
		printUnreached(cmd.ErrOrStderr(), a.Unreached, "keeps using the old CA")
		_, err := io.WriteString(out, a.PEM)
		return err
	}
	after := rotate.Flags().Duration("after", client.RotateAfter, "time until the new CA takes over")
	cmd.AddCommand(cli.Asking(rotate, "text", func(c *client.Admin, _ []string) (client.Authority, error) {
		return c.RotateAuthority(rotate.Context(), *after)
	}, show))
	return cli.Asking(cmd, "text", func(c *client.Admin, _ []string) (client.Authority, error) { return c.Authority(cmd.Context()) }, show)
}
