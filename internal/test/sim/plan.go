package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// Kind is a kind of fault.
type Kind uint8

// The kinds of faults.
const (
	Crash      Kind = iota // one node dies and loses unsynced data; it restarts after Hold
	CrashAll               // all nodes at once
	Restart                // one node is stopped gracefully and started again
	Pause                  // a node hears and says nothing for a while, as under SIGSTOP
	Partition              // Nodes and Peers cannot reach each other
	OneWay                 // what Nodes send does not reach Peers
	Degrade                // the links between Nodes and Peers are slow and lossy
	ClockJump              // a node's clock is off by Jump for a while
	DiskFull               // a node's disk has no room for a while
	DiskErrors             // a node's disk fails at random: tables are in vain, the first log ends the node
	SlowDisk               // nodes need Sync for each sync of a log
	WrongClock             // power cut of all; they start one after the other, Astray with a clock that is off by Jump for a while
	Rot                    // nodes crash, and blocks of their tables are damaged, of other rows on each
	Tables                 // tables are made, altered and dropped at a node, one after the other
	Late                   // what Nodes read for a repair reaches Peers after a while only, as from a process that stood still
	Cut                    // the two datacenters cannot reach each other
	Copy                   // a snapshot of a node's disk is started later, beside the node or in its place
	kinds
)

// Everyday are the kinds of faults that come unless others are asked for.
var Everyday = []Kind{Crash, CrashAll, Restart, Pause, Partition, OneWay, Degrade, ClockJump, DiskFull, DiskErrors, SlowDisk, WrongClock, Tables, Late}

// String names the kind.
func (k Kind) String() string {
	return [kinds]string{"crash", "crash all", "restart", "pause", "partition", "one-way block", "slow link", "clock jump", "full disk", "disk errors", "slow disk", "wrong clock", "rot", "tables", "late repair", "cut", "copy"}[k]
}

// KindNamed finds a kind by its name.
func KindNamed(name string) (Kind, error) {
	for k := range kinds {
		if k.String() == name {
			return k, nil
		}
	}
	return 0, fmt.Errorf("sim: there is no fault named %q", name)
}

// Fault is one entry of a schedule.
type Fault struct {
	At    time.Duration // since the faults began
	Hold  time.Duration // how long it lasts
	Kind  Kind
	Nodes []int // who suffers it
	Peers []int // the other side of a network fault
	Power bool  // of a crash: the machine loses power, peers hear nothing
	Keep  int   // of a crash: percentage of unsynced data that survives
	Write int   // of a crash: it comes at that write to a log, or sync of one; 0: at once
	Jump  time.Duration
	Link  network.Profile

	Sync   time.Duration // of SlowDisk
	Astray int           // of WrongClock: the node that has it
	Gap    time.Duration // of WrongClock: between two starts, in the order of Nodes

	Cold    bool // of Copy: the node is stopped for the snapshot
	InPlace bool // of Copy: the node crashes, and the snapshot is started at its address
}

// String describes the fault in one line.
func (f Fault) String() string {
	s := fmt.Sprintf("%10s for %8s  %s", f.At.Round(time.Millisecond), f.Hold.Round(time.Millisecond), f.Kind)
	switch f.Kind {
	case Crash, CrashAll:
		cause := "kill"
		if f.Power {
			cause = "power"
		}
		if f.Write > 0 {
			cause = fmt.Sprintf("%s at write %d", cause, f.Write)
		}
		return fmt.Sprintf("%s of %v (%s, %d%% of unsynced data kept)", s, f.Nodes, cause, f.Keep)
	case Partition, Cut:
		return fmt.Sprintf("%s %v | %v", s, f.Nodes, f.Peers)
	case OneWay:
		return fmt.Sprintf("%s %v -> %v", s, f.Nodes, f.Peers)
	case Degrade:
		return fmt.Sprintf("%s %v <-> %v (%s to %s, %.0f%% lost)", s, f.Nodes, f.Peers, f.Link.MinDelay, f.Link.MaxDelay, 100*f.Link.Loss)
	case ClockJump:
		return fmt.Sprintf("%s of %v by %s", s, f.Nodes, f.Jump)
	case WrongClock:
		return fmt.Sprintf("%s of [%d] by %s, all start again %s apart, in the order %v", s, f.Astray, f.Jump, f.Gap, f.Nodes)
	case SlowDisk:
		return fmt.Sprintf("%s of %v, %s a sync", s, f.Nodes, f.Sync)
	case Copy:
		return fmt.Sprintf("%s of %v (cold %v, in place %v)", s, f.Nodes, f.Cold, f.InPlace)
	case Late:
		return fmt.Sprintf("%s %v -> %v", s, f.Nodes, f.Peers)
	}
	return fmt.Sprintf("%s of %v", s, f.Nodes)
}

