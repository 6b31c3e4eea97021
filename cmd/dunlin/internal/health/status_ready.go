package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

const (
	// readyPath is the Helm chart's default probe.
	readyPath    = "/readyz?data=true&quorum_once=true"
	readyTimeout = 5 * time.Second
	readyBodyMax = 4 << 10
)

// readiness is the result of "dunlin status --ready".
type readiness struct {
	Ready   bool     `json:"ready"`
	Unready []string `json:"unready,omitempty"`
}

// checkReady fails unless the node is ready. None of its errors has the exit code 2, which Docker
// reserves in a health check.
func checkReady(cmd *cobra.Command, flags *cli.AdminCommand) error {
	url, login, err := flags.Port.ResolveAnonymous()
	if err != nil {
		return err
	}
	if _, err := client.NewAdmin(url, login, ""); err != nil { // for its check of the address
		return err
	}
	result, err := probeReady(cmd.Context(), url, nodehttp.Login(login))
	if err != nil {
		return err
	}
	if err := flags.Output.Print(cmd, result, result.print); err != nil || result.Ready {
		return err
	}
	return cli.Reported(errors.New("the node is not ready"))
}

func (r readiness) print(out io.Writer) error {
	line := "ready"
	if !r.Ready {
		line = "NOT READY: " + text.Plain(strings.Join(r.Unready, "; "))
	}
	_, err := fmt.Fprintln(out, line)
	return err
}

func probeReady(ctx context.Context, url string, login nodehttp.Login) (readiness, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(url, "/")+readyPath, nil)
	if err != nil {
		return readiness{}, err
	}
	trust, err := login.Trust()
	if err != nil {
		return readiness{}, err
	}
	pool := trust.Pool("")
	defer pool.CloseIdleConnections()
	resp, err := pool.RoundTrip(req) // a redirect is not followed: it would lead to another node
	if err != nil {
		return readiness{}, fmt.Errorf("%s does not respond: %w", url, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, readyBodyMax))
	if err != nil {
		return readiness{}, fmt.Errorf("read the response of %s: %w", url, err)
	}
	lines := strings.TrimSpace(string(body))
	switch {
	case resp.StatusCode == http.StatusOK && lines == "ready":
		return readiness{Ready: true}, nil
	case resp.StatusCode == http.StatusServiceUnavailable:
		return readiness{Unready: strings.Split(lines, "\n")}, nil
	}
	return readiness{}, fmt.Errorf("the response of %s (%d) is not that of a node's admin port", url, resp.StatusCode)
}
