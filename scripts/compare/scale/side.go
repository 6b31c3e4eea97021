package scale

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// side is the cluster of one binary, with what was written to it.
type side struct {
	*servers.Dunlin
	*options
	which int // report.Baseline or report.Candidate
	dir   string
	spare []string // hosts for the nodes that join
	http  *http.Client

	events        *generator
	stored        int64 // events acknowledged
	written       tally
	deletedBefore int64     // the first event's stream was deleted when so many were stored
	expired       int64     // the events before this one were deleted by retention
	lastWrite     time.Time // or start
	settled       int       // how often the step settle was done

	step    report.Step // the one in progress
	mark    reading     // the nodes' counters at the last call of charge
	retries atomic.Int64
}

// newSide starts a cluster in a new directory below dir.
func (s *session) newSide(ctx context.Context, which int, dir string, events *generator) (*side, error) {
	d := &side{options: s.options, which: which, dir: filepath.Join(dir, report.SideNames[which]), events: events}
	d.written = make(tally, events.partitions())
	d.http = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: writers, DisableCompression: true}, Timeout: time.Minute}
	hosts, err := s.hosts(which)
	if err != nil {
		return nil, err
	}
	d.spare = hosts[s.nodes:]
	flags := []string{fmt.Sprintf("--memory-budget=%dKiB", s.budget>>10), "--replication-factor=" + strconv.Itoa(s.nodes)}
	cluster := servers.Cluster{Binary: s.binaries[which], Dir: filepath.Join(d.dir, "nodes"), Hosts: hosts[:s.nodes:s.nodes], Flags: flags}
	d.Dunlin, err = cluster.Start(ctx)
	if err != nil {
		return nil, err
	}
	return d, nil
}

// hosts returns the addresses of a side's nodes, and of one that joins.
func (o *options) hosts(which int) (hosts []string, err error) {
	address := o.host
	for range which * (o.nodes + 1) {
		address = address.Next()
	}
	for range o.nodes + 1 {
		hosts = append(hosts, address.String())
		address = address.Next()
	}
	return hosts, servers.CheckFree(hosts, servers.AdminPort)
}

// reading is the counters of the nodes, which start at 0 with their processes.
type reading struct {
	servers.Usage
	metrics map[string]float64
}

const (
	metricCompactions  = "dunlin_storage_pebble_compactions_running"
	metricSealPending  = "dunlin_storage_seal_pending_bytes"
	metricLeavesHashed = "dunlin_antientropy_hashed_leaves_total"
	metricRowsRead     = "dunlin_antientropy_read_rows_total"
	metricPurged       = "dunlin_replica_purged_keys_total"
)

// charge adds to the step what the nodes have used since the last call.
func (d *side) charge(ctx context.Context) error {
	now := reading{Usage: d.Usage()}
	var err error
	if now.metrics, err = d.Metrics(ctx); err != nil {
		return err
	}
	added := func(name string) int64 { return int64(now.metrics[name] - d.mark.metrics[name]) }
	used, s := now.Since(d.mark.Usage), &d.step
	s.CPU += used.CPU.Seconds()
	s.Written += used.Written
	s.Memory = max(s.Memory, used.Memory)
	s.Sent += added("dunlin_transport_sent_bytes_total")
	s.RowsRead += added(metricRowsRead)
	s.LeavesHashed += added(metricLeavesHashed)
	s.RowsMerged += added("dunlin_storage_merged_rows_total")
	s.Files = int64(now.metrics["dunlin_storage_pebble_tables"])
	s.Runs = int64(now.metrics["dunlin_storage_sealed_runs"])
	d.mark = now
	if failures := added("dunlin_storage_seal_failures_total"); failures > 0 {
		s.Note(fmt.Sprintf("%d seals or merges failed", failures))
	}
	return d.Check()
}

// endStep returns the step in progress, and begins the next.
func (d *side) endStep(ctx context.Context) (s report.Step, err error) {
	if err := d.charge(ctx); err != nil {
		return s, err
	}
	s, d.step = d.step, report.Step{}
	s.Retries = d.retries.Swap(0)
	if s.NeededBudget, err = d.neededBudget(); err != nil {
		return s, err
	}
	s.Disk, err = d.DiskBytes()
	return s, errors.Join(err, d.ResetPeakMemory())
}

var neededBudgetLine = regexp.MustCompile(`needed_budget=(\w+)`)

// neededBudget returns the largest budget that a node has asked for because of its files, or 0.
func (d *side) neededBudget() (most int64, err error) {
	for node := range d.Hosts {
		log, err := d.Log(node)
		if err != nil {
			return 0, err
		}
		for _, match := range neededBudgetLine.FindAllSubmatch(log, -1) {
			size, err := units.ParseSize(string(match[1]))
			if err != nil {
				return 0, fmt.Errorf("a node's needed_budget: %w", err)
			}
			most = max(most, size)
		}
	}
	return most, nil
}

// restart charges the nodes' processes, and has do replace them.
func (d *side) restart(ctx context.Context, do func() error) error {
	if err := d.charge(ctx); err != nil {
		return err
	}
	d.mark = reading{}
	d.http.CloseIdleConnections()
	return do()
}

// retry repeats a request for as long as the node sheds load, but gives up after two minutes.
func (d *side) retry(ctx context.Context, try func() (again bool, err error)) error {
	for began := time.Now(); ; d.retries.Add(1) {
		again, err := try()
		if !again || time.Since(began) > 2*time.Minute {
			return err
		}
		if ended := servers.Sleep(ctx, 100*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// request sends an idempotent request to the first node, and returns the response's body.
func (d *side) request(ctx context.Context, method, path string, lines []byte) (body []byte, err error) {
	err = d.retry(ctx, func() (again bool, err error) {
		r, err := http.NewRequestWithContext(ctx, method, d.URLs()[0]+path, bytes.NewReader(lines))
		if err != nil {
			return false, err
		}
		if lines != nil {
			r.Header.Set("Content-Type", "application/x-ndjson")
		}
		response, err := d.http.Do(r)
		if err != nil {
			return false, err
		}
		defer func() { _ = response.Body.Close() }()
		body, err = io.ReadAll(response.Body)
		status := response.StatusCode
		if err != nil || status < 300 {
			return false, err
		}
		again = status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
		return again, fmt.Errorf("%s %s: %s: %.300s", method, path, response.Status, body)
	})
	return body, err
}