// PlanOptions bound a schedule.
type PlanOptions struct {
	Nodes   int
	Length  time.Duration // of the fault phase; every fault has ended by then
	MaxSkew time.Duration // what the nodes tolerate; half of the clock jumps are beyond
	Kinds   []Kind        // that may come; nil: Everyday
}

// Plan draws a schedule of faults: a pure function of the seed and the options.
// A fault begins every 5 to 35 seconds and lasts 1 to 40, or minutes, so that they overlap.
func Plan(seed uint64, o PlanOptions) []Fault {
	if o.Kinds == nil {
		o.Kinds = Everyday
	}
	p := planner{PlanOptions: o, rand: rand.New(rand.NewPCG(seed, 0xfa017))}
	var faults []Fault
	var agreed time.Duration // until then a clock is wrong: with two, nobody knows the time
	var quiet time.Duration  // from then on no fault lasts; a Copy overlaps with none
	at := p.between(5*time.Second, 20*time.Second)
	for ; at < o.Length; at += p.between(5*time.Second, 35*time.Second) {
		f := p.fault()
		if f.Kind == Copy {
			at = max(at, quiet+copyPatience)
		}
		if f.At = at; f.At+f.Hold > o.Length || f.Kind == WrongClock && at < agreed {
			continue
		}
		if faults = append(faults, f); f.Kind == WrongClock {
			agreed = f.At + f.Hold + time.Minute
		}
		quiet = max(quiet, f.At+f.Hold)
		if f.Kind == Copy {
			at = quiet
		}
	}
	return faults
}

// FormatPlan writes a schedule, one fault a line.
func FormatPlan(faults []Fault) string {
	var b strings.Builder
	for _, f := range faults {
		fmt.Fprintln(&b, f)
	}
	return b.String()
}

type planner struct {
	PlanOptions
	rand *rand.Rand
}

func (p *planner) between(low, high time.Duration) time.Duration {
	return low + time.Duration(p.rand.Int64N(int64(high-low)))
}

// kind draws a kind, the common ones more often.
func (p *planner) kind() Kind {
	weights := [kinds]int{Crash: 24, CrashAll: 2, Restart: 6, Pause: 10, Partition: 18, OneWay: 12, Degrade: 16, ClockJump: 12, DiskFull: 6, DiskErrors: 8, SlowDisk: 10, WrongClock: 3, Rot: 4, Tables: 8, Late: 12, Cut: 24, Copy: 4}
	sum := 0
	for _, k := range p.Kinds {
		sum += weights[k]
	}
	draw := p.rand.IntN(sum)
	for _, k := range p.Kinds {
		if draw < weights[k] {
			return k
		}
		draw -= weights[k]
	}
	return Crash
}

