package soak

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/headroom"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// forever is the patience of the load, which waits out every outage.
const forever = conc.Forever

// explainPause is the least time between two lines about retries.
const explainPause = 30 * time.Second

// mode is the purpose of a start of the command.
type mode int

const (
	loading mode = iota
	checking
	cleaning
)

// run is the state of one start of the command.
type run struct {
	cfg      Config
	plan     plan
	promises promises
	// client is shared, so that each write has a higher timestamp than all attempts before it. An
	// attempt that has timed out and arrives late therefore cannot undo a key's next version.
	client  *client.Client
	cluster atomic.Pointer[cluster]
	guard   *headroom.Guard // nil with --ignore-size-limit
	// origin is when the load would have begun without interruptions; zero unless the load is running.
	origin time.Time
	// handover is when the lease of a killed command has ended. To wait for that is no outage.
	handover time.Time
	// savedKeys is ledger.Keys as the file has it.
	savedKeys atomic.Pointer[[keyWriters]keyProgress]
	// completed names the parts of the final check that have reached their end.
	completed []string
	// unchecked says which disks the final check could not judge.
	unchecked string

	mu        sync.Mutex // guards the fields below, while the run has several goroutines
	ledger    *ledger
	explained time.Time // when explainWait last logged
}

// Run begins a run or goes on with the ledger's run, and then checks it. An error means that the
// load could not begin. Later failures are in the report.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	return withRun(ctx, cfg, loading, func(r *run) (*Report, error) {
		if r.ledger.Finished {
			cfg.Log.Printf("The load of %s has ended, and is only checked again. For a new run, give another --ledger.", cfg.Ledger)
			return r.report(ctx, r.verify(ctx)), nil
		}
		if err := r.prepare(ctx); err != nil {
			return nil, err
		}
		err := r.load(ctx)
		if ctx.Err() == nil {
			err = errors.Join(err, r.verify(ctx))
		}
		return r.report(ctx, err), nil
	})
}

// Check checks the writes of a ledger, whether or not its load has ended.
func Check(ctx context.Context, cfg Config) (*Report, error) {
	return withRun(ctx, cfg, checking, func(r *run) (*Report, error) {
		err := r.refuseOutdatedLedger(ctx, r.promises.finalLevel)
		if errors.As(err, new(FlagError)) {
			return nil, err
		}
		if err == nil {
			err = r.verify(ctx)
		}
		return r.report(ctx, err), nil
	})
}

// withRun does some work with a locked ledger, and with a connection to its cluster.
func withRun[T any](ctx context.Context, cfg Config, m mode, work func(*run) (*T, error)) (*T, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	var err error
	if cfg.Ledger, err = locateLedger(cfg.Ledger); err != nil {
		return nil, err
	}
	unlock, err := lockLedger(cfg.Ledger)
	if err != nil {
		return nil, err
	}
	defer unlock()
	r := &run{cfg: cfg}
	if err := r.openLedger(m); err != nil {
		return nil, err
	}
	if err := r.meetCluster(ctx, m); err != nil {
		return nil, err
	}
	// The health checks outlive ctx, for the group's last commit.
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stop()
	health := &healthChecker{next: cfg.Transport, log: cfg.Log}
	for _, node := range cfg.Nodes {
		u, err := url.Parse(node)
		if err != nil || u.Host == "" {
			return nil, badFlag("%q is not a URL such as http://127.0.0.1:7480", node)
		}
		watchers.Go(func() { health.watch(watching, u) })
	}
	if err := r.connect(ctx, health); err != nil {
		return nil, err
	}
	return work(r)
}

