package dev

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/portprobe"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Ports are those of a node.
type Ports struct{ HTTP, Internode, Gossip, Admin, CQL int }

// Options are the flags of `dunlin dev`.
type Options struct {
	Nodes int
	// Again starts, besides, those nodes that were added, and leaves out those that left.
	Again bool
	Dir   string
	Base  string // address of n1
	Wipe  bool
	// ApproveWipe returns nil if Wipe may delete these files and directories, which may be none. It may be nil.
	ApproveWipe func(paths []string) error
	// PreviewsWipe says that ApproveWipe ends the run, so the cluster's ports need not be free.
	PreviewsWipe bool
	Ports        Ports
	Sample       func(ctx context.Context, out io.Writer, urls []string) error // once all are ready; nil: nothing
	// EventsWindow is the setting events.window of a new cluster; 0: the default.
	EventsWindow time.Duration
}

// Defaults of the flags.
const (
	DefaultBase = "127.0.0.1"
	DefaultDir  = "./dunlin-dev"
)

// nodesMax is the largest number of a node.
const nodesMax = portprobe.Offsets

// Validate reports what is wrong with the options.
func (o Options) Validate() error {
	if o.Nodes < 1 || o.Nodes > nodesMax {
		return fmt.Errorf("--nodes is %d: give 1 to %d", o.Nodes, nodesMax)
	}
	base := net.ParseIP(o.Base).To4()
	if base == nil || !base.IsLoopback() {
		return fmt.Errorf("--base is %q: give an IPv4 loopback address such as 127.0.0.1", o.Base)
	}
	if !o.fits(o.Nodes) {
		return fmt.Errorf("--base %s leaves no room for %d nodes: the last byte may reach 254", o.Base, o.Nodes)
	}
	return nil
}

// fits reports whether there is an address for a node's number.
func (o Options) fits(number int) bool {
	return number <= nodesMax && int(net.ParseIP(o.Base).To4()[3])+number-1 <= 254
}

// node is the plan for one node of a development cluster.
type node struct {
	number int
	name   string // n1, n2, …
	host   string
	ports  Ports
	usual  bool // they are the default ports
	dir    string
	seed   string // whom to ask for membership; empty: nobody
	founds int    // it founds a cluster of so many nodes; 0: it does not

	eventsWindow time.Duration // of the cluster that it founds; 0: the default
}

// node lays out a node by its number: on Linux every node has a loopback address of
// its own, elsewhere (where only 127.0.0.1 exists) ports of its own.
func (o Options) node(number int, goos string) node {
	n := node{number: number, name: "n" + strconv.Itoa(number), host: o.Base, ports: o.Ports, usual: true}
	if i := number - 1; goos == "linux" {
		base := net.ParseIP(o.Base).To4()
		n.host = net.IPv4(base[0], base[1], base[2], base[3]+byte(i)).String()
	} else {
		n.usual = i == 0
		offset := portprobe.Step * i
		n.ports.HTTP += offset
		n.ports.Internode += offset
		n.ports.Gossip += offset
		n.ports.Admin += offset
		n.ports.CQL += offset
	}
	n.dir = filepath.Join(o.Dir, n.name)
	return n
}

func (n node) address(port int) string { return net.JoinHostPort(n.host, strconv.Itoa(port)) }
func (n node) httpURL() string         { return "http://" + n.address(n.ports.HTTP) }
func (n node) adminURL() string        { return "http://" + n.address(n.ports.Admin) }

// admin is a client of the node's admin port, with its key.
func (n node) admin() (*client.Admin, error) {
	local, _ := client.ReadLocal(n.dir) // a node that has none does not run, and does not answer
	return client.NewAdmin(n.adminURL(), client.Login{}, local.Key)
}

// left is where the data of a node is put that has left the cluster.
func (n node) left() string { return n.dir + ".left" }

// memoryBudget is that of each node. The automatic budget suits one node on a machine.
const memoryBudget = "160MiB"

