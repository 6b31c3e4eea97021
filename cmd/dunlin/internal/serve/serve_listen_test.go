package serve

import (
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type idleListener struct{ net.Listener }

func (idleListener) Close() error { return nil }

func TestServeWaitsForTheNameThatItListensOn(t *testing.T) {
	for _, c := range []struct {
		host        string
		err         error
		lasts, want time.Duration
	}{
		{"late.example", &net.DNSError{IsNotFound: true}, 10 * time.Second, 10 * time.Second},
		{"stale.example", syscall.EADDRNOTAVAIL, 30 * time.Second, 30 * time.Second},
		{"misspelled.example", &net.DNSError{IsNotFound: true}, time.Hour, listenPatience},
		{"forbidden.example", syscall.EACCES, time.Hour, 0},
		{"10.0.0.1", syscall.EADDRNOTAVAIL, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			listen := func(string) (net.Listener, error) {
				if time.Since(began) < c.lasts {
					return nil, &net.OpError{Op: "listen", Err: c.err}
				}
				return idleListener{}, nil
			}
			err := awaitListenHost(t.Context(), c.host, listen, slog.New(slog.DiscardHandler))
			if err != nil || time.Since(began) != c.want {
				t.Errorf("%s: %v after %s, want %s", c.host, err, time.Since(began), c.want)
			}
		})
	}
}
