package nodehttp

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const (
	dialTimeout = 2 * time.Second
	// handshakeTimeout ends a handshake with a hung node, which net/http lets outlive its request.
	handshakeTimeout = 30 * time.Second
)

// dial connects to a name or an address. Its timeout does not count a lookup.
var dial = resolver.System.Dialer((&net.Dialer{Timeout: dialTimeout}).DialContext)

// Trust holds the CAs of a login, and follows their file through a rotation.
type Trust struct {
	file  string                        // empty: the CAs never change
	roots atomic.Pointer[x509.CertPool] // nil: those of the system
}

// Trust parses the login's CA.
func (l Login) Trust() (*Trust, error) {
	if l.CA == nil {
		return &Trust{}, nil
	}
	roots := parseRoots(l.CA)
	if roots == nil {
		return nil, errors.New(`client: the CA file contains no PEM certificate: use the output of "dunlin ca"`)
	}
	t := &Trust{file: l.CASource}
	t.roots.Store(roots)
	return t, nil
}

// parseRoots returns nil if the text has no certificate.
func parseRoots(text []byte) *x509.CertPool {
	// It replaces what is invalid, and never fails. Package textfile would burden every program with its decompressors.
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	text = bytes.ReplaceAll(text, []byte("\ufeff"), nil) // of concatenated files
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil
	}
	return roots
}

// FixedPool makes a connection pool that keeps the present CAs. Its owner may change any field.
func (t *Trust) FixedPool() *http.Transport {
	pool := &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 1024, IdleConnTimeout: 90 * time.Second}
	if roots := t.roots.Load(); roots != nil {
		pool.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	return pool
}

// Pool makes a connection pool that follows the CA file. An empty serverName stands for each URL's host.
func (t *Trust) Pool(serverName string) *http.Transport {
	pool := t.FixedPool()
	pool.DialTLSContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address) // net/http has joined them
		return t.dialTLS(ctx, address, cmp.Or(serverName, host))
	}
	return pool
}

// dialTLS connects to a node. After a certificate error, it tries the CAs that the file has now.
// They replace the old ones only if they verify the node, so a half-written file does no harm.
func (t *Trust) dialTLS(ctx context.Context, address, serverName string) (net.Conn, error) {
	old := t.roots.Load()
	conn, err := handshake(ctx, address, serverName, old)
	if !errors.As(err, new(*tls.CertificateVerificationError)) {
		return conn, err
	}
	roots := t.readFile()
	if roots == nil || roots.Equal(old) {
		return nil, err
	}
	conn, err = handshake(ctx, address, serverName, roots)
	if err == nil {
		t.roots.CompareAndSwap(old, roots)
	}
	return conn, err
}

// readFile returns nil if the file has no certificate at present.
func (t *Trust) readFile() *x509.CertPool {
	info, err := os.Stat(t.file)
	if err != nil || !info.Mode().IsRegular() { // a second read of a pipe could block for ever
		return nil
	}
	text, err := os.ReadFile(t.file)
	if err != nil {
		return nil
	}
	return parseRoots(text)
}

func handshake(ctx context.Context, address, serverName string, roots *x509.CertPool) (net.Conn, error) {
	plain, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn := tls.Client(plain, &tls.Config{RootCAs: roots, ServerName: serverName})
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}
