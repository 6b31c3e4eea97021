// Package users has the commands that protect a cluster: user, auth and ca.
package users

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newUserCommand(), newAuthCommand(), newCACommand()}
}
