package serve

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// listenPatience outlasts the caches of cluster DNS, and still lets a misspelled name fail.
const listenPatience = 2 * time.Minute

// awaitListenHost waits while listen.host is a name that DNS does not know, or that has another
// machine's address: the record of a new machine or pod may be late. Opening the node reports
// whatever is still wrong afterwards. The error is ctx's.
func awaitListenHost(ctx context.Context, host string, listen func(address string) (net.Listener, error), log *slog.Logger) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	deadline := time.Now().Add(listenPatience)
	for first := true; time.Now().Before(deadline); first = false {
		l, err := listen(net.JoinHostPort(host, "0"))
		if err == nil {
			_ = l.Close() // it has accepted nothing
			return nil
		}
		if !errors.As(err, new(*net.DNSError)) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			return nil
		}
		if first {
			log.Warn("waiting for DNS to give listen.host an address of this machine; check that name", "host", host, "limit", listenPatience, "error", err)
		}
		if err := conc.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
