package users

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/input/textfile"
)

func newUserCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Manage users, passwords, permissions and limits",
		Long: `Users authenticate with a name and a password: by HTTP Basic, by CQL, or for this
command by DUNLIN_USER and DUNLIN_PASSWORD. Changes need a majority of the members,
and take effect at once, also on open connections.`,
		Example: `  dunlin user add tugs --append 'harbour/*' --read 'harbour/*'
  dunlin user list`,
	}
	cmd.AddCommand(
		newUserChange(access.AddUser, "Add a user, and show its password once", "tugs --append 'harbour/*' --read 'harbour/*'"),
		newUserChange(access.AddGrants, "Grant permissions to a user", "tugs --read 'weather/*' --write bucket:positions"),
		newUserChange(access.RevokeGrants, "Revoke permissions, exactly as they were granted", "tugs --read 'weather/*'"),
		newUserChange(access.AddSecret, "Rotate a password: add a second one, then remove the first with --drop-old", "tugs"),
		newUserChange(access.DropUser, "Remove a user", "tugs"),
		newUserLimit(),
		newUserList(),
	)
	return cmd
}

// userFlags are those of all changes of a user.
type userFlags struct {
	on                     [access.Admin][]string // by right
	administrator, monitor bool
	chosen, dropOld        bool
}

