package network

import (
	"crypto/ed25519"
	"crypto/sha256"
	"io"
	"net"
	"slices"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/ring"
)

// Vouch is the transport.Handshake of a node on a network where nobody lies: each end says
// its key, and the other one believes it. TLS would cost every simulated hour real time, and
// has a test of its own.
func Vouch(key ed25519.PrivateKey) (transport.Handshake, error) {
	return vouched(key.Public().(ed25519.PublicKey)), nil
}

type vouched ring.Key

// Dial implements transport.Handshake.
func (v vouched) Dial(c net.Conn) (*transport.Channel, error) { return v.exchange(c) }

// Accept implements transport.Handshake.
func (v vouched) Accept(c net.Conn) (*transport.Channel, error) { return v.exchange(c) }

func (v vouched) exchange(c net.Conn) (*transport.Channel, error) {
	if _, err := c.Write(v[:]); err != nil {
		return nil, err
	}
	theirs := ring.Key{}
	if _, err := io.ReadFull(c, theirs[:]); err != nil {
		return nil, err
	}
	// Both ends know the same of their stream, and no other stream has it now.
	ends := []string{c.LocalAddr().String() + string(v[:]), c.RemoteAddr().String() + string(theirs[:])}
	slices.Sort(ends)
	return &transport.Channel{Conn: c, Key: theirs, Binding: sha256.Sum256([]byte(ends[0] + ends[1]))}, nil
}
