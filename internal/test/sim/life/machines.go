package life

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

const dataDir = "/data"

// clockError is the most by which a machine's clock is off. Writes are further apart than twice that,
// so their timestamps have the order in which the model has them.
const clockError = 10 * time.Millisecond

// machine is what the operator knows of a machine.
type machine struct {
	index   int
	zone    string
	id      string // of its node; empty until that has joined
	member  bool   // its node is a member, or is joining, and is not given up
	down    bool
	cutOff  bool   // from the other nodes, though not from clients
	catalog uint64 // the version that its node is known to have

	stoppedCleanly bool // and is still down

	// Its node reads these three.
	clockOff     atomic.Int64              // of its clock from the true time
	clockStopped atomic.Pointer[time.Time] // nil: the machine is not paused
	endedPauses  atomic.Int64              // their total length

	troubles  troubles
	hangBegan time.Time
	leaving   bool // its node is being decommissioned, and stops by itself when that is done
	replaced  bool // its node is given up, and the successor has not joined yet

	damaged    bool        // a bit has flipped, or the disk was lost, since the last healing
	wasDamaged bool        // a bit has flipped at any time, perhaps at the end of a log
	hidden     bool        // a bit has flipped since the node's start, and its caches may hide that
	vital      []vitalFlip // on its present disk
	doubted    []func()    // excuse the loss of rows, once the operator accepts that loss
	started    time.Time   // of the node
	work       workCounter // of all its nodes

	mu       sync.Mutex // guards the fields below, which a starting or ending node uses
	boot     int
	founder  bool
	upgraded bool // from settings.Release
	token    string
	host     *network.Host
	key      string // the content of admin.key
	exit     error  // why the node has ended by itself
	// acceptedLogs are the values of --accept-damaged-log. The operator forgets to remove the flag.
	acceptedLogs []string
}

// vitalFlip is a flipped bit in a file without which a node may refuse to run.
type vitalFlip struct {
	path string
	// listsCommits lets a start refuse an intact log, since it cannot tell which rows of that log it had.
	listsCommits bool
	accepted     func() // excuses what accepting the file as a damaged log adds to the cost; nil: nothing
}

// fragile reports whether the node may refuse to run.
func (m *machine) fragile() bool { return len(m.vital) > 0 }

// connected reports whether the node, if it is up, can take part in a change of the catalog.
func (m *machine) connected() bool { return !m.cutOff && time.Now().After(m.troubles.hung.seen) }

// buildMachines makes one machine more than the cluster has nodes, so that a node can join.
func (w *world) buildMachines() {
	count := w.settings.Nodes + 1
	w.cluster = sim.NewCluster(w.Seed, count, node.DefaultConfig().Clock.MaxSkew, w.launch, nil)
	for i := range count {
		w.machines = append(w.machines, &machine{index: i, zone: fmt.Sprint("z", 1+i%3), down: true})
		w.cluster.Absent(i)
		if w.settings.LateCompactions {
			w.cluster.Disk(i).DeferCompactions()
		}
	}
}

func (w *world) members() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !m.member })
}

// launch opens a node, as a supervisor that keeps the reason when the node exits.
func (w *world) launch(e sim.Env) (sim.Node, error) {
	m := w.machines[e.Index]
	cfg, env := sim.NodeSettings(e)
	w.settings.apply(&cfg)
	m.mu.Lock()
	m.boot++
	p := &process{machine: m, boot: m.boot}
	m.host = e.Host
	cfg.Bootstrap = m.founder
	cfg.JoinToken = m.token
	cfg.Zone = m.zone
	env.AcceptDamagedLogs = m.acceptedLogs
	if !m.upgraded {
		env.MaxFeatureLevel = w.settings.Release
	}
	m.mu.Unlock()
	cfg.Join = nil
	for _, other := range w.machines {
		if other != m && !cfg.Bootstrap && cfg.JoinToken != "" {
			cfg.Join = append(cfg.Join, w.cluster.Address(other.index).String())
		}
	}
	wrong := time.Duration(e.Rand.Int64N(int64(2*clockError))) - clockError
	env.Physical = func() time.Time { return w.clockOf(m).Add(wrong) }
	env.Slewed = func() time.Duration { return w.timePaused(m) }
	env.DataConnections = w.settings.DataConnections
	env.Logger = slog.New(nodeLog{w, m.index})
	env.Publish = p.publish
	env.Fatal = func(err error) {
		p.exited(err)
		e.Fatal(err)
	}
	p.node, p.refusal = node.Open(cfg, env)
	return p, nil
}

