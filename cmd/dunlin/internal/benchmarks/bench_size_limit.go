package benchmarks

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/bench/headroom"
)

// guardSizeLimit refuses a load for which a size limit leaves no room, and has the guard watch any other.
func (t *benchTarget) guardSizeLimit(cmd *cobra.Command, ports []string) error {
	transport, err := nodehttp.Login(t.Login).Transport()
	if err != nil {
		return err
	}
	cfg := headroom.Config{
		Nodes: t.urls, Transport: transport, Login: nodehttp.Login(t.Login),
		Cleanup: "To remove the events of all runs: dunlin stream erase --prefix bench/",
	}
	if len(ports) == 0 {
		ports = cli.AdminPortsBeside(t.urls, t.Login)
	}
	for _, url := range ports {
		// A port that cannot take the login is of no use. Without a size limit, none is needed.
		if port, err := client.NewAdmin(url, t.Login, ""); err == nil {
			cfg.Admins = append(cfg.Admins, port)
		}
	}
	if t.guard, err = headroom.New(cmd.Context(), cfg); err != nil {
		return err
	}
	if notice := t.guard.Notice(); notice != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), notice)
	}
	return nil
}

// Append writes a batch, unless the guard refuses it.
func (t *benchTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	bytes := 0
	for _, d := range data {
		bytes += len(d)
	}
	if err := t.guard.Admit(len(data), bytes); err != nil {
		return 0, err
	}
	return t.Nodes.Append(ctx, stream, data)
}
