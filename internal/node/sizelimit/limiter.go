package sizelimit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/storage"
)

// Call is the kind of the control calls.
const Call = "size limit"

const (
	// Every is how often Step is to be called.
	Every = 5 * time.Second
	// reportAgeMax is how long a measurement counts. A node whose disk hangs makes no new one.
	reportAgeMax = 4 * Every
	callTimeout  = 4 * time.Second
)

// Env is what a Limiter uses of the node around it. Every field is needed.
type Env struct {
	members.Cluster
	Catalog *catalog.Catalog
	Store   *storage.Engine
	// Temporary returns the bytes of the temporary files on the volume.
	Temporary func() int64

	FS      storage.FS
	DataDir string
	// Space fails while so little is free that the node stores no new catalog version, and so no drop.
	Space  func() error
	Groups *groupstore.Store
	// CleanedUp reports whether this node has removed the ranges that it does not hold in a view.
	CleanedUp func(*schema.View) bool
	Now       func() time.Time
	// Passed is the latest time by which data may be deleted; zero: none is known.
	Passed func() time.Time
	// Lag is how far the clocks are past that time, and LastedLag the part that has lasted for a period of uptime.
	Lag        func() time.Duration
	LastedLag  func(period time.Duration) time.Duration
	Panics     *panics.Guard
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Limiter is a node's part in retention by size. Step belongs to one goroutine; the other methods
// are safe for concurrent use.
type Limiter struct {
	env Env

	report atomic.Pointer[report]
	// obstacles has the tables whose limits this node's disk exceeds, and why it still does.
	obstacles atomic.Pointer[map[uint32]string]

	samples samples
	history history
	effect  storedEffect
	flushed schema.Version // at which the store was last flushed for a measurement
}

// report is a measurement with the used bytes that its predecessors confirm.
type report struct {
	disk
	at time.Time
}

// New makes a Limiter.
func New(env Env) *Limiter {
	l := &Limiter{env: env}
	l.report.Store(&report{})
	l.obstacles.Store(&map[uint32]string{})
	env.Registerer.MustRegister(collector{l})
	return l
}

// Step measures this node's disk. If that is over a limit, Step has the windows dropped that the members' disks justify.
func (l *Limiter) Step(ctx context.Context) (idle bool, err error) {
	doc, v := l.env.Catalog.Document(), l.env.Catalog.View()
	if doc == nil || doc.Version != v.Version {
		return true, nil
	}
	obstacles := map[uint32]string{}
	defer l.obstacles.Store(&obstacles)
	tables := limited(&doc.Schema)
	own, confirmed, err := l.assess(ctx, v, tables)
	if err != nil {
		return true, err
	}

	s := l.situation(tables, v)
	passed := s.passed
	paused := cmp.Or(confirmed.withheldBecause(), pause(doc, passed))
	var exceeded []*schema.Table
	for _, t := range tables {
		if !own.over(t.SizeLimit.Percent) || len(own.Windows[t.ID]) == 0 {
			continue
		}
		obstacles[t.ID] = cmp.Or(paused, obstacleMeasuring)
		if confirmed.over(t.SizeLimit.Percent) {
			exceeded = append(exceeded, t)
		}
	}
	if len(exceeded) == 0 || paused != "" {
		return true, nil
	}
	s.disks = l.reports(ctx, v)
	p := decide(s)
	err = l.drop(ctx, doc, p.nextStep(), passed)
	for _, t := range exceeded {
		if err != nil {
			obstacles[t.ID] = err.Error()
		} else if len(p.drops) == 0 {
			obstacles[t.ID] = cmp.Or(p.obstacle(t), obstacles[t.ID])
		}
	}
	return true, err
}

// situation has no disks yet. It reads the lag last: a lag that closes meanwhile must not count twice.
func (l *Limiter) situation(tables []*schema.Table, v *schema.View) situation {
	s := situation{tables: tables, members: v.Ring.Members(), passed: l.env.Passed(), lasted: map[uint32]time.Duration{}}
	s.lag = l.env.Lag()
	for _, t := range tables {
		s.lasted[t.ID] = l.env.LastedLag(t.SizeLimit.MinRetention.Duration())
	}
	return s
}

// assess measures this node's disk, checks the effect of the last drop, and publishes the report that
// the members decide by. It stores what the next check needs before the report can justify a drop.
func (l *Limiter) assess(ctx context.Context, v *schema.View, tables []*schema.Table) (own, confirmed disk, err error) {
	meta := l.env.Store.Meta()
	if err := l.effect.load(meta); err != nil {
		return own, confirmed, err
	}
	if len(tables) == 0 {
		l.history, l.effect.effect = nil, effect{}
		l.report.Store(&report{})
		return own, confirmed, l.effect.save(meta)
	}
	cleanedUp := l.env.CleanedUp(v)
	m, err := l.sample(ctx, v, tables)
	if err != nil {
		return own, confirmed, fmt.Errorf("measure the disk for a size limit: %w", err)
	}
	l.history = l.history.with(m)
	wasStopped := l.effect.Stop != nil
	l.effect.observe(l.history, tables)
	if l.effect.Stop != nil && !wasStopped {
		l.env.Logger.Warn("retention: the size limit has stopped, because its last drop freed too little space: delete snapshots of the volume, or set the limit again",
			"dropped_bytes", l.effect.Last.Bytes)
	}
	if l.env.Space() == nil { // a log that cannot be written ends the node
		if err := l.effect.save(meta); err != nil {
			return own, confirmed, err
		}
	}
	confirmed = m.disk
	if !cleanedUp { // adding a node is the cure for full disks, and must not cost windows
		confirmed.Used = 0
	}
	confirmed.Used = l.history.lasting(l.samples.confirm(confirmed))
	confirmed.Growth = l.history.growth()
	confirmed = l.effect.qualify(confirmed, l.history)
	l.report.Store(&report{confirmed, time.Now()})
	return m.disk, confirmed, nil
}

// reports returns the members' confirmed measurements. A member that is behind the view may still
// count windows that are dropped, and is left out.
func (l *Limiter) reports(ctx context.Context, v *schema.View) (disks []disk) {
	for _, reply := range l.ask(ctx, v, request{}) {
		if d, err := reply.Get(); err == nil && d.Version == v.Version {
			disks = append(disks, d)
		}
	}
	return disks
}

// drop raises cutoffs, unless the catalog has changed since the measurements. The consumer groups
// that lose events are told.
func (l *Limiter) drop(ctx context.Context, seen *document.Document, drops []window, passed time.Time) error {
	if len(drops) == 0 {
		return nil
	}
	for _, w := range drops {
		if w.unconfirmed.After(passed) {
			passed = w.unconfirmed
		}
	}
	change := raiseCutoffs(drops, passed)
	next, err := change(seen.Schema)
	if err != nil {
		return err
	}
	err = l.env.Groups.Watch(ctx, next, func() error { return l.env.Catalog.DefineAfter(ctx, seen, passed, change) })
	if err != nil {
		return fmt.Errorf("the cutoff cannot be raised: %w", err)
	}
	for id, floor := range cutoffs(drops) {
		if t := l.env.Catalog.View().Table(id); t != nil && t.SizeLimit.Floor == floor {
			l.env.Logger.Warn("retention: disks are over the size limit, so the oldest windows are dropped early",
				"table", t.FullName(), "before", t.Shape.WindowStart(floor), "max_disk_percent", t.SizeLimit.Percent)
		}
	}
	return nil
}

func raiseCutoffs(drops []window, passed time.Time) schema.Change {
	return func(s schema.Schema) (_ schema.Schema, err error) {
		for id, floor := range cutoffs(drops) {
			if s, err = schema.DropForSize(id, floor, passed)(s); err != nil {
				return s, err
			}
		}
		return s, nil
	}
}

// request asks a member for its last confirmed measurement, which needs no I/O.
type request struct {
	// Preview asks instead for a new measurement, with the windows of these tables.
	Preview []uint32 `json:"preview,omitempty"`
}

func (l *Limiter) ask(ctx context.Context, v *schema.View, q request) members.Replies[disk] {
	body, _ := json.Marshal(q) // it has only numbers
	poll := members.Poll{Timeout: callTimeout, Panics: l.env.Panics}
	return l.env.AskAll[disk](ctx, poll, v, Call, body, l.Respond)
}

// Respond handles a member's request. This node must be a member too.
func (l *Limiter) Respond(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("sizelimit: decode the request: %w", err)
	}
	if len(q.Preview) > 0 {
		return l.respondToPreview(ctx, q.Preview)
	}
	last := l.report.Load()
	if time.Since(last.at) > reportAgeMax {
		return nil, errors.New("sizelimit: this node has no recent measurement of its disk")
	}
	return json.Marshal(last.disk)
}
