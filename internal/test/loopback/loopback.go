// Package loopback gives tests addresses that no other test on the machine has, in any process.
//
// A reservation is a listening socket, so it needs no root, and it ends with its process.
// Only Linux has these addresses. Elsewhere, a test that asks for one is skipped.
package loopback

import (
	"crypto/rand"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// reservationPort is no port of a node, and lies below those that the kernel picks.
const reservationPort = 7479

// The last three bytes of an address lie in this range. So all addresses are equally long:
// none is a prefix of another, and a command wraps its output the same way in each run.
const (
	lowestByte = 101
	byteValues = 154
)

// Hosts returns consecutive addresses, which are the test's until it ends.
func Hosts(t testing.TB, count int) []string {
	t.Helper()
	if count > byteValues {
		t.Fatalf("a block has %d addresses, and not %d", byteValues, count)
	}
	address := randomBlock()
	for !tryReserve(t, address.String()) {
		address = randomBlock()
	}
	hosts := make([]string, count)
	for i := range hosts {
		hosts[i], address = address.String(), address.Next()
	}
	return hosts
}

// Host returns one address, which is the test's until it ends.
func Host(t testing.TB) string {
	t.Helper()
	return Hosts(t, 1)[0]
}

// Reserve waits until no other test has reserved an address, and keeps it until the test ends.
// It is for tests that cannot choose, and their addresses must lie in 127.0.0.0/16.
func Reserve(t testing.TB, host string) {
	t.Helper()
	for poll := time.Tick(100 * time.Millisecond); !tryReserve(t, host); {
		<-poll
	}
}

// randomBlock returns the first address of a block.
// The lowest free block would be reused at once, while idle connections to its last nodes remain.
func randomBlock() netip.Addr {
	var random [2]byte
	_, _ = rand.Read(random[:]) // it never fails
	return netip.AddrFrom4([4]byte{127, lowestByte + random[0]%byteValues, lowestByte + random[1]%byteValues, lowestByte})
}

func tryReserve(t testing.TB, host string) bool {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has further loopback addresses")
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(reservationPort)))
	if errors.Is(err, syscall.EADDRINUSE) {
		return false
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return true
}
