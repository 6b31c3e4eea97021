package kv

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/event"
)

// lifetimeFlags are --ttl and --expires.
type lifetimeFlags struct {
	ttl     time.Duration
	expires string
}

func (f *lifetimeFlags) add(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.ttl, "ttl", 0, "delete the value after this time, such as 1h; 0 keeps it")
	cmd.Flags().StringVar(&f.expires, "expires", "", "delete the value at this `TIME`, in RFC 3339, or never")
}

// read returns the ttl of a put, and the Expires of its value.
func (f *lifetimeFlags) read(cmd *cobra.Command) (ttl time.Duration, expires time.Time, err error) {
	switch {
	case !cmd.Flags().Changed("expires"):
		return f.ttl, expires, nil
	case cmd.Flags().Changed("ttl"):
		return 0, expires, cli.Usage(errors.New("give --ttl or --expires, not both"))
	case f.expires == "never":
		return 0, expires, nil
	}
	expires, err = event.ParseTime(f.expires)
	if err != nil { // that error would advise options which this command lacks
		return 0, expires, cli.Usage(fmt.Errorf("--expires is %q: give a time in RFC 3339, or never; for a duration such as 30m, use --ttl", f.expires))
	}
	return client.KeepExpiry, expires, nil
}

// expiresJSON is nil if the expiry is unknown, since null means never.
func expiresJSON(v client.Value) json.RawMessage {
	switch {
	case v.ExpiryUnknown:
		return nil
	case v.Expires.IsZero():
		return json.RawMessage("null")
	}
	return fmt.Appendf(nil, "%q", event.AppendTime(nil, v.Expires))
}