func newUserChange(kind access.Kind, short, example string) *cobra.Command {
	var flags userFlags
	cmd := &cobra.Command{Use: string(kind) + " NAME", Short: short, Example: fmt.Sprintf("  dunlin user %s %s", kind, example), Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	if kind != access.AddSecret && kind != access.DropUser {
		cmd.Long = short + ".\n\nWHAT is " + access.ScopeForms + ".\nA bucket is for the HTTP API, and table:dunlin.kv has all buckets, also in CQL.\nEach flag may be given several times."
		f.StringArrayVar(&flags.on[access.Read], "read", nil, "read, list and tail `WHAT`")
		f.StringArrayVar(&flags.on[access.Append], "append", nil, "add events to `WHAT`")
		f.StringArrayVar(&flags.on[access.Write], "write", nil, "add, overwrite and delete in `WHAT`")
		f.StringArrayVar(&flags.on[access.Define], "ddl", nil, "create, alter and drop `WHAT`, and the tables and types in it")
		f.BoolVar(&flags.monitor, "monitor", false, "read /metrics, as Prometheus does")
		f.BoolVar(&flags.administrator, "administrator", false, "all permissions on everything, and the admin API")
	}
	if kind == access.AddUser || kind == access.AddSecret {
		f.BoolVar(&flags.chosen, "password-stdin", false, "read the password from standard input; a generated one is safer")
	}
	if kind == access.AddSecret {
		cmd.Aliases = []string{"password"}
		cmd.Example = "  dunlin user secret tugs\n  dunlin user secret tugs --drop-old"
		f.BoolVar(&flags.dropOld, "drop-old", false, "remove the older of the two passwords")
	}
	var change client.UserChange
	return cli.Asking(cmd, "text", func(c *client.Admin, args []string) (done client.AccessChanged, err error) {
		if change, err = flags.change(kind, args[0], cmd.InOrStdin()); err != nil {
			return done, cli.Usage(err)
		}
		if err := checkFeatureLevel(cmd.Context(), c, change.Grants); err != nil {
			return done, err
		}
		if err := resolveGrants(cmd.Context(), c, &change); err != nil {
			return done, err
		}
		done, err = c.ChangeUser(cmd.Context(), change)
		if err == nil && kind != access.RevokeGrants {
			warnOfStreamScopes(cmd.Context(), c, slices.Concat(flags.on[:]...), cmd.ErrOrStderr())
		}
		return done, err
	}, func(_ io.Writer, done client.AccessChanged) error {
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
	if f.monitor {
		c.Grants = append(c.Grants, access.Monitoring())
	}
	if f.administrator {
		c.Grants = append(c.Grants, access.Administer())
	}
	if f.chosen {
		line, err := io.ReadAll(io.LimitReader(in, 2<<10))
		if err != nil {
			return c, fmt.Errorf("--password-stdin: %w", err)
		}
		c.Password = strings.TrimRight(string(textfile.Decode(line)), "\r\n")
		if c.Password == "" || !utf8.ValidString(c.Password) || strings.Contains(c.Password, "\x00") {
			return c, errors.New("--password-stdin: standard input has no password in UTF-8, or in UTF-16 with a byte order mark")
		}
	}
	return c, nil
}

// resolveGrants gives the tables and keyspaces of a change the catalog's spelling.
func resolveGrants(ctx context.Context, c *client.Admin, change *client.UserChange) error {
	var held []string // a permission can be revoked as it was granted, even if its table does not exist
	if change.Kind == access.RevokeGrants && slices.ContainsFunc(change.Grants, func(g access.Grant) bool { return cqlname.Ambiguous(nameOf(g.On)) }) {
		users, err := c.Users(ctx)
		if err != nil {
			return err
		}
		held = grantedNames(users, change.Name)
	}
	for i := range change.Grants {
		on := &change.Grants[i].On
		name, err := lookup.Name(ctx, c, nameOf(*on), held...)
		if err != nil {
			return err
		}
		if name != nameOf(*on) {
			on.Keyspace, on.Table, _ = strings.Cut(name, ".")
		}
	}
	return nil
}

// nameOf is the table of a scope, or its keyspace if it covers all tables.
func nameOf(s access.Scope) string {
	if s.Table == "" {
		return s.Keyspace
	}
	return s.Keyspace + "." + s.Table
}

func grantedNames(users []client.User, user string) (names []string) {
	for _, u := range users {
		if u.Name != user {
			continue
		}
		for _, g := range u.Grants {
			names = append(names, nameOf(g.On))
		}
	}
	return names
}

func printUserChange(cmd *cobra.Command, c *client.UserChange, done *client.AccessChanged) {
	out, loud := cmd.OutOrStdout(), cmd.ErrOrStderr()
	meanwhile := "keeps the old users and permissions"
	switch {
	case done.Secret != "":
		fmt.Fprintf(out, "%s  %s\n", c.Name, done.Secret)
		fmt.Fprintln(loud, "The password is not shown again.")
	case done.User == nil:
		fmt.Fprintf(out, "%s is dropped.\n", c.Name)
		meanwhile = "still accepts the user"
	case c.Kind == access.SetLimit:
		fmt.Fprintf(out, "The write rate of %s is now %s.\n", c.Name, writeLimit(done.User))
		meanwhile = "keeps the old limit"
	default:
		fmt.Fprintf(out, "%s has %s, and these permissions: %s\n", c.Name, text.Count(len(done.User.Secrets), "password", "passwords"), text.Plain(rights(done.User)))
	}
	if c.Kind == access.AddSecret {
		fmt.Fprintf(loud, "The old password stays valid until you run: dunlin user secret %s --drop-old\n", c.Name)
	}
	printUnreached(loud, done.Unreached, meanwhile)
	if !done.Protected {
		fmt.Fprintln(loud, `Authentication is off: anyone can read and write until you run "dunlin auth on".`)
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
		fmt.Fprintf(out, "%s is unreachable, and %s until it reconnects.\n", host, meanwhile)
	}
}

func newUserList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List users with their permissions and limits", Example: "  dunlin user list -o json", Args: cobra.NoArgs}
	return cli.Asking(cmd, "text", func(c *client.Admin, _ []string) ([]client.User, error) { return c.Users(cmd.Context()) }, func(out io.Writer, all []client.User) error {
		header := []string{"USER", "PASSWORDS", "PERMISSIONS"}
		if slices.ContainsFunc(all, func(u client.User) bool { return u.WriteRate != 0 }) {
			header = append(header, "WRITE RATE")
		}
		var rows [][]string
		for _, u := range all {
			row := []string{u.Name, strings.Join(u.Secrets, ", "), rights(&u), writeLimit(&u)}
			rows = append(rows, row[:len(header)])
		}
		return text.Table(out, header, rows)
	})
}