// args is the command line, after the binary's name, that runs the node. By it a node that
// has lost its data joins, and never founds a second cluster.
func (n node) args() []string {
	dir, token := literal.Escape(n.dir), literal.Escape(tokenFile(filepath.Dir(n.dir))) // joining paths has removed a ./
	args := []string{"serve", "--data-dir", dir, "--listen-host", n.host, "--join-token-file", token}
	if _, given := os.LookupEnv("DUNLIN_CLOCK_TRUST"); !given { // a laptop sleeps, and is off for days
		args = append(args, "--clock-trust")
	}
	if _, given := os.LookupEnv("DUNLIN_MEMORY_BUDGET"); !given { // which the flag would override
		args = append(args, "--memory-budget", memoryBudget)
	}
	if !n.usual {
		args = append(args,
			"--listen-http-port", strconv.Itoa(n.ports.HTTP), "--listen-internode-port", strconv.Itoa(n.ports.Internode),
			"--listen-gossip-port", strconv.Itoa(n.ports.Gossip), "--listen-admin-port", strconv.Itoa(n.ports.Admin),
			"--listen-cql-port", strconv.Itoa(n.ports.CQL))
	}
	if n.seed == "" {
		return args
	}
	return append(args, "--join", n.seed)
}

// firstArgs is args for the start of a new cluster.
func (n node) firstArgs() []string {
	if n.founds == 0 {
		return n.args()
	}
	args := append(n.args(), "--bootstrap", "--insecure", "--replication-factor", strconv.Itoa(min(n.founds, 3)))
	if n.eventsWindow != 0 {
		args = append(args, "--events-window", units.FormatDuration(n.eventsWindow))
	}
	return args
}

// tokenFile has the join token that all nodes of a development cluster are given.
func tokenFile(dir string) string { return filepath.Join(dir, "join-token") }

// makeToken writes the token file, unless it is there.
func makeToken(dir string) error {
	if exists(tokenFile(dir)) {
		return nil
	}
	token, err := invite.NewToken(rand.Reader)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	if err := os.WriteFile(tokenFile(dir), []byte(token+"\n"), 0o600); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

// exists reports whether there is such a file; one that cannot be looked at counts.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// plan lays out a development cluster.
func (o Options) plan(goos string) ([]node, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	var plan []node
	for number := 1; o.fits(number); number++ {
		n := o.node(number, goos)
		wanted := number <= o.Nodes
		if o.Again && !o.Wipe {
			wanted = exists(n.dir) || wanted && !exists(n.left())
		}
		if wanted {
			plan = append(plan, n)
		}
	}
	for i := range plan {
		plan[i].seed = seed(plan, i, o.Wipe)
	}
	if len(plan) > 0 && plan[0].seed == "" && (o.Wipe || !plan[0].hasData()) {
		plan[0].founds = len(plan)
		plan[0].eventsWindow = o.EventsWindow
	}
	return plan, nil
}

// hasData reports whether the node was a member when it last ran.
func (n node) hasData() bool { return exists(filepath.Join(n.dir, "meta")) }

// seed is whom a node joins: the first other one that has data, or the first one of a new
// cluster. Empty: none.
func seed(plan []node, of int, wipe bool) string {
	for i, n := range plan {
		if i != of && !wipe && n.hasData() {
			return n.address(n.ports.Internode)
		}
	}
	if of == 0 || !wipe && plan[of].hasData() {
		return ""
	}
	return plan[0].address(plan[0].ports.Internode)
}

// nodeEntry matches the names of a node's directory and log.
var nodeEntry = regexp.MustCompile(`^n[0-9]{1,2}(\.log|\.left)?$`)

// wipe removes the data of earlier runs.
func (o Options) wipe(plan []node) error {
	paths, err := earlierData(plan)
	if err != nil {
		return fmt.Errorf("dev: wipe: %w", err)
	}
	if o.ApproveWipe != nil {
		if err := o.ApproveWipe(paths); err != nil {
			return err
		}
	}
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("dev: wipe: %w", err)
		}
	}
	return nil
}

// earlierData finds only directories and logs that are named as this command names them.
func earlierData(plan []node) (paths []string, err error) {
	if len(plan) == 0 {
		return nil, nil
	}
	dir := filepath.Dir(plan[0].dir)
	entries, err := os.ReadDir(dir) // a glob would read a * or [ in dir as a pattern, and reach other directories
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if nodeEntry.MatchString(entry.Name()) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, err
}

// checkPorts refuses addresses that something else listens on: its answers would
// be taken for the new nodes'.
func checkPorts(plan []node) error {
	for _, n := range plan {
		for _, port := range []int{n.ports.HTTP, n.ports.Internode, n.ports.Gossip, n.ports.Admin, n.ports.CQL} {
			l, err := net.Listen("tcp", n.address(port))
			if err != nil {
				return fmt.Errorf("dev: %s cannot be used (%w); is another cluster running there, or a node that was started by hand? Stop it, or choose other addresses with --base", n.name, err)
			}
			if err := l.Close(); err != nil {
				return fmt.Errorf("dev: %w", err)
			}
		}
	}
	return nil
}
