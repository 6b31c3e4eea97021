package scale

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// trustVariable makes a node that was linked with its name confirm its own clock.
const trustVariable = "TRUST_CLOCK"

const day = 24 * time.Hour

func expires(step string) bool { return strings.HasPrefix(step, "expire") }

// trustClocks spares the steps that expire events the day that a single node would wait.
func (s *session) trustClocks() error {
	if !slices.ContainsFunc(s.steps, expires) {
		return nil
	}
	return errors.Join(s.checkLinked(trustVariable), os.Setenv(trustVariable, "1"))
}

// expireDay has a retention rule delete the oldest day of all streams.
func (d *side) expireDay(ctx context.Context) error {
	return d.expireBefore(ctx, d.events.id(d.expired).Time().Truncate(day).Add(day))
}

// expireAll has a retention rule delete all events.
func (d *side) expireAll(ctx context.Context) error {
	return d.expireBefore(ctx, d.events.id(d.stored).Time().Truncate(day).Add(day))
}

// expireBefore sets a rule with a cutoff, and waits until the older events and their tombstones are
// purged and the disk is swept.
func (d *side) expireBefore(ctx context.Context, cutoff time.Time) error {
	period := fmt.Sprintf("%dd", time.Since(cutoff)/day)
	set := exec.CommandContext(ctx, d.binaries[d.which], "stream", "retention", "set", "*", period, "--yes", "--data-dir", d.DataDir(0))
	if out, err := set.CombinedOutput(); err != nil {
		return fmt.Errorf("dunlin stream retention set: %w: %s", err, out)
	}
	// The restart shortens the waits for the cutoff and for tombstone GC, and ends rests as in settle.
	d.settled++
	err := d.restart(ctx, func() error {
		return d.Restart(ctx, fmt.Sprintf("--antientropy-cpu-percent=%d", min(90+d.settled, 100)),
			"--clock-max-skew=1s", "--antientropy-purge-lag=20s", "--antientropy-purge-pace=10s")
	})
	if err != nil {
		return err
	}
	d.step.CPU = 0 // the command's preview is no part of a daily pass
	events, streams := d.forgetBefore(cutoff)
	d.step.Events = events
	for want := float64((events + streams) * int64(d.nodes)); ; {
		metrics, err := d.Metrics(ctx)
		if err != nil {
			return err
		}
		if metrics[metricPurged] >= want {
			break
		}
		if err := servers.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	d.lastWrite = time.Now()
	return d.sweep(ctx)
}

// forgetBefore takes the events before a time out of the tally, and counts them and their streams.
func (d *side) forgetBefore(cutoff time.Time) (events, streams int64) {
	gone := make(tally, len(d.written))
	var data []byte
	for ; d.expired < d.stored && d.events.id(d.expired).Time().Before(cutoff); d.expired++ {
		stream, id := d.events.logs.Stream(d.expired), d.events.id(d.expired)
		if d.expired < d.deletedBefore && stream == d.events.logs.Stream(0) {
			continue
		}
		var kind string
		data, kind = d.events.appendData(data[:0], d.expired)
		gone.add(stream, id[:], []byte(kind), data)
	}
	for i := range gone {
		d.written[i].count.Add(-gone[i].count.Load())
		d.written[i].sum.Add(-gone[i].sum.Load())
		streams += int64(min(gone[i].count.Load(), 1))
	}
	return gone.events(), streams
}
