package transport

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// TestFewHandshakesAtOnce: of many peers that are slow to shake hands only a few are dialled at a
// time, and those that never respond do not keep the others waiting for their whole timeout.
func TestFewHandshakesAtOnce(t *testing.T) {
	cluster(t, func(x *fixture) {
		a := x.add(1)
		a.env.Logger = slog.New(slog.DiscardHandler)
		var dialled atomic.Int32
		a.env.Dial = func(context.Context, string) (net.Conn, error) {
			dialled.Add(1)
			ours, theirs := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, theirs) }() // until ours is closed
			return ours, nil
		}
		x.run(a)
		var peers []Peer
		for n := range byte(30) {
			peers = append(peers, Peer{id(2 + n), fmt.Sprint("slow-", n, ":7481")})
		}
		a.SetPeers(peers)
		time.Sleep(handshakeHold / 2)
		for round := 1; round <= 3; round++ {
			if got := int(dialled.Load()); got != round*dialsMax {
				t.Errorf("%d peers are dialled in round %d", got, round)
			}
			time.Sleep(handshakeHold)
		}
	})
}
