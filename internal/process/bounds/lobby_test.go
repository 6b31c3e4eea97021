package bounds

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// TestLobbyIsFair: the address that has most places loses one.
func TestLobbyIsFair(t *testing.T) {
	var out []string
	l := NewLobby(3, func(a net.Addr) { out = append(out, a.String()) })
	enter := func(from string) *Guest { return l.Enter(addressed{from}) }
	member := enter("10.0.0.1:1")
	enter("10.0.0.9:1")
	for _, port := range []string{"2", "3", "4"} {
		enter("10.0.0.9:" + port)
	}
	other := enter("10.0.0.2:1")
	if got := strings.Join(out, " "); got != "10.0.0.9:1 10.0.0.9:2 10.0.0.9:3" {
		t.Errorf("out are %s", got)
	}
	member.Leave()
	member.Leave()
	other.Leave()
	if l.Len() != 1 {
		t.Errorf("%d guests", l.Len())
	}
}

// TestLobbyCountsNetworks: a machine may have as many addresses as it likes.
func TestLobbyCountsNetworks(t *testing.T) {
	var out []string
	l := NewLobby(5, func(a net.Addr) { out = append(out, a.String()) })
	for _, from := range []string{"[2001:db8:1::1]:1", "10.0.0.1:1", "10.0.0.2:1", "[2001:db8:9::1]:1", "[2001:db8:9::2]:1", "[2001:db8:9::3]:1", "[2001:db8:9::4]:1", "10.0.0.2:2", "10.0.0.2:3"} {
		l.Enter(addressed{from})
	}
	if got := strings.Join(out, " "); got != "[2001:db8:9::1]:1 [2001:db8:9::2]:1 [2001:db8:9::3]:1 10.0.0.2:1" {
		t.Errorf("out are %s", got)
	}
}

// addressed is a connection that only has an address.
type addressed struct{ from string }

func (a addressed) RemoteAddr() net.Addr           { return hostname(a.from) }
func (addressed) LocalAddr() net.Addr              { return hostname("here") }
func (addressed) Read([]byte) (int, error)         { return 0, io.EOF }
func (addressed) Write(b []byte) (int, error)      { return len(b), nil }
func (addressed) Close() error                     { return nil }
func (addressed) SetDeadline(time.Time) error      { return nil }
func (addressed) SetReadDeadline(time.Time) error  { return nil }
func (addressed) SetWriteDeadline(time.Time) error { return nil }

type hostname string

func (hostname) Network() string  { return "memory" }
func (a hostname) String() string { return string(a) }
