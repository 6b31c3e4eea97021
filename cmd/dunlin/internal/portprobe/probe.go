// Package portprobe checks that a port is the listener of Dunlin that its number suggests. Only then
// may a command use another port of that host: beside a forwarded port, another cluster may listen.
//
// A probe sends no credentials. It works with protected clusters, whose client ports also accept plain text.
package portprobe

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"

	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// Listener is a kind of port of a node.
type Listener int

// The listeners that a probe can recognize.
const (
	Internode Listener = iota + 1
	Gossip
	Admin
	CQL
)

// signatures are what each listener sends. The Python and Node clients match the same bytes, so they
// must never change. TestOtherPortsLeadToTheNode in internal/test/e2e pins them.
var signatures = map[Listener][]byte{
	Internode: []byte("\x02\x01\x01\x30\x05\x06\x03\x2b\x65\x70\x30\x00"), // DER: serial 1, Ed25519, no issuer
	Gossip:    []byte("this port is for gossip"),
	Admin:     []byte("This is the admin port of a Dunlin node"),
	CQL:       []byte("the lowest supported version is 3 and the greatest is 5"),
}

// Result is what a probe has found.
type Result int

const (
	// Unknown means no response, as from a stopped node or a dead port forward.
	Unknown Result = iota
	// Confirmed means that the expected listener has responded.
	Confirmed
	// Other means that something else has responded.
	Other
)

const (
	timeout     = 2 * time.Second
	responseMax = 1024
)

var dial = resolver.System.Dialer(new(net.Dialer).DialContext)

// Probe asks what listens at HOST:PORT.
func Probe(ctx context.Context, address string, expected Listener) Result {
	resolver.System.Await(ctx, address)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response := exchange(ctx, address, "GET / HTTP/1.0\r\n\r\n")
	switch {
	case len(response) > 0:
	case expected == Gossip:
		response = exchange(ctx, address, "\x16") // the first byte of TLS; more would cause a reset
	case expected == Internode:
		response = certificate(ctx, address)
	}
	switch {
	case len(response) == 0:
		return Unknown
	case bytes.Contains(response, signatures[expected]):
		return Confirmed
	}
	return Other
}

// exchange returns the start of the response to a request, if there is any.
func exchange(ctx context.Context, address, request string) []byte {
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := io.WriteString(conn, request); err != nil {
		return nil
	}
	response, _ := io.ReadAll(io.LimitReader(conn, responseMax)) // the bytes before an error count
	return response
}

// certificate returns a TLS server's certificate, if there is any.
func certificate(ctx context.Context, address string) []byte {
	plain, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	// No CA has signed an internode certificate, and this connection carries no data.
	conn := tls.Client(plain, &tls.Config{InsecureSkipVerify: true})
	defer conn.Close()
	if conn.HandshakeContext(ctx) != nil {
		return nil
	}
	return conn.ConnectionState().PeerCertificates[0].Raw
}
