package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// The overload: two nodes take batches at a fixed rate, and the third replica may run for at most a
// twentieth of the time, as under a container's CPU limit.
const (
	overloadRate   = 8000 // events a second
	throttleRunMax = 10 * time.Millisecond
	throttleRunMin = time.Millisecond
	throttlePeriod = 200 * time.Millisecond
	// A write becomes a hint only after the replica is three seconds behind.
	overloadLengthMin = 20 * time.Second
)

var errKeptUp = errors.New("no hint was replayed: the throttled replica has kept up")

// measureOverload gives the cost of anti-entropy while a replica falls behind and catches up. The
// clusters run one after the other, since the work lasts for minutes.
func measureOverload(ctx context.Context, o *options) error {
	variants := []variant{{"this binary", o.dunlin, 3, []string{servers.SmallBudget}}}
	if o.baseline != "" {
		variants = append(variants, variant{"baseline", o.baseline, 3, variants[0].flags})
	}
	length := max(time.Duration(o.rounds)*4*time.Second, overloadLengthMin)
	fmt.Printf("\nOne throttled replica, and %d events a second for %s:\n\n", overloadRate, length)
	fmt.Println("| | share of the time, % | rows in hints | of them repeats | dropped | anti-entropy's CPU, s | all CPU, s | rows read | rows pulled | last hint to verified, s |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|")
	run := throttleRunMax
	for _, v := range variants {
		err := overload(ctx, o, v, length, run)
		// The share at which a replica falls behind depends on the machine.
		for errors.Is(err, errKeptUp) && run/2 >= throttleRunMin {
			run /= 2
			err = overload(ctx, o, v, length, run)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", v.title, err)
		}
	}
	return nil
}

func overload(ctx context.Context, o *options, v variant, length, run time.Duration) error {
	nodes, err := v.start(ctx, o, 0)
	if err != nil {
		return err
	}
	defer nodes.Kill()
	// Replicas that have been in step before have baselines, as in any cluster that has run for a while.
	if err := sendBatches(ctx, nodes, 0, 5*time.Second); err != nil {
		return err
	}
	if err := awaitVerified(ctx, nodes, time.Now()); err != nil {
		return err
	}
	before, err := nodes.Metrics(ctx)
	if err != nil {
		return err
	}
	usage := nodes.Usage()
	var verifying time.Duration
	profile, err := profileDuring(ctx, nodes, func() (err error) {
		verifying, err = fallBehindAndCatchUp(ctx, nodes, length, run)
		return err
	})
	if err != nil {
		return err
	}
	after, err := nodes.Metrics(ctx)
	if err != nil {
		return err
	}
	rise := func(metric string) float64 { return after["dunlin_"+metric] - before["dunlin_"+metric] }
	hinted := rise("hinted_replayed_rows_total")
	if hinted == 0 {
		return errKeptUp
	}
	repeats := rise("replica_applied_rows_total") + rise("replica_repeated_rows_total") - 3*overloadRate*length.Seconds()
	share := 100 * run.Seconds() / throttlePeriod.Seconds()
	fmt.Printf("| %s | %.1f | %.0f | %.0f | %.0f | %.1f | %.1f | %.0f | %.0f | %.0f |\n", v.title, share, hinted, repeats, rise("hinted_dropped_rows_total"),
		cpuIn(profile, "github.com/dunlindb/dunlin/antientropy").Seconds(), nodes.Usage().Since(usage).CPU.Seconds(),
		rise("antientropy_read_rows_total"), rise("antientropy_pulled_rows_total"), verifying.Seconds())
	return o.keepProfile(profile, "overload "+v.title)
}

// fallBehindAndCatchUp returns the time from the last hint until all ranges are verified.
func fallBehindAndCatchUp(ctx context.Context, nodes *servers.Dunlin, length, run time.Duration) (time.Duration, error) {
	throttling, release := context.WithCancel(ctx)
	var throttle errgroup.Group
	throttle.Go(func() error { return nodes.Group[2:].Throttle(throttling, run, throttlePeriod) })
	err := sendBatches(ctx, nodes, 1<<30, length)
	release()
	_ = throttle.Wait() // it ends only with its context
	if err != nil {
		return 0, err
	}
	if err := servers.Sleep(ctx, 4*time.Second); err != nil { // a write becomes a hint after three seconds
		return 0, err
	}
	err = nodes.Until(ctx, time.Second, func(ctx context.Context) error {
		metrics, err := nodes.Metrics(ctx)
		if waiting := metrics["dunlin_hinted_stored_bytes"]; waiting > 0 {
			return fmt.Errorf("%.0f bytes of hints wait", waiting)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	lastHint := time.Now()
	err = awaitVerified(ctx, nodes, lastHint)
	return time.Since(lastHint), err
}

// sendBatches writes through the first two nodes, as a load balancer would that avoids the slow one.
func sendBatches(ctx context.Context, nodes *servers.Dunlin, first int64, length time.Duration) error {
	urls := nodes.URLs()[:2]
	schedule := loop.Schedule{Callers: batches.callers, Rate: overloadRate / batchEvents, Length: length}
	_, err := schedule.Run(ctx, func(ctx context.Context, r loop.Request) error {
		body, _ := batches.body(first + r.Number)
		return batches.post(ctx, urls[r.Number%2], body)
	})
	return err
}

// repairStatus is a part of GET /v1/repair.
type repairStatus struct {
	Tables []struct {
		Name                    string  `json:"name"`
		OldestUnverifiedSeconds float64 `json:"oldest_unverified_seconds"`
		NeverVerified           int     `json:"never_verified"`
	} `json:"tables"`
}

// awaitVerified waits until each node has verified all its ranges with each peer, after a time.
func awaitVerified(ctx context.Context, nodes *servers.Dunlin, after time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	for node := range nodes.Hosts {
		err := nodes.Until(ctx, time.Second, func(ctx context.Context) error {
			body, err := nodes.Admin(ctx, node, "/v1/repair")
			if err != nil {
				return err
			}
			var status repairStatus
			if err := json.Unmarshal(body, &status); err != nil {
				return err
			}
			for _, t := range status.Tables {
				if t.NeverVerified > 0 || t.OldestUnverifiedSeconds > time.Since(after).Seconds() {
					return fmt.Errorf("node %d has not verified %s", node+1, t.Name)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
