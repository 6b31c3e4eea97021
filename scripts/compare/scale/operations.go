package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	// nodeDelay is when a node without writes has begun its last seal, and a sweep.
	nodeDelay = 12 * time.Second
	// repackDelay is when it has begun to repack runs from the fast codec, unless the case overrides that.
	repackDelay = 62 * time.Second
)

// settle waits until all rows are sealed, merged and hashed.
func (d *side) settle(ctx context.Context) error {
	delay := repackDelay
	if strings.Contains(d.events.runs, "SettleAfter") {
		delay = nodeDelay
	}
	if err := servers.Sleep(ctx, delay-time.Since(d.lastWrite)); err != nil {
		return err
	}
	if err := d.awaitStill(ctx, 2); err != nil {
		return err
	}
	// Anti-entropy's throttle would spread the hashing over hours, and a leaf that was hashed
	// during the load rests. A start with a higher share of CPU than the last one ends both.
	d.settled++
	throttle := fmt.Sprintf("--antientropy-cpu-percent=%d", min(90+d.settled, 100))
	if err := d.restart(ctx, func() error { return d.Restart(ctx, throttle) }); err != nil {
		return err
	}
	return d.awaitStill(ctx, 4, metricRowsRead, metricLeavesHashed)
}

// awaitStill waits until, for some seconds, no job is running or due and some counters stand still.
// The gauge of dirty leaves would not do: a node without peers does not update it.
func (d *side) awaitStill(ctx context.Context, seconds int, counters ...string) error {
	for still, before := 0, 0.0; ; {
		metrics, err := d.Metrics(ctx)
		if err != nil {
			return err
		}
		count := 0.0
		for _, name := range counters {
			count += metrics[name]
		}
		still++
		if count != before || metrics[metricCompactions]+metrics[metricSealPending] > 0 {
			still, before = 0, count
		}
		if still >= seconds {
			return nil
		}
		if err := servers.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// steady writes slowly and without a pause, so that anti-entropy never finds a token range at rest.
func (d *side) steady(ctx context.Context) error {
	const perSecond = 400
	// The restart brings back the default throttle, which settle has opened.
	if err := d.restart(ctx, func() error { return d.Restart(ctx) }); err != nil {
		return err
	}
	if err := d.awaitStill(ctx, 4, metricRowsRead, metricLeavesHashed); err != nil {
		return err
	}
	if _, err := d.endStep(ctx); err != nil { // the work of the start does not count
		return err
	}
	began := time.Now()
	interval := time.Duration(d.events.batch) * time.Second / perSecond
	for due := interval; due <= d.steadyFor; due += interval {
		if err := servers.Sleep(ctx, due-time.Since(began)); err != nil {
			return err
		}
		if err := d.write(ctx, d.events.batch); err != nil {
			return err
		}
	}
	// Reading few rows is no achievement if the replicas are not compared.
	metrics, err := d.Metrics(ctx)
	d.step.Unverified = metrics["dunlin_antientropy_oldest_unverified_seconds"] / float64(len(d.Hosts))
	return err
}

// kill sends SIGKILL to the nodes, and starts them again.
func (d *side) kill(ctx context.Context) error {
	err := d.restart(ctx, func() error { return d.CrashAll(ctx) })
	d.lastWrite = time.Now()
	d.step.Memory = 0 // that of the old processes
	return err
}

// sweep waits for what a start leaves to the background, above all the sweep for deleted data.
// The step ends when the nodes are nearly idle.
func (d *side) sweep(ctx context.Context) error {
	const interval = 2 * time.Second
	began := time.Now()
	if err := servers.Sleep(ctx, nodeDelay-interval-time.Since(d.lastWrite)); err != nil {
		return err
	}
	for quiet := 0; quiet < 2; {
		if time.Since(began) > d.sweepLimit {
			d.step.Unfinished = true
			return nil
		}
		before := d.Usage()
		if err := servers.Sleep(ctx, interval); err != nil {
			return err
		}
		quiet++
		if d.Usage().Since(before).CPU > interval/20*time.Duration(len(d.Hosts)) {
			quiet = 0
		}
	}
	return nil
}

// join adds a node, which takes over its share of the ranges.
func (d *side) join(ctx context.Context) error {
	err := d.Join(ctx, d.spare[0])
	d.lastWrite = time.Now()
	return err
}

// backup makes the next backup into one directory. The command's CPU counts too.
func (d *side) backup(ctx context.Context) error {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, d.binaries[d.which], "backup", "create", filepath.Join(d.dir, "backups"), "--data-dir", d.DataDir(0), "-o", "json")
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return fmt.Errorf("dunlin backup create: %w: %s%s", err, out, stderr.Bytes())
	}
	var made struct {
		Rows   int64 `json:"rows"`
		Stored int64 `json:"stored_bytes"`
	}
	if err := json.Unmarshal(out, &made); err != nil {
		return fmt.Errorf("output of dunlin backup create: %w", err)
	}
	d.step.CPU += (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()
	d.step.Events, d.step.BackupBytes = made.Rows, made.Stored
	if want := d.written.events(); made.Rows != want {
		return fmt.Errorf("the backup has %d rows, and should have %d", made.Rows, want)
	}
	return nil
}
