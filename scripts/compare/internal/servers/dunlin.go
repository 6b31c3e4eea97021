package servers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/invite"
)

// Dunlin is a cluster. Unless flags say otherwise it has the default settings:
// three replicas, each write synced, and TLS between nodes.
type Dunlin struct {
	Group
	Hosts []string

	binary, dir string
	flags       []string
	placement   Placement
}

// startLimit is long because bench-wide may start a hundred nodes on a few cores.
const startLimit = 10 * time.Minute

// AdminPort is the port by which a benchmark finds that a host has a node.
const AdminPort = "7483"

// SmallBudget is the flag for the least default budget. The default follows the machine, so a
// benchmark with many nodes, or one that compares releases, has to set a budget.
const SmallBudget = "--memory-budget=160MiB"

// adminClient does not ask for compression, which would count as the nodes' CPU.
var adminClient = &http.Client{Transport: &http.Transport{DisableCompression: true}}

// Cluster says how to start Dunlin. Every benchmark starts its nodes this way.
type Cluster struct {
	Binary string
	Dir    string   // for the nodes' data and logs; data from an earlier start is kept
	Hosts  []string // each gets a node
	Flags  []string
	// Placement is nil for the machine's own network.
	Placement *Placement
}

// Start returns when the cluster uses the newest formats of its binary.
func (c Cluster) Start(ctx context.Context) (*Dunlin, error) {
	if c.Placement == nil {
		c.Placement = &local
	}
	if err := c.Placement.checkFree(c.Hosts...); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, err
	}
	token, err := invite.NewToken(rand.Reader)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(c.Dir, "join-token"), []byte(token), 0o600); err != nil {
		return nil, err
	}
	d := &Dunlin{Hosts: c.Hosts, binary: c.Binary, dir: c.Dir, flags: c.Flags, placement: *c.Placement}
	if err := d.start(ctx, nil); err != nil {
		d.Kill()
		return nil, err
	}
	return d, nil
}

// start launches all nodes, with more flags.
func (d *Dunlin) start(ctx context.Context, more []string) error {
	d.Group = nil
	for i := range d.Hosts {
		p, err := d.launch(i, more)
		if err != nil {
			return err
		}
		d.Group = append(d.Group, p)
	}
	return d.awaitFormed(ctx)
}

func (d *Dunlin) launch(node int, more []string) (p *Process, err error) {
	role := "--bootstrap" // a member ignores both
	if node > 0 {
		role = "--join=" + d.Hosts[0]
	}
	args := []string{"serve", role, "--insecure", "--data-dir", d.dataDir(node), "--listen-host", d.Hosts[node], "--join-token-file", filepath.Join(d.dir, "join-token")}
	args = slices.Concat(args, d.flags, d.placement.Flags[d.Hosts[node]], more)
	err = d.placement.Enter(d.Hosts[node], func() error {
		p, err = Launch(d.dir, filepath.Base(d.dataDir(node)), d.binary, args...)
		return err
	})
	return p, err
}

func (d *Dunlin) dataDir(node int) string { return filepath.Join(d.dir, "n"+strconv.Itoa(node+1)) }

// status is the part of GET /v1/status that says whether a cluster has formed.
type status struct {
	Ready     bool `json:"ready"`
	Level     int  `json:"feature_level"`
	Supported int  `json:"supported_feature_level"`
	Members   []struct {
		Alive bool   `json:"alive"`
		State string `json:"state"`
	} `json:"members"`
}

func (s *status) formed(nodes int) bool {
	for _, m := range s.Members {
		if !m.Alive || m.State != "normal" {
			return false
		}
	}
	return s.Ready && len(s.Members) == nodes && s.Level == s.Supported
}

func (d *Dunlin) awaitFormed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	// During a join, a status asks all members, so a large cluster is polled less often.
	return d.Until(ctx, max(100*time.Millisecond, time.Duration(len(d.Hosts))*30*time.Millisecond), d.Formed)
}

