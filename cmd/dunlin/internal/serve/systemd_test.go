//go:build linux

package serve

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// nodeWithoutQuorum is never ready, even once it serves.
type nodeWithoutQuorum struct{ serving atomic.Bool }

func (n *nodeWithoutQuorum) Serving() bool { return n.serving.Load() }

func (n *nodeWithoutQuorum) Unready() []string {
	return []string{"no quorum", "a peer says\nMAINPID=1"}
}

func TestSystemdIsNotified(t *testing.T) {
	for _, socket := range []string{filepath.Join(t.TempDir(), "notify"), fmt.Sprint("@dunlin-test-", os.Getpid())} {
		systemd, err := net.ListenPacket("unixgram", socket)
		if err != nil {
			t.Fatal(err)
		}
		defer systemd.Close()
		if err := systemd.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		expect := func(want string) {
			t.Helper()
			message := make([]byte, 1024)
			n, _, err := systemd.ReadFrom(message)
			if got := string(message[:n]); got != want || err != nil {
				t.Fatalf("got %q, %v; want %q", got, err, want)
			}
		}

		var n nodeWithoutQuorum
		ctx, cancel := context.WithCancel(t.Context())
		stop := notifySystemd(ctx, socket, &n, slog.New(slog.DiscardHandler))
		const status = "STATUS=not ready: no quorum; a peer says MAINPID=1"
		expect(status)
		n.serving.Store(true)
		expect("READY=1\n" + status)
		cancel()
		expect("STOPPING=1\nSTATUS=stopping")
		stop()
	}
}
