package certs

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// Config says which certificate a node shows.
type Config struct {
	Hosts []string // names and addresses by which clients call it
	// CertFile and KeyFile have a certificate of one's own, in PEM; empty: the cluster's authority signs one.
	CertFile, KeyFile string
}

// Env is what a Keeper uses of the node around it. Every field but Machine is needed.
type Env struct {
	Authorities func() Authorities // by the present catalog
	Now         func() time.Time
	Machine     func() time.Time // the machine's clock, which the node may ignore; nil: it is Now
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
}

// Keeper has a node's certificate.
type Keeper struct {
	cfg        Config
	env        Env
	turns      *bounds.Turns
	handshakes *prometheus.CounterVec
	kept       atomic.Pointer[kept] // two may replace it at once: either will do
	reading    atomic.Bool          // the files are being read again
}

type kept struct {
	*tls.Certificate
	signer []byte    // the authority's certificate
	read   time.Time // when the files were
}

// New makes a Keeper. Files that it cannot use are an error now, and a warning later.
func New(cfg Config, env Env) (*Keeper, error) {
	if env.Machine == nil {
		env.Machine = env.Now
	}
	k := &Keeper{cfg: cfg, env: env, turns: bounds.NewTurns("handshakes", runtime.GOMAXPROCS(0))}
	if _, err := k.Certificate(); err != nil && cfg.CertFile != "" {
		return nil, err
	}
	set := metric.NewSet(env.Registerer, "dunlin_tls_")
	k.handshakes = set.Counters("handshakes_total", "TLS handshakes with clients, by whether they succeeded.", "ok")
	set.GaugeFunc("certificate_expiry_seconds", "Time until the certificate that this node presents to clients expires; +Inf if it has none.", k.left)
	return k, set.Err()
}

func (k *Keeper) left() float64 {
	c, err := k.Certificate()
	if err != nil {
		return math.Inf(1)
	}
	return c.Leaf.NotAfter.Sub(k.env.Now()).Seconds()
}

// Certificate is the one to show now.
func (k *Keeper) Certificate() (*tls.Certificate, error) {
	if k.cfg.CertFile != "" {
		return k.fromFiles()
	}
	now := k.env.Now()
	all := k.env.Authorities().At(now)
	if len(all) == 0 {
		return nil, errors.New("certs: the cluster has no certificate authority")
	}
	// If the node ignores its machine's clock, either time may be the true one. An operator must be able to
	// connect in both cases, not least to confirm the machine's time.
	earliest, latest := now, k.env.Machine()
	if latest.Before(earliest) {
		earliest, latest = latest, earliest
	}
	c := k.kept.Load()
	if c != nil && bytes.Equal(c.signer, all[0].Certificate) && earliest.After(c.Leaf.NotBefore) && c.Leaf.NotAfter.Sub(latest) > renewAt {
		return c.Certificate, nil
	}
	made, err := all[0].sign(k.cfg.Hosts, earliest, latest)
	if err != nil {
		k.env.Logger.Error("could not issue this node's TLS certificate", "error", err)
		return nil, fmt.Errorf("certs: sign a certificate: %w", err)
	}
	k.kept.Store(&kept{Certificate: made, signer: all[0].Certificate})
	k.env.Logger.Info("new TLS certificate", "expires", made.Leaf.NotAfter, "names", made.Leaf.DNSNames, "addresses", made.Leaf.IPAddresses)
	return made, nil
}

// loadKeyPair is tls.LoadX509KeyPair for files as any editor saves them.
func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadFile(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadFile(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// fromFiles reads them once a second at most. While they are half replaced, what they had stays.
func (k *Keeper) fromFiles() (*tls.Certificate, error) {
	before := k.kept.Load()
	if before != nil && time.Since(before.read) < time.Second {
		return before.Certificate, nil
	}
	if before != nil {
		if !k.reading.CompareAndSwap(false, true) { // files on a hung disk must not hold up every handshake
			return before.Certificate, nil
		}
		defer k.reading.Store(false)
	}
	c, err := loadKeyPair(k.cfg.CertFile, k.cfg.KeyFile)
	switch {
	case err != nil && before == nil:
		return nil, fmt.Errorf("tls.cert_file and tls.key_file cannot be used: %w", err)
	case err != nil:
		k.env.Logger.Warn("tls.cert_file and tls.key_file cannot be used: the previous certificate stays in use", "error", err)
		c = *before.Certificate
	case before == nil || !c.Leaf.Equal(before.Leaf):
		k.env.Logger.Info("new TLS certificate", "expires", c.Leaf.NotAfter, "file", k.cfg.CertFile)
	}
	k.kept.Store(&kept{Certificate: &c, read: time.Now()})
	return &c, nil
}
