package kv

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

func newKVCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "kv", Short: "Put, get, list and delete values by bucket and key",
		Example: "  dunlin kv put settings colour blue\n  dunlin kv get settings colour",
	}
	cmd.AddCommand(newKVPut(), newKVGet(), newKVList(), newKVDelete())
	return cmd
}

func newKVPut() *cobra.Command {
	var nodes cli.HTTPFlag
	var level, contentType string
	var lifetime lifetimeFlags
	var conditions cli.ConditionFlags
	cmd := &cobra.Command{
		Use:   "put BUCKET KEY VALUE|-",
		Short: "Store a value, from the command line or (-) from standard input",
		Long: `Store a value, from the command line or (-) from standard input.

Without --ttl or --expires the value is permanent, even if the one that it replaces would
have expired. To keep an expiry, give --expires the time that "dunlin kv get -o json" shows.

With --if-match or --if-none-match it prints the new version. "dunlin kv get -o json"
shows the current one.
` + cli.ConditionHelp,
		Example: `  dunlin kv put settings colour blue
  dunlin kv put pages index - --content-type text/html < index.html
  dunlin kv put cache token x --ttl 1h
  dunlin kv put cache token y --expires 2040-01-02T03:04:05Z
  dunlin kv put leases backup host-1 --ttl 30s --if-none-match`,
		Args: cobra.ExactArgs(3), // a value that was forgotten must not become an empty one
		RunE: func(cmd *cobra.Command, args []string) error {
			condition, err := conditions.Condition(cmd, level)
			if err != nil {
				return err
			}
			ttl, expires, err := lifetime.read(cmd)
			if err != nil {
				return err
			}
			return nodes.With(cmd, func(c *client.Client) (err error) {
				v := client.Value{ContentType: contentType, Expires: expires}
				if args[2] != "-" {
					v.Data = []byte(args[2])
				} else if v.Data, err = readValue(cmd.InOrStdin()); err != nil {
					return err
				}
				if condition == nil {
					return c.Put(cmd.Context(), args[0], args[1], v, ttl, level)
				}
				if v, err = c.PutIf(cmd.Context(), args[0], args[1], v, ttl, *condition); err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), v.Version)
				return err
			})
		},
	}
	nodes.Add(cmd)
	cli.AddLevelFlag(cmd, "w", &level)
	conditions.AddMatch(cmd, "store only if the current value has this `VERSION`; * is any")
	conditions.AddNoneMatch(cmd, "store only if the key does not exist")
	lifetime.add(cmd)
	cmd.Flags().StringVar(&contentType, "content-type", "", "media type, stored and returned with the value")
	return cmd
}

// valueBytesMax is the most that limits.value_bytes can be set to.
const valueBytesMax = 16 << 20

// readValue stops reading at a size that no node accepts.
func readValue(in io.Reader) ([]byte, error) {
	value, err := io.ReadAll(io.LimitReader(in, valueBytesMax+1))
	if len(value) > valueBytesMax {
		return nil, fmt.Errorf("nothing was stored: the value is larger than %d MiB, the most that limits.value_bytes can allow: split it", valueBytesMax>>20)
	}
	return value, err
}

func newKVGet() *cobra.Command {
	var nodes cli.HTTPFlag
	var level string
	var output cli.OutputFlag
	cmd := &cobra.Command{
		Use:   "get BUCKET KEY",
		Short: "Print a value as it was stored",
		Long: `Print a value as it was stored.

With -o json, "expires" is a time, or null for a permanent value. It is absent if the node
runs release 0.8, which tells no expiry.`,
		Example: "  dunlin kv get settings colour\n  dunlin kv get pages index --r all > index.html\n  dunlin kv get leases backup --r serial -o json",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return nodes.With(cmd, func(c *client.Client) error {
				v, err := c.Get(cmd.Context(), args[0], args[1], level)
				if err != nil {
					return err
				}
				out := cmd.OutOrStdout()
				if output.JSON() {
					return cli.PrintJSON(out, struct {
						Value       []byte          `json:"value"` // base64
						ContentType string          `json:"content_type"`
						Timestamp   int64           `json:"timestamp"`
						Version     string          `json:"version"`
						Expires     json.RawMessage `json:"expires,omitzero"`
					}{v.Data, v.ContentType, v.Timestamp, v.Version, expiresJSON(v)})
				}
				if _, err := out.Write(v.Data); err != nil {
					return err
				}
				if n := len(v.Data); cli.OutIsTerminal() && n > 0 && v.Data[n-1] != '\n' {
					fmt.Fprintln(out)
				}
				return nil
			})
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "raw", "json")
	cli.AddLevelFlag(cmd, "r", &level, cli.SerialLevels...)
	return cmd
}

func newKVDelete() *cobra.Command {
	var nodes cli.HTTPFlag
	var level string
	var conditions cli.ConditionFlags
	var approval consent.Flags
	cmd := &cobra.Command{
		Use:   "delete BUCKET KEY",
		Short: "Delete a value",
		Long: `Delete a value. A tombstone hides it at once, and the nodes free its space later.
This is not an erasure: the bytes may remain in data files and logs. Only streams
can be erased with a confirmation, by "dunlin stream erase --wait".

On a terminal the command describes the value and asks first, unless --yes is given.

` + cli.ConditionHelp,
		Example: "  dunlin kv delete settings colour",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			condition, err := conditions.Condition(cmd, level)
			if err != nil {
				return err
			}
			return nodes.With(cmd, func(c *client.Client) error {
				if approval.Previews(cmd) {
					err := approval.Approve(cmd, consent.Deletion{
						Target:   nodes.Target(cmd.Context(), c),
						Loss:     consent.Linef("The key %q of the bucket %q %s.", args[1], args[0], describeValue(cmd.Context(), c, args[0], args[1], level)),
						Question: "Delete it? This cannot be undone.",
					})
					if err != nil {
						return err
					}
				}
				if condition == nil {
					return c.Delete(cmd.Context(), args[0], args[1], level)
				}
				return c.DeleteIf(cmd.Context(), args[0], args[1], *condition)
			})
		},
	}
	approval.Add(cmd, "what would be deleted")
	conditions.AddMatch(cmd, "delete only if the current value has this `VERSION`; * is any")
	nodes.Add(cmd)
	cli.AddLevelFlag(cmd, "w", &level)
	return cmd
}

// describeValue never fails, since a user may be allowed to delete a value but not to read it.
func describeValue(ctx context.Context, c *client.Client, bucket, key, writeLevel string) string {
	ctx, cancel := context.WithTimeout(ctx, cli.LookTimeout)
	defer cancel()
	v, err := c.Get(ctx, bucket, key, cli.ReadLevel(writeLevel))
	switch {
	case cli.HasStatus(err, http.StatusNotFound):
		return "has no value"
	case err != nil:
		return "could not be read: " + text.Plain(err.Error())
	}
	return fmt.Sprintf("has a value of %s, written at %s", text.Bytes(uint64(len(v.Data))), text.Time(new(time.UnixMicro(v.Timestamp))))
}
