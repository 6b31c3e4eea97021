package transport

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"sync"

	"github.com/dunlindb/dunlin/ring"
)

// Channel is a connection whose other end has proven that it has a key. Nobody between the
// ends can read or change what goes through it. Close ends it at once.
type Channel struct {
	net.Conn
	Key     ring.Key
	Binding [32]byte // a secret that the ends share with nobody else
}

// Handshake makes a channel of a new connection. The caller has set a deadline, and closes
// the connection if there is an error.
type Handshake interface {
	Dial(net.Conn) (*Channel, error)   // for the end that has dialled
	Accept(net.Conn) (*Channel, error) // for the other one
}

// TLS is the Handshake of a node with a key pair: TLS 1.3, in which both ends show a
// certificate that only carries the key. It has no name and no date, and nobody has signed
// it: who a key belongs to says the catalog.
type TLS struct{ config *tls.Config }

// NewTLS makes the certificate.
func NewTLS(key ed25519.PrivateKey) (*TLS, error) {
	blank := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, blank, blank, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("transport: create a certificate: %w", err)
	}
	return &TLS{&tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth:   tls.RequireAnyClientCert,
		// The standard checks are of names, dates and signatures, which do not exist here.
		InsecureSkipVerify:     true,
		VerifyConnection:       func(s tls.ConnectionState) error { _, err := keyOf(s); return err },
		SessionTicketsDisabled: true, // a resumed session would not show the key again
		// Small records at the beginning are for browsers.
		DynamicRecordSizingDisabled: true,
	}}, nil
}

func keyOf(s tls.ConnectionState) (ring.Key, error) {
	if len(s.PeerCertificates) > 0 {
		if key, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey); ok {
			return ring.Key(key), nil
		}
	}
	return ring.Key{}, errNoNodeKey
}

var (
	errNoNodeKey = errors.New("the peer presented no Ed25519 key")
	errWrongPort = errors.New("that address is not a node's internode port (7481 by default)")
)

// Dial implements Handshake.
func (h *TLS) Dial(c net.Conn) (*Channel, error) {
	under := newWide(c)
	channel, err := secured(under, tls.Client(under, h.config))
	if otherProtocol(err) {
		return nil, fmt.Errorf("%w: %w", errWrongPort, err)
	}
	return channel, err
}

// otherProtocol reports whether a dialled port has responded as no internode port does: without
// TLS, with an alert (a client port that has no certificate), or with a certificate for clients.
func otherProtocol(err error) bool {
	op, _ := errors.AsType[*net.OpError](err)
	alert := op != nil && op.Op == "remote error" // crypto/tls has no type for it
	return alert || errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, errNoNodeKey)
}

// Accept implements Handshake.
func (h *TLS) Accept(c net.Conn) (*Channel, error) {
	under := newWide(c)
	return secured(under, tls.Server(under, h.config))
}

// handshakeMax is the most that is read of somebody who has not proven a key yet; a node
// needs some 2 KiB.
const handshakeMax = 16 << 10

var errLongHandshake = fmt.Errorf("its handshake has more than %d bytes", handshakeMax)

func secured(under *wide, c *tls.Conn) (*Channel, error) {
	if err := c.Handshake(); err != nil {
		return nil, err
	}
	under.proven = true
	state := c.ConnectionState()
	key, err := keyOf(state)
	if err != nil {
		return nil, err
	}
	secret, err := state.ExportKeyingMaterial("EXPORTER-dunlin", nil, len(Channel{}.Binding))
	if err != nil {
		return nil, err
	}
	return &Channel{Conn: tlsConn{c, under}, Key: key, Binding: [32]byte(secret)}, nil
}

// tlsConn writes what it is given at once, and closes at once: TLS alone would wait for
// seconds to say goodbye to a peer that does not read. Where an end matters, frames say it.
type tlsConn struct {
	*tls.Conn
	under *wide
}

const (
	recordMax = 16 << 10 // bytes of plain text in a record of TLS
	wideMax   = 4 * recordMax
)

// Write implements net.Conn.
func (c tlsConn) Write(b []byte) (n int, err error) {
	if len(b) <= recordMax {
		return c.Conn.Write(b)
	}
	for len(b) > 0 && err == nil {
		part := b[:min(len(b), wideMax)]
		b = b[len(part):]
		var m int
		c.under.hold()
		m, err = c.Conn.Write(part)
		n += m
		err = errors.Join(err, c.under.flush())
	}
	return n, err
}

// Close implements net.Conn.
func (c tlsConn) Close() error { return c.under.Close() }

// wide is the connection under TLS, which reads and writes one record after the other: wide
// passes several on at once.
type wide struct {
	net.Conn
	in     *bufio.Reader
	early  int  // bytes that have been read before the handshake was over
	proven bool // it is over

	mu    sync.Mutex // guards the rest: TLS may have something to say of its own while it reads
	holds bool
	out   []byte
}

func newWide(c net.Conn) *wide { return &wide{Conn: c, in: bufio.NewReaderSize(c, 2*recordMax)} }

// Read implements net.Conn.
func (w *wide) Read(b []byte) (int, error) {
	if w.proven {
		return w.in.Read(b)
	}
	if w.early > handshakeMax {
		return 0, errLongHandshake
	}
	n, err := w.in.Read(b)
	w.early += n
	return n, err
}

// Write implements net.Conn.
func (w *wide) Write(b []byte) (int, error) {
	w.mu.Lock()
	if w.holds {
		w.out = append(w.out, b...)
		w.mu.Unlock()
		return len(b), nil
	}
	w.mu.Unlock()
	return w.Conn.Write(b)
}

// hold keeps what is written until flush.
func (w *wide) hold() {
	w.mu.Lock()
	w.holds = true
	w.mu.Unlock()
}

func (w *wide) flush() error {
	w.mu.Lock()
	out := w.out
	w.out, w.holds = w.out[:0], false
	w.mu.Unlock()
	_, err := w.Conn.Write(out)
	return err
}
