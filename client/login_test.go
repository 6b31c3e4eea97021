package client

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// selfSigned returns a server's configuration, and the CA file that trusts it.
func selfSigned(t *testing.T, ip string) (*tls.Config, []byte) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(ip)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	return config, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func TestClientsFollowTheirCAFile(t *testing.T) {
	old, oldCA := selfSigned(t, "127.0.0.1")
	next, nextCA := selfSigned(t, "127.0.0.1")
	elsewhere, elsewhereCA := selfSigned(t, "127.31.0.9")
	var serving atomic.Pointer[tls.Config]
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") }))
	node.Config.ErrorLog = log.New(io.Discard, "", 0)
	node.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return serving.Load(), nil }}
	node.StartTLS()
	defer node.Close()

	dir := t.TempDir()
	write := func(text []byte) {
		if err := os.WriteFile(filepath.Join(dir, "ca.pem"), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(oldCA)
	t.Chdir(dir)
	t.Setenv(CAVariable, "ca.pem")
	login, loginErr := LoginFromEnvironment()
	t.Chdir(t.TempDir()) // a relative path must keep its meaning
	c, clientErr := New(Config{Nodes: []string{node.URL}, Login: login, Attempts: 1})
	admin, adminErr := NewAdmin(node.URL, login, "")
	if err := errors.Join(loginErr, clientErr, adminErr); err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct {
		name    string
		serves  *tls.Config
		file    []byte
		trusted bool
	}{
		{"an unknown CA", next, oldCA, false},
		{"an empty file", next, nil, false},
		{"a half-written file", next, nextCA[:100], false},
		{"a certificate for another host", elsewhere, elsewhereCA, false},
		{"the old CA after all those", old, nil, true},
		{"the new CA", next, nextCA, true},
		{"the new CA, once it is known", next, nil, true},
		{"the replaced CA", old, nextCA, false},
	} {
		serving.Store(step.serves)
		write(step.file)
		_, clientErr = c.Get(t.Context(), "b", "k", "")
		_, adminErr = admin.Status(t.Context())
		for _, err := range []error{clientErr, adminErr} {
			untrusted := errors.As(err, new(*tls.CertificateVerificationError))
			if (step.trusted && err != nil) || (!step.trusted && !untrusted) {
				t.Errorf("%s: %v", step.name, err)
			}
		}
	}
}
