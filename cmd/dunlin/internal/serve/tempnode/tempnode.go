// Package tempnode runs the node of "dunlin dev --temp": one node for a test, in this process, with free
// ports and a directory that ends with the node.
//
// Run owns one goroutine, which watches the node and the parent process.
package tempnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	readyPoll  = 5 * time.Millisecond
	parentPoll = 200 * time.Millisecond
	// stopTimeout is short, because nothing that the node could finish is kept.
	stopTimeout = time.Second
)

// Addresses is the line that Run prints.
type Addresses struct {
	HTTP  string `json:"http"`  // a URL
	Admin string `json:"admin"` // a URL
	CQL   string `json:"cql"`   // host:port
	Dir   string `json:"dir"`
	Log   string `json:"log"`
	PID   int    `json:"pid"`
}

// Run prints the Addresses once the node is ready, and serves until ctx ends or the parent process does.
// It chooses the ports and the directory of cfg.
func Run(ctx context.Context, out io.Writer, cfg node.Config) (err error) {
	parent := os.Getppid()
	dir, err := os.MkdirTemp("", "dunlin-temp-")
	if err != nil {
		return fmt.Errorf("dev: cannot make a temporary directory: check TMPDIR: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	// A pipe that the test never reads would block the node's log.
	log, err := os.Create(filepath.Join(dir, "node.log"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	sockets, err := reserve(&cfg.Listen)
	if err != nil {
		return fmt.Errorf("dev: cannot listen on %s: %w", cfg.Listen.Host, err)
	}
	defer sockets.close()

	cfg.DataDir = filepath.Join(dir, "data")
	n, err := open(cfg, sockets, log)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	addresses := Addresses{
		HTTP: "http://" + sockets.address(cfg.Listen.HTTPPort), Admin: "http://" + sockets.address(cfg.Listen.AdminPort),
		CQL: sockets.address(cfg.Listen.CQLPort), Dir: dir, Log: log.Name(), PID: os.Getpid(),
	}
	ctx, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	var printErr error
	watcher.Go(func() {
		defer stop()
		printErr = watch(ctx, n, parent, func() error { return json.NewEncoder(out).Encode(addresses) })
	})
	err = n.Run(ctx)
	stop()
	watcher.Wait()
	return errors.Join(err, printErr)
}

func open(cfg node.Config, network node.Network, log *os.File) (*node.Node, error) {
	cfg.Bootstrap = true
	cfg.Insecure, cfg.InsecureInDoubt = true, false
	cfg.ReplicationFactor = 1
	cfg.Clock.Trust = true
	cfg.ShutdownDelay = 0
	cfg.StopTimeout = stopTimeout
	env, err := node.SystemEnv(slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		return nil, err
	}
	env.Network = network
	env.Fatal = func(err error) {
		fmt.Fprintln(os.Stderr, "dunlin:", errors.Join(err, os.RemoveAll(filepath.Dir(log.Name()))))
		os.Exit(1)
	}
	debug.SetMemoryLimit(cfg.HeapLimit())
	return node.Open(cfg, env)
}

// watch announces the node when it is ready, and returns when the node should stop. A process whose parent
// has died gets another parent. Linux's signal for that follows the parent's thread, which may end sooner.
func watch(ctx context.Context, n *node.Node, parent int, announce func() error) error {
	for pause := readyPoll; os.Getppid() == parent; {
		if pause == readyPoll && len(n.Readiness.Unready()) == 0 {
			if err := announce(); err != nil {
				return fmt.Errorf("dev: cannot print the node's addresses: %w", err)
			}
			pause = parentPoll
		}
		if conc.Sleep(ctx, pause) != nil {
			break
		}
	}
	return nil
}
