package client

import (
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const (
	clusterName     = "example.com" // httptest's certificate has it
	healthyAddress  = "127.31.0.1"
	faultyAddress   = "127.31.0.2"
	refusingAddress = "127.31.0.3"
)

func serveTLSAt(t *testing.T, address string, handler http.HandlerFunc) *httptest.Server {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("this system lacks further loopback addresses: %v", err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// clientOfName starts a healthy and a faulty node. Lookups give each of their results in turn.
func clientOfName(t *testing.T, cfg Config, faulty http.HandlerFunc, lookups ...[]string) *Client {
	t.Helper()
	healthy := serveTLSAt(t, healthyAddress+":0", func(w http.ResponseWriter, r *http.Request) {
		if host, _, _ := net.SplitHostPort(r.Host); host != clusterName || r.TLS.ServerName != clusterName {
			t.Errorf("Host is %q, and SNI is %q", r.Host, r.TLS.ServerName)
		}
		if body, _ := io.ReadAll(r.Body); len(body) == 0 && r.Method == http.MethodPost {
			t.Error("the request has lost its body")
		}
		w.Header().Set("Dunlin-Clock", "1")
		io.WriteString(w, `{"through":1,"after":"A"}`+"\n")
	})
	_, port, _ := net.SplitHostPort(healthy.Listener.Addr().String())
	serveTLSAt(t, faultyAddress+":"+port, faulty)
	cfg.Nodes = []string{clusterName + ":" + port}
	cfg.Login.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: healthy.Certificate().Raw})
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	setLookup(t, c, func(context.Context, string) (ips []netip.Addr, _ error) {
		for _, address := range lookups[0] {
			ips = append(ips, netip.MustParseAddr(address))
		}
		if len(lookups) > 1 {
			lookups = lookups[1:]
		}
		return ips, nil
	})
	return c
}

func setLookup(t *testing.T, c *Client, lookup resolver.LookupFunc) {
	names := resolver.New(lookup)
	t.Cleanup(names.Close)
	c.cfg.HTTP.Transport.(*nodehttp.Transport).Resolver = names
}

func respondUnavailable(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusServiceUnavailable)
}

func TestTheNextAttemptGoesToAnotherAddress(t *testing.T) {
	for name, faulty := range map[string]http.HandlerFunc{
		"unavailable": respondUnavailable,
		"hung":        func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"hung in its response": func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clientOfName(t, Config{Attempts: 2, Timeout: 2 * time.Second}, faulty, []string{faultyAddress, healthyAddress})
			if _, err := c.Get(t.Context(), "b", "k", ""); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestANameIsResolvedAgainAfterFailures(t *testing.T) {
	t.Parallel()
	c := clientOfName(t, Config{}, respondUnavailable, []string{faultyAddress}, []string{healthyAddress})
	if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err != nil {
		t.Error(err)
	}
}

// The system takes that long to leave a dead name server for the next.
func TestASlowLookupCostsNoAttempt(t *testing.T) {
	t.Parallel()
	c := clientOfName(t, Config{Attempts: 1, Timeout: time.Minute}, respondUnavailable, nil)
	setLookup(t, c, func(ctx context.Context, _ string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(healthyAddress)}, conc.Sleep(ctx, askTimeout+time.Second/2)
	})
	if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err != nil {
		t.Error(err)
	}
}

func TestARefusingAddressCostsNoAttempt(t *testing.T) {
	addresses := []string{refusingAddress, healthyAddress}
	c := clientOfName(t, Config{Attempts: 1}, respondUnavailable, addresses)
	if _, err := c.Load(t.Context(), oneLine(), LoadOptions{Stream: "s"}); err != nil {
		t.Errorf("a streamed body: %v", err)
	}
	c = clientOfName(t, Config{Attempts: 1}, respondUnavailable, addresses)
	if _, err := c.PutIf(t.Context(), "b", "k", Value{Data: []byte("v")}, 0, Condition{NoneMatch: true}); err != nil {
		t.Errorf("a conditional write: %v", err)
	}
}

func TestAnUnreachableNameLeavesNoDoubt(t *testing.T) {
	for _, addresses := range [][]string{nil, {refusingAddress}} {
		c := clientOfName(t, Config{Attempts: 1}, respondUnavailable, addresses)
		_, err := c.PutIf(t.Context(), "b", "k", Value{}, 0, Condition{NoneMatch: true})
		if got := verdictOf(err); got != "not applied" {
			t.Errorf("%q: %s: %v", addresses, got, err)
		}
	}
}

func TestCallsDoNotReturnToASilentAddress(t *testing.T) {
	t.Parallel()
	var caught atomic.Int32
	c := clientOfName(t, Config{Timeout: 2 * time.Second}, func(_ http.ResponseWriter, r *http.Request) {
		caught.Add(1)
		<-r.Context().Done()
	}, []string{faultyAddress, healthyAddress})
	for range 4 {
		if _, err := c.Get(t.Context(), "b", "k", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(avoidFor / 2)
	}
	if caught.Load() > 1 {
		t.Errorf("the silent address got %d requests", caught.Load())
	}
}
