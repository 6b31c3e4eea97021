package serve

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	// The node's state is polled often while systemd waits for it, and seldom afterwards.
	startingPoll  = 100 * time.Millisecond
	servingPoll   = 5 * time.Second
	notifyTimeout = 5 * time.Second
)

// supervised is what systemd is told about.
type supervised interface {
	Serving() bool
	Unready() []string
}

// notifySystemd reports a node's state to the socket of sd_notify(3), if there is one, until ctx
// ends or stop is called. stop waits for the last message.
//
// READY=1 means that the node serves, not that it has a quorum. Otherwise the first node to boot
// after a power cut would block "systemctl start" until others are up. The status line has the
// reasons of /readyz.
func notifySystemd(ctx context.Context, socket string, n supervised, log *slog.Logger) (stop func()) {
	if socket == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() { reportState(ctx, socket, n, log) })
	return func() {
		cancel()
		reporter.Wait()
	}
}

func reportState(ctx context.Context, socket string, n supervised, log *slog.Logger) {
	sent := ""
	warned := false
	for {
		serving := n.Serving()
		state := systemdState(serving, n.Unready())
		if state != sent {
			err := sendDatagram(socket, state)
			if err == nil {
				sent = state
			} else if !warned {
				log.Warn("could not notify systemd; retrying", "socket", socket, "error", err)
				warned = true
			}
		}
		pause := startingPoll
		if serving {
			pause = servingPoll
		}
		if conc.Sleep(ctx, pause) != nil {
			_ = sendDatagram(socket, "STOPPING=1\nSTATUS=stopping") // systemd sees the exit in any case
			return
		}
	}
}

func systemdState(serving bool, unready []string) string {
	status := "ready"
	if len(unready) > 0 {
		// A reason may quote a peer, and a line break would begin another assignment.
		status = "not ready: " + strings.Join(strings.Fields(strings.Join(unready, "; ")), " ")
	}
	if serving {
		return "READY=1\nSTATUS=" + status
	}
	return "STATUS=" + status
}

// sendDatagram connects for each message, because systemd replaces its socket when it re-executes.
// Like systemd, package net takes a leading @ for the abstract namespace.
func sendDatagram(socket, message string) error {
	conn, err := net.DialTimeout("unixgram", socket, notifyTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
