package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func keeperOf(cfg Config, all *Authorities, now func() time.Time) (*Keeper, error) {
	cfg.Hosts = []string{"node", "", "bücher", "10.0.0.1"}
	return New(cfg, Env{Authorities: func() Authorities { return *all }, Now: now, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
}

// dial connects a client that trusts some authorities to a node that says back what it hears.
func dial(t *testing.T, k *Keeper, trusted Authorities) (*tls.Conn, error) {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	go func() {
		c := &conn{Conn: far, of: k.Listen(nil).(*listener)}
		defer c.Close()
		_, _ = io.Copy(c, c)
	}()
	cfg := &tls.Config{ServerName: "node", RootCAs: x509.NewCertPool()}
	cfg.RootCAs.AppendCertsFromPEM(trusted.PEM())
	c := tls.Client(near, cfg)
	return c, echo(c)
}

func echo(c net.Conn) error {
	if _, err := c.Write([]byte("?")); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 1))
	return err
}

// TestThreeYears: clients connect every day, while certificates are renewed and the authority is
// rotated. A connection of the first day lasts through all of it.
func TestThreeYears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := Authorities{must(NewAuthority("flock"))}
		k, first, trusted := must(keeperOf(Config{}, &all, time.Now)), all, all
		lasting, seen := must(dial(t, k, trusted)), map[string]bool{}
		for today := range 3 * 365 {
			switch today % 400 {
			case 200:
				all = all.Rotate(must(NewAuthority("flock")), time.Now(), 7*day)
			case 206, 300: // clients hear of it at the last moment, and later forget the old one
				trusted = all.At(time.Now())
			}
			c, err := dial(t, k, trusted)
			if err := errors.Join(err, echo(lasting)); err != nil || k.left() < renewAt.Seconds() {
				t.Fatalf("day %d, %.0f s left: %v", today, k.left(), err)
			}
			seen[c.ConnectionState().PeerCertificates[0].SerialNumber.String()] = true
			time.Sleep(day)
		}
		if _, err := dial(t, k, first); err == nil || len(seen) < 18 || len(seen) > 22 {
			t.Errorf("%d certificates; who trusts the first authority alone: %v", len(seen), err)
		}
	})
}

func TestACertificateOfAWrongClockIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, ahead := Authorities{must(NewAuthority("flock"))}, 400*day
		k := must(keeperOf(Config{}, &all, func() time.Time { return time.Now().Add(ahead) }))
		ahead = 0
		if _, err := dial(t, k, all); err != nil {
			t.Error(err)
		}
	})
}

// TestReplacedFiles are served without a restart, and not while they do not belong together.
func TestReplacedFiles(t *testing.T) {
	cfg := Config{CertFile: filepath.Join(t.TempDir(), "cert"), KeyFile: filepath.Join(t.TempDir(), "key")}
	synctest.Test(t, func(t *testing.T) {
		write := func(file, kind string, der []byte) {
			must(0, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
			time.Sleep(time.Second)
		}
		k, err := keeperOf(cfg, nil, time.Now)
		if err == nil {
			t.Fatal("it starts without its files")
		}
		var before Authorities
		for range 3 {
			own := Authorities{must(NewAuthority("own"))}
			c := must(own[0].sign([]string{"node"}, time.Now(), time.Now()))
			if write(cfg.CertFile, "CERTIFICATE", c.Certificate[0]); k != nil {
				must(dial(t, k, before))
			}
			if write(cfg.KeyFile, "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(c.PrivateKey))); k == nil {
				k = must(keeperOf(cfg, nil, time.Now))
			}
			must(dial(t, k, own))
			before = own
		}
	})
}

// TestClientsConnectWhicheverTimeIsTrue: the node ignores its machine's clock, and one of the two is a year off.
func TestClientsConnectWhicheverTimeIsTrue(t *testing.T) {
	all := Authorities{must(NewAuthority("flock"))}
	for _, years := range []int{-1, 1} {
		wrong := func() time.Time { return time.Now().AddDate(years, 0, 0) }
		for _, env := range []Env{{Now: wrong, Machine: time.Now}, {Now: time.Now, Machine: wrong}} {
			k := must(keeperOf(Config{}, &all, env.Now))
			k.env.Machine = env.Machine
			if _, err := dial(t, k, all); err != nil {
				t.Errorf("the node's time is %s, and its machine's %s: %v", env.Now(), env.Machine(), err)
			}
		}
	}
}
