package node

import (
	"crypto/ed25519"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/credentials"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/resolver"
	"github.com/dunlindb/dunlin/storage"
)

// Env is the world around a node: the operating system's in production, the
// simulator's in tests. Every field but Lookup, Hostname, Handshake, Slept, Slewed, Yield, Audit, Publish,
// Founded, SkipDelay, SetCrashOutput and DataConnections is needed.
type Env struct {
	Network Network
	// Lookup asks the name servers; nil: those of the system.
	Lookup resolver.LookupFunc
	// Handshake is how nodes prove their keys to each other; nil: by TLS.
	Handshake func(ed25519.PrivateKey) (transport.Handshake, error)
	Hostname  string // the machine's own name
	FS        storage.FS
	Physical  func() time.Time // the wall clock
	// Slept is how long this machine has been suspended since it started; nil: not known.
	Slept func() time.Duration
	// Slewed is how far NTP has moved this machine's monotonic clock ahead; nil: not at all.
	Slewed   func() time.Duration
	Yield    func()    // lets others run that wait for a core
	Entropy  io.Reader // for UUIDs and keys
	Seed     uint64    // for everything that spreads load or retries
	Logger   *slog.Logger
	Audit    *slog.Logger // nil: Logger
	Registry *prometheus.Registry
	// Publish writes a file that only this account can read, or removes it if there is no text;
	// nil: nobody reads them.
	Publish func(path, text string) error
	// Founded hears how others join, once this node has founded a cluster; nil: nobody reads it.
	Founded func(client.Invitation)
	// SkipDelay is closed to end Config.ShutdownDelay early; nil: never.
	SkipDelay <-chan struct{}
	// Fatal hears that a store must not go on, or that a stop has exceeded its limit: it ends the
	// process, or crashes the simulated node.
	Fatal func(error)
	// SetCrashOutput is debug.SetCrashOutput, for a node that has its process to itself. The file is
	// in the data directory, on the operating system's file system. Nil: crashes are not remembered.
	SetCrashOutput func(*os.File) error
	// AcceptDamagedLogs is storage.Env's. It holds for one start, and so is no part of Config.
	AcceptDamagedLogs []string
	// Simulated keeps tickers and large buffers out, for virtual time.
	Simulated bool
	// DataConnections is the most connections for writes and reads to one peer, up to 8;
	// 0: it follows the cores and the memory budget.
	DataConnections int
	// CPUQuota is how many cores the process may use, if that is less than GOMAXPROCS; 0: it is not.
	CPUQuota float64
	// MaxFeatureLevel holds the cluster at a level, so that a simulation can upgrade it; 0: no limit.
	MaxFeatureLevel schema.FeatureLevel
}

// SystemEnv is the operating system's world.
func SystemEnv(logger *slog.Logger) (Env, error) {
	var seed [8]byte
	if _, err := crand.Read(seed[:]); err != nil {
		return Env{}, fmt.Errorf("node: generate a seed: %w", err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		logger.Warn("could not get this machine's host name: clients that use it are refused unless it is in http.hosts", "error", err)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return Env{
		Network: SystemNetwork{}, Hostname: hostname, FS: storage.DefaultFS(), Physical: machineClock(), Slept: slept, Slewed: slewed, Yield: yield,
		Entropy: crand.Reader, Seed: binary.LittleEndian.Uint64(seed[:]),
		Logger: logger, Registry: registry, Publish: credentials.WriteFile,
		Fatal: func(err error) { exit(logger, err) },
	}, nil
}

// exit ends the process, also if its log is on a disk that hangs.
func exit(logger *slog.Logger, err error) {
	const exSoftware = 70
	time.AfterFunc(time.Second, func() { os.Exit(exSoftware) })
	message := "the storage engine has failed; the node exits"
	if errors.Is(err, ErrStopOverdue) {
		message = "the node exits without a clean stop; its next start replays the logs"
	}
	logger.Error(message, "error", err)
	os.Exit(exSoftware)
}

func (e Env) validate() error {
	if e.Network == nil || e.FS == nil || e.Physical == nil || e.Entropy == nil || e.Logger == nil || e.Registry == nil || e.Fatal == nil {
		return errors.New("node: Env.Network, FS, Physical, Entropy, Logger, Registry and Fatal are required")
	}
	return nil
}

// random makes an independent source of randomness for one purpose.
func (e Env) random(purpose uint64) *rand.Rand {
	return rand.New(rand.NewPCG(e.Seed, purpose))
}