// process is one boot of a node.
type process struct {
	machine *machine
	boot    int
	node    *node.Node
	refusal error // of the start
}

// Run implements sim.Node.
func (p *process) Run(ctx context.Context) error {
	err := p.refusal
	if err == nil {
		err = p.node.Run(ctx)
	}
	if ctx.Err() == nil {
		p.exited(errors.Join(err, errors.New("the node has ended")))
	}
	<-ctx.Done()
	return nil
}

func (p *process) exited(err error) {
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	if p.boot == p.machine.boot && p.machine.exit == nil {
		p.machine.exit = err
	}
}

func (p *process) publish(file, text string) error {
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	if p.boot == p.machine.boot && path.Base(file) == client.KeyFile {
		p.machine.key = strings.TrimSpace(text)
	}
	return nil
}

// disown makes the end of the running node expected, and returns why it has ended already, if it has.
func (m *machine) disown() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.boot++
	return m.exit
}

func (m *machine) hasExited() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.exit != nil
}

func (m *machine) takeExit() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.exit
	m.exit = nil
	return err
}

// start boots the nodes of some machines side by side, and does not wait until they are ready.
func (w *world) start(machines ...*machine) {
	var all sync.WaitGroup
	for _, m := range machines {
		w.note("machine %d starts", m.index)
		m.down = false
		m.stoppedCleanly = false
		m.hidden = false
		m.started = time.Now()
		m.troubles.scrub = scrubWatch{since: m.started}
		m.work.restart()
		all.Go(func() { w.cluster.Enter(m.index) }) // a fatal error ends the goroutine that opens a node
	}
	all.Wait()
	for _, m := range machines {
		w.markAway(m)
	}
}

func (w *world) stop(m *machine) {
	w.note("machine %d stops", m.index)
	w.scrape(m)
	w.markDown(m)
	w.cluster.Stop(m.index)
	m.stoppedCleanly = true
}

func (w *world) kill(m *machine) {
	w.note("machine %d crashes", m.index)
	w.markDown(m)
	w.cluster.Kill(m.index, w.chance(2), oneOf(w.draw, 0, 50, 100))
}

func (w *world) markDown(m *machine) {
	m.disown()
	m.down = true
	w.upheavals.outages++
	w.cluster.Absent(m.index)
	w.markAway(m)
}

func (w *world) markAway(m *machine) {
	m.troubles.away.seen = time.Now()
	w.troubled = time.Now()
}

// handleExits deals with nodes that have ended by themselves.
func (w *world) handleExits() {
	for _, m := range w.machines {
		err := m.takeExit()
		if err == nil {
			continue
		}
		w.note("machine %d has exited: %v", m.index, err)
		var gone *document.GoneError
		switch {
		case errors.As(err, &gone) && gone.Kind == client.KindDecommission:
			w.retire(m)
		case !m.fragile():
			w.violate(BrokenPromise, "the node of machine %d has exited, and the manual gives no reason for that: %v", m.index, err)
		case m.member:
			w.happened("exit after damage")
			w.acceptLogsOrReplace(m, err)
		}
	}
}

// retire empties a machine whose node is no member any more.
func (w *world) retire(m *machine) {
	w.kill(m)
	w.cluster.Disk(m.index).Wipe()
	w.cluster.Disk(m.index).Limit(0)
	m.takeExit()
	m.id = ""
	m.catalog = 0
	m.member = false
	m.leaving = false
	m.troubles.flipped = nil
	m.vital = nil
}

// nodeLog copies a node's log into the history, and reports panics that the node has recovered from.
type nodeLog struct {
	w       *world
	machine int
}

// Enabled implements slog.Handler.
func (nodeLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// WithAttrs implements slog.Handler.
func (l nodeLog) WithAttrs([]slog.Attr) slog.Handler { return l }

// WithGroup implements slog.Handler.
func (l nodeLog) WithGroup(string) slog.Handler { return l }

// Handle implements slog.Handler.
func (l nodeLog) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	panicked := strings.Contains(line, "panic")
	r.Attrs(func(a slog.Attr) bool {
		line += " " + a.String()
		panicked = panicked || a.Key == "panic"
		return true
	})
	l.w.note("    node %d %s %s", l.machine, r.Level, line)
	if panicked {
		l.w.violate(BrokenPromise, "the node of machine %d has recovered from a panic: %s", l.machine, line)
	}
	return nil
}