func (r *run) openLedger(m mode) error {
	l, err := readLedger(r.cfg.Ledger)
	switch absent := errors.Is(err, fs.ErrNotExist); {
	case absent && m == loading:
		p := plan{Load: r.cfg.Load, Seed: r.cfg.Seed, Start: time.Now().UTC().Truncate(time.Second)}
		p.Batch = p.batchSize()
		l = newLedger(p)
	case absent:
		return badFlag("%s does not exist: give the --ledger of a run", r.cfg.Ledger)
	case err != nil:
		return err
	case l.Removing && m != cleaning:
		return fmt.Errorf("a cleanup has begun to delete the data of %s: finish it with --cleanup", r.cfg.Ledger)
	}
	l.allowForKill()
	r.ledger = l
	r.plan = l.Plan
	return r.cfg.agreesWith(l.Plan.Load, m)
}

// meetCluster asks only once, so that a wrong address, login or CA fails at once.
func (r *run) meetCluster(ctx context.Context, m mode) error {
	c, err := describeCluster(ctx, r.cfg.Admins)
	if err != nil {
		return err
	}
	if r.ledger.ClusterID == "" {
		r.ledger.ClusterID = c.id
		r.ledger.BytesBefore = c.eventBytes
	}
	if c.id != r.ledger.ClusterID {
		return badFlag("%s records a run in cluster %s, but these nodes are of cluster %s: give other nodes, or another --ledger",
			r.cfg.Ledger, r.ledger.ClusterID, c.id)
	}
	r.adopt(c)
	finalLevel := ""
	if m == checking && r.cfg.Given("r") {
		finalLevel = r.cfg.ReadLevel
	}
	r.promises, err = promise(r.plan.Load, finalLevel, c)
	return err
}

// connect makes the client, and tries one read. A node that lacks replicas passes, since its address is right.
func (r *run) connect(ctx context.Context, transport http.RoundTripper) (err error) {
	r.client, err = client.New(client.Config{
		Nodes: r.cfg.Nodes,
		Login: r.cfg.Login,
		HTTP:  &http.Client{Transport: transport},
		// Dead nodes are tried last. One more attempt returns to a live node, whose error has the cause.
		Attempts: len(r.cfg.Nodes) + 1,
		PauseMax: pauseMax,
	})
	if err != nil {
		return FlagError(err.Error())
	}
	_, err = r.readKey(ctx, key{}, "one")
	if errors.As(err, new(*client.Problem)) && !isRefusal(err) {
		return nil
	}
	return err
}

func (r *run) update(change func(*ledger)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r.ledger)
}

func view[T any](r *run, read func(*ledger) T) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return read(r.ledger)
}

// announce is update for a change that may return a line for the log.
func (r *run) announce(change func(*ledger) string) {
	if news := view(r, change); news != "" {
		r.cfg.Log.Print(news)
	}
}

// save writes a checkpoint. Only one goroutine at a time calls it.
func (r *run) save() error {
	// Encoding compresses the histograms. Under the mutex, that time would count as the cluster's latency.
	checkpoint := view(r, (*ledger).clone)
	content, err := checkpoint.encode()
	if err == nil {
		err = replaceFile(r.cfg.Ledger, content)
	}
	if err != nil {
		return fmt.Errorf("save the ledger: %w", err)
	}
	r.savedKeys.Store(&checkpoint.Keys)
	return nil
}

// patiently repeats a request that is not part of the load, and logs from time to time why it waits.
func (r *run) patiently(ctx context.Context, request func() error) error {
	return retry(ctx, r.cfg.Patience, func() error {
		err := request()
		if err != nil && ctx.Err() == nil {
			r.explainWait(err)
		}
		return err
	})
}

func (r *run) explainWait(cause error) {
	r.announce(func(*ledger) string {
		if time.Since(r.explained) < explainPause {
			return ""
		}
		r.explained = time.Now()
		return fmt.Sprintf("retrying for up to --patience %s: %.300s", units.FormatDuration(r.cfg.Patience), cause)
	})
}

// progress makes a helper for alongside, which logs a line at intervals.
func (r *run) progress(line func(*ledger) string) func(context.Context) error {
	pause := r.cfg.Progress
	if pause <= 0 {
		pause = forever
	}
	return func(ctx context.Context) error {
		return every(ctx, pause, func() error {
			r.announce(line)
			return nil
		})
	}
}