// Formed returns an error unless each node is ready, and sees all members alive.
func (d *Dunlin) Formed(ctx context.Context) error {
	for node := range d.Hosts {
		body, err := d.Admin(ctx, node, "/v1/status")
		if err != nil {
			return err
		}
		var s status
		if err := json.Unmarshal(body, &s); err != nil {
			return err
		}
		if !s.formed(len(d.Hosts)) {
			return fmt.Errorf("the cluster has not formed: node %d reports %+v", node+1, s)
		}
	}
	return nil
}

// Restart stops all nodes, and starts them with more flags, which last until the next start.
func (d *Dunlin) Restart(ctx context.Context, more ...string) error {
	if err := d.Check(); err != nil {
		return err
	}
	d.Stop()
	return d.start(ctx, more)
}

// URLs returns the addresses of the HTTP API.
func (d *Dunlin) URLs() (urls []string) {
	for _, host := range d.Hosts {
		urls = append(urls, "http://"+host+":7480")
	}
	return urls
}

// Admin gets a path from a node's admin port.
func (d *Dunlin) Admin(ctx context.Context, node int, path string) ([]byte, error) {
	return d.AdminRequest(ctx, node, http.MethodGet, path, "")
}

// AdminRequest sends a request to a node's admin port. Its content is JSON, or empty.
func (d *Dunlin) AdminRequest(ctx context.Context, node int, method, path, content string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+d.Hosts[node]+":"+AdminPort+path, strings.NewReader(content))
	if err != nil {
		return nil, err
	}
	if content != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if key, err := os.ReadFile(filepath.Join(d.dataDir(node), "admin.key")); err == nil { // profiles and changes need it
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))
	}
	response, err := d.placement.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, req.URL, response.Status, body)
	}
	return body, err
}

// Metrics returns each metric, summed over its labels and over the nodes.
func (d *Dunlin) Metrics(ctx context.Context) (map[string]float64, error) {
	sums := map[string]float64{}
	for node := range d.Hosts {
		own, err := d.NodeMetrics(ctx, node)
		if err != nil {
			return nil, err
		}
		for name, value := range own {
			sums[name] += value
		}
	}
	return sums, nil
}

// NodeMetrics returns each metric of one node, summed over its labels.
func (d *Dunlin) NodeMetrics(ctx context.Context, node int) (map[string]float64, error) {
	body, err := d.Admin(ctx, node, "/metrics")
	if err != nil {
		return nil, errors.Join(d.Check(), err)
	}
	sums := map[string]float64{}
	for line := range strings.Lines(string(body)) {
		if !strings.HasPrefix(line, "dunlin_") {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
		if err != nil {
			return nil, fmt.Errorf("metric %q: %w", line, err)
		}
		sums[line[:strings.IndexAny(line, "{ ")]] += value
	}
	return sums, nil
}

// DiskBytes returns the size of all nodes' files, except write-ahead logs: Pebble recycles
// those, so their size follows the memory budget and not the data.
func (d *Dunlin) DiskBytes() (int64, error) { return DirBytes(d.dir) }

// DirBytes returns the size of the files in and below a directory, except those named *.log.
func DirBytes(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) == ".log" {
			return err
		}
		if info, err := entry.Info(); err == nil { // else a compaction has just removed it
			sum += info.Size()
		}
		return nil
	})
	return sum, err
}

// DunlinVersion returns what a binary says it is.
func DunlinVersion(binary string) (string, error) {
	out, err := exec.Command(binary, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("run %s: %w", binary, err)
	}
	version, _, _ := strings.Cut(string(out), "\n")
	return version, nil
}

// DefaultBudget returns the memory budget that a binary chooses on this machine, such as "1506MiB".
func DefaultBudget(binary string) (string, error) {
	out, err := exec.Command(binary, "config", "show").Output()
	if err != nil {
		return "", fmt.Errorf("run %s config show: %w", binary, err)
	}
	for line := range strings.Lines(string(out)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "memory.budget" {
			return fields[1], nil
		}
	}
	return "", fmt.Errorf("%s config show does not list memory.budget", binary)
}
