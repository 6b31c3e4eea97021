// Package users has the commands that protect a cluster: user, auth and ca.
// They talk to the admin port, and take no password as an argument, which other processes could read.
package users

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newUserCommand(), newAuthCommand(), newCACommand()}
}
