package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/textfile"
)

func newUserCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Say who may read and write what",
		Long: `Users log in with a name and a secret: by HTTP Basic, or for this command by DUNLIN_USER and
DUNLIN_PASSWORD. DUNLIN_CA names the file that "dunlin ca" prints. Changes need a majority of
the members, and count at once, also on connections that are open.`,
		Example: `  dunlin user add tugs --append 'harbour/*' --read 'harbour/*'
  dunlin user list`,
	}
	cmd.AddCommand(
		newUserChange(access.AddUser, "Add a user, and show its secret once", "tugs --append 'harbour/*' --read 'harbour/*'"),
		newUserChange(access.AddGrants, "Give a user more rights", "tugs --read 'weather/*' --write table:dunlin.kv"),
		newUserChange(access.RevokeGrants, "Take rights away, as they were granted", "tugs --read 'weather/*'"),
		newUserChange(access.AddSecret, "Give a user a second secret; the first is valid until --drop-old", "tugs"),
		newUserChange(access.DropUser, "Remove a user", "tugs"),
		newUserList(),
	)
	return cmd
}

// userFlags are those of all changes of a user.
type userFlags struct {
	on                             [access.Admin][]string // by right
	administrator, chosen, dropOld bool
}

func newUserChange(kind access.Kind, short, example string) *cobra.Command {
	var flags userFlags
	cmd := &cobra.Command{Use: string(kind) + " NAME", Short: short, Example: fmt.Sprintf("  dunlin user %s %s", kind, example), Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	if kind != access.AddSecret && kind != access.DropUser {
		cmd.Long = short + ".\n\nWHAT is " + access.ScopeForms + ".\nKeys and values are in table:dunlin.kv. Each flag may be given several times."
		f.StringArrayVar(&flags.on[access.Read], "read", nil, "read, list and follow `WHAT`")
		f.StringArrayVar(&flags.on[access.Append], "append", nil, "add events to `WHAT`")
		f.StringArrayVar(&flags.on[access.Write], "write", nil, "add, overwrite and delete in `WHAT`")
		f.StringArrayVar(&flags.on[access.Define], "define", nil, "create, alter and drop `WHAT`, and the tables and types in it")
		f.BoolVar(&flags.administrator, "administrator", false, "all of that on everything, and the admin port")
	}
	if kind == access.AddUser || kind == access.AddSecret {
		f.BoolVar(&flags.chosen, "password-stdin", false, "read the secret from standard input; a generated one is safer")
	}
	if kind == access.AddSecret {
		f.BoolVar(&flags.dropOld, "drop-old", false, "end the older of two secrets")
	}
	var change client.UserChange
	return asking(cmd, func(c *client.Admin, args []string) (done client.AccessChanged, err error) {
		if change, err = flags.change(kind, args[0], cmd.InOrStdin()); err != nil {
			return done, &usageError{err}
		}
		return c.ChangeUser(cmd.Context(), change)
	}, func(done client.AccessChanged) error {
		printUserChange(cmd, &change, &done)
		return nil
	})
}

func (f *userFlags) change(kind access.Kind, name string, in io.Reader) (client.UserChange, error) {
	c := client.UserChange{Change: access.Change{Kind: kind, Name: name}}
	if f.dropOld {
		c.Kind = access.DropOldSecret
	}
	for right, all := range f.on {
		for _, what := range all {
			on, err := access.ParseScope(what)
			if err != nil {
				return c, err
			}
			c.Grants = append(c.Grants, access.Grant{Right: access.Right(right), On: on})
		}
	}
	if f.administrator {
		c.Grants = append(c.Grants, access.Administer())
	}
	if f.chosen {
		line, err := io.ReadAll(io.LimitReader(textfile.NewReader(in, nil), 1<<10))
		if err != nil {
			return c, fmt.Errorf("--password-stdin: %w", err)
		}
		c.Password = strings.TrimRight(string(line), "\r\n")
		if c.Password == "" || !utf8.Valid(line) {
			return c, errors.New("--password-stdin: standard input has no password in UTF-8")
		}
	}
	return c, nil
}

func printUserChange(cmd *cobra.Command, c *client.UserChange, done *client.AccessChanged) {
	out, loud := cmd.OutOrStdout(), cmd.ErrOrStderr()
	meanwhile := "goes on as before"
	switch {
	case done.Secret != "":
		fmt.Fprintf(out, "%s  %s\n", c.Name, done.Secret)
		fmt.Fprintln(loud, "The secret is not shown again.")
	case done.User == nil:
		fmt.Fprintf(out, "%s is dropped.\n", c.Name)
		meanwhile = "accepts it"
	default:
		fmt.Fprintf(out, "%s has %s, and these rights: %s\n", c.Name, text.Count(len(done.User.Secrets), "secret", "secrets"), rights(done.User))
	}
	if c.Kind == access.AddSecret {
		fmt.Fprintf(loud, "The one before is valid until: dunlin user secret %s --drop-old\n", c.Name)
	}
	for _, g := range c.Grants {
		if s := g.On.Stream; c.Kind != access.RevokeGrants && (strings.ContainsAny(s, "*,") || strings.HasPrefix(s, "dunlin.")) {
			fmt.Fprintf(loud, "%q is taken as it is, for the name of a stream. Rights are on %s.\n", s, access.ScopeForms)
		}
	}
	printUnreached(loud, done.Unreached, meanwhile)
	if !done.Protected {
		fmt.Fprintln(loud, `This cluster is open: anybody may read and write until "dunlin auth on".`)
	}
}

func rights(u *client.User) string {
	all := cmp.Or(access.Flags(u.Grants), "none")
	if len(u.Roles) > 0 {
		all += " of its own, and those of " + strings.Join(u.Roles, ", ")
	}
	if u.NoLogin {
		all += " (may not log in)"
	}
	return all
}

func printUnreached(out io.Writer, hosts []string, meanwhile string) {
	for _, host := range hosts {
		fmt.Fprintf(out, "%s cannot be reached and %s until it can.\n", host, meanwhile)
	}
}

func newUserList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "Show all users and their rights", Example: "  dunlin user list -o json", Args: cobra.NoArgs}
	return asking(cmd, func(c *client.Admin, _ []string) ([]client.User, error) { return c.Users(cmd.Context()) }, func(all []client.User) error {
		var rows [][]string
		for _, u := range all {
			rows = append(rows, []string{u.Name, strings.Join(u.Secrets, ", "), rights(&u)})
		}
		return text.Table(cmd.OutOrStdout(), []string{"USER", "SECRETS", "RIGHTS"}, rows)
	})
}