func (p *planner) fault() Fault {
	f := Fault{Kind: p.kind(), Hold: p.between(time.Second, 40*time.Second)}
	switch f.Kind {
	case Crash, CrashAll:
		f.Nodes = p.some(1)
		if f.Kind == CrashAll {
			f.Nodes = p.some(p.PlanOptions.Nodes)
		}
		f.Power = p.rand.IntN(2) == 0
		f.Keep = p.rand.IntN(100)
		if p.rand.IntN(3) == 0 {
			f.Keep = 0
		}
		if p.rand.IntN(4) > 0 {
			f.Write = 1 + p.rand.IntN(writesMost)
		}
	case Partition:
		f.Nodes, f.Peers = p.sides(1 + p.rand.IntN(max(1, p.PlanOptions.Nodes/2)))
	case OneWay, Degrade:
		f.Nodes, f.Peers = p.sides(1)
		if len(f.Peers) > 1 && p.rand.IntN(2) == 0 {
			i := p.rand.IntN(len(f.Peers))
			f.Peers = f.Peers[i : i+1]
		}
		if f.Kind == Degrade {
			f.Link = p.badLink()
		}
	case ClockJump:
		f.Nodes = p.some(1)
		f.Jump = p.jump()
	case WrongClock:
		f.Hold = p.between(time.Minute, 8*time.Minute)
		f.Nodes = p.rand.Perm(p.PlanOptions.Nodes)
		f.Astray, f.Gap = p.rand.IntN(p.PlanOptions.Nodes), p.between(0, 5*time.Second).Round(time.Millisecond)
		f.Jump = []time.Duration{2 * time.Hour, 100 * 24 * time.Hour, -2 * time.Hour, -100 * 24 * time.Hour}[p.rand.IntN(4)]
	case SlowDisk:
		f.Nodes = p.some(1 + p.rand.IntN(p.PlanOptions.Nodes))
		f.Sync = p.between(20*time.Millisecond, time.Second).Round(time.Millisecond)
		if p.rand.IntN(4) == 0 {
			f.Sync *= 10
		}
	case Rot:
		f.Nodes = p.some(1 + p.rand.IntN(min(3, p.PlanOptions.Nodes)))
	case Cut:
		f.Hold = p.between(5*time.Second, 90*time.Second)
		f.Nodes, f.Peers = datacenters(p.PlanOptions.Nodes)
	case Copy:
		f.Hold = copyPatience + p.between(20*time.Second, time.Minute)
		f.Nodes = p.some(1)
		f.Cold = p.rand.IntN(2) == 0
		f.InPlace = p.rand.IntN(2) == 0 && p.PlanOptions.Nodes > 1
		f.Power = p.rand.IntN(2) == 0
	case Late:
		f.Hold = p.between(time.Minute, 6*time.Minute)
		f.Nodes, f.Peers = p.sides(1)
	default:
		f.Nodes = p.some(1)
	}
	return f
}

// writesMost bounds after how many writes a crash comes: a node has a few each second.
const writesMost = 12

// some draws nodes.
func (p *planner) some(n int) []int {
	nodes := p.rand.Perm(p.PlanOptions.Nodes)[:n]
	slices.Sort(nodes)
	return nodes
}

// sides draws n nodes and returns them and the others.
func (p *planner) sides(n int) (one, other []int) {
	perm := p.rand.Perm(p.PlanOptions.Nodes)
	one, other = perm[:n], perm[n:]
	slices.Sort(one)
	slices.Sort(other)
	return one, other
}

func (p *planner) badLink() network.Profile {
	least := p.between(time.Millisecond, 100*time.Millisecond)
	return network.Profile{
		MinDelay: least, MaxDelay: least + p.between(0, 300*time.Millisecond),
		Loss: p.rand.Float64() * 0.3, Duplicate: p.rand.Float64() * 0.2,
	}
}

// jump draws a clock's jump, forward or back: half of them stay within the
// skew that is tolerated, half go far beyond.
func (p *planner) jump() time.Duration {
	by := p.between(p.MaxSkew/20, p.MaxSkew/3)
	if p.rand.IntN(2) == 0 {
		by = p.between(2*p.MaxSkew, 50*p.MaxSkew)
	}
	if p.rand.IntN(2) == 0 {
		by = -by
	}
	return by.Round(time.Millisecond)
}
