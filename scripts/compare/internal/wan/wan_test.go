package wan

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	first, second = "198.18.0.1", "198.18.0.2"
	roundTrip     = 10 * time.Millisecond
)

func newPair(t *testing.T) *Network {
	n, err := New([]string{first, second}, func(_, _ int) time.Duration { return roundTrip })
	if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}

// A busy machine can only lengthen a round trip, so the test has no upper limit.
func TestNoPacketArrivesEarly(t *testing.T) {
	times, err := newPair(t).RoundTrips(t.Context(), first, second, 5)
	if err != nil || slices.Min(times) < roundTrip {
		t.Errorf("round trips of %v, %v", times, err)
	}
}

func TestAStreamArrivesIntact(t *testing.T) {
	n := newPair(t)
	var listener net.Listener
	err := n.Enter(second, func() (err error) {
		listener, err = net.Listen("tcp4", second+":0")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	sender, err := n.dialFrom(t.Context(), first, "tcp4", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	sent := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	var sending errgroup.Group
	sending.Go(func() error {
		_, err := sender.Write(sent)
		return errors.Join(err, sender.Close())
	})
	receiver, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = receiver.Close() }()
	got, err := io.ReadAll(receiver)
	if err := errors.Join(err, sending.Wait()); err != nil || !bytes.Equal(got, sent) || n.Dropped() > 0 {
		t.Errorf("%d of %d bytes have arrived, and %d packets were dropped: %v", len(got), len(sent), n.Dropped(), err)
	}
}

func TestOnlyOwnHostsAreDialed(t *testing.T) {
	if _, err := newPair(t).DialContext(t.Context(), "tcp", "198.18.0.3:1"); err == nil {
		t.Error("an address without a host was dialed")
	}
}
