package users

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/input/units"
)

func newUserLimit() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "limit NAME --write-rate RATE",
		Short: "Limit how fast a user writes through each node",
		Long: `Limit how fast a user writes through each node, by HTTP and CQL together.

The limit counts rows with their keys, before compression and replication, as the
metric dunlin_user_written_bytes_total does. Beyond the limit a request waits for up
to a second, and is then refused with an error that tells its client to retry.`,
		Example: "  dunlin user limit tugs --write-rate 5MB\n  dunlin user limit tugs --write-rate unlimited",
		Args:    cobra.ExactArgs(1),
	}
	rate := cmd.Flags().String("write-rate", "", "`RATE` in bytes per second on each node, such as 5MB, or unlimited")
	change := client.UserChange{Change: access.Change{Kind: access.SetLimit}}
	return cli.Asking(cmd, "text", func(c *client.Admin, args []string) (done client.AccessChanged, err error) {
		change.Name = args[0]
		change.WriteRate, err = parseWriteRate(*rate)
		if err != nil {
			return done, cli.Usage(fmt.Errorf("--write-rate: %w", err))
		}
		return c.ChangeUser(cmd.Context(), change)
	}, func(_ io.Writer, done client.AccessChanged) error {
		printUserChange(cmd, &change, &done)
		return nil
	})
}

// parseWriteRate returns 0 for no limit.
func parseWriteRate(text string) (int64, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "":
		return 0, errors.New("give bytes per second, such as 5MB, or unlimited")
	case "unlimited", "none", "off":
		return 0, nil
	}
	rate, err := units.ParseRate(text)
	if err == nil && rate == 0 {
		return 0, errors.New(`0 is ambiguous: give unlimited to lift the limit, or stop all writes with "dunlin user revoke"`)
	}
	return rate, err
}

func writeLimit(u *client.User) string {
	if u.WriteRate == 0 {
		return "unlimited"
	}
	return units.FormatSize(u.WriteRate) + "/s per node"
}
