package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/parallel"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// load is data that is written until the store is large.
type load struct {
	open func(context.Context, *servers.Dunlin) (feed, error)
	// appendJSON appends a batch as NDJSON: what the size and zstd's result refer to.
	appendJSON func(dst []byte, first int64) []byte
	cql        bool
}

var loads = map[string]load{
	"grouped":   logLoad(eventgen.Grouped(1)),
	"scattered": logLoad(eventgen.Scattered(1)),
	"sensors":   sensorLoad(),
}

const (
	turnBytes = 100e6
	turnsMin  = 10
	// Reads are sampled after each of the last turns, because their cost depends on how far
	// the store's cycle of merges has come.
	sampledTurns = 8
	readTurns    = 5
)

// measureJSON returns the bytes of an event as JSON, and after "zstd -3". The data is alike
// throughout, so a sample is enough.
func (l load) measureJSON(ctx context.Context) (plain, compressed float64, err error) {
	const events = 200_000
	var text []byte
	for first := int64(0); first < events; first += batchSize {
		text = l.appendJSON(text, first)
	}
	zstd := exec.CommandContext(ctx, "zstd", "-3", "-c")
	zstd.Stdin = bytes.NewReader(text)
	out, err := zstd.Output()
	if err != nil {
		return 0, 0, fmt.Errorf("run zstd, which must be installed: %w", err)
	}
	return float64(len(text)) / events, float64(len(out)) / events, nil
}

// loadRun is one load on both clusters.
type loadRun struct {
	*session
	sides   [2]*side
	result  report.Load
	turns   int
	batches int64 // in a turn
}

// runLoad measures one load. With keep, it returns the candidate's cluster if that is large
// enough for the steady load, which then needs no preload.
func (s *session) runLoad(ctx context.Context, step step, keep bool) (kept *side, err error) {
	l := loads[step.name]
	r := &loadRun{session: s, result: report.Load{Name: step.name, CQL: l.cql}}
	if r.result.JSONBytes, r.result.ZstdBytes, err = l.measureJSON(ctx); err != nil {
		return nil, err
	}
	r.turns = max(turnsMin, int(math.Round(float64(step.size)/turnBytes)))
	r.batches = int64(math.Ceil(float64(step.size) / r.result.JSONBytes / batchSize / float64(r.turns)))
	defer func() {
		for _, d := range r.sides {
			d.discard()
		}
	}()
	for i := range r.sides {
		if r.sides[i], err = s.newSide(ctx, i, l.open); err != nil {
			return nil, err
		}
	}
	for _, phase := range []func(context.Context) error{r.ingest, r.readMerged, r.crash, r.finish} {
		if err := errors.Join(phase(ctx), r.save()); err != nil {
			return nil, err
		}
	}
	if keep && r.sides[report.Candidate].stored >= s.steadyRows {
		kept, r.sides[report.Candidate] = r.sides[report.Candidate], nil
	}
	return kept, nil
}

func (r *loadRun) save() error {
	return r.record(func(all *report.Sustained) { all.SetLoad(&r.result) })
}

// onBoth does something on both sides at once. It is for waiting, not for what is timed.
func (r *loadRun) onBoth(ctx context.Context, do func(context.Context, *side, *report.Side) error) error {
	return parallel.Do(ctx, 2, 2, func(ctx context.Context, _ int, i int64) error {
		if err := do(ctx, r.sides[i], &r.result.Sides[i]); err != nil {
			return fmt.Errorf("%s: %w", report.SideNames[i], err)
		}
		return nil
	})
}

// profiled runs a phase while one node of each side is profiled, and returns the store's shares.
func (r *loadRun) profiled(ctx context.Context, phase string, do func(context.Context) error) (shares [2]float64, err error) {
	var profilers [2]*profiler
	for i, d := range r.sides {
		profilers[i] = startProfiler(ctx, d.Dunlin)
	}
	err = do(ctx)
	for _, p := range profilers {
		p.stop()
	}
	for i, p := range profilers {
		file := ""
		if r.profile {
			file = filepath.Join(r.out, fmt.Sprintf("%s-%s-%s.prof", r.result.Name, phase, report.SideNames[i]))
		}
		var failed error
		shares[i], failed = p.result(file)
		err = errors.Join(err, failed)
	}
	return shares, err
}

// ingest writes the load, and waits for the work that it leaves.
func (r *loadRun) ingest(ctx context.Context) error {
	if !r.profile && !r.result.CQL {
		return r.writeInTurns(ctx)
	}
	shares, err := r.profiled(ctx, "ingest", r.writeInTurns)
	for i, share := range shares {
		r.result.Sides[i].StoreShare = share
	}
	return err
}

func (r *loadRun) writeInTurns(ctx context.Context) error {
	began := time.Now()
	for turn := range r.turns {
		for i := range r.sides {
			if err := r.takeTurnBeside(ctx, i, turn >= r.turns-sampledTurns); err != nil {
				return fmt.Errorf("turn of the %s: %w", report.SideNames[i], err)
			}
		}
		left := time.Since(began) / time.Duration(turn+1) * time.Duration(r.turns-turn-1)
		fmt.Printf("%s; %s left\n", r.result.Progress(), left.Round(time.Second))
		if err := r.save(); err != nil {
			return err
		}
	}
	return r.onBoth(ctx, func(ctx context.Context, d *side, into *report.Side) error {
		d.charge(&into.Turns[len(into.Turns)-1])
		if err := d.awaitMerges(ctx); err != nil {
			return err
		}
		d.charge(&into.Merges)
		return nil
	})
}

// takeTurnBeside gives one side a turn, while the other gets a trickle.
func (r *loadRun) takeTurnBeside(ctx context.Context, i int, sampleReads bool) error {
	others := r.result.Sides[1-i].Turns
	if len(others) == 0 {
		return r.takeTurn(ctx, r.sides[i], &r.result.Sides[i], sampleReads)
	}
	stop := r.sides[1-i].trickle(ctx)
	err := r.takeTurn(ctx, r.sides[i], &r.result.Sides[i], sampleReads)
	events, failed := stop()
	others[len(others)-1].Events += events
	return errors.Join(err, failed)
}

// takeTurn writes one turn. What the nodes did during the other side's turn is charged to
// their previous one, so nothing in the background goes uncounted.
func (r *loadRun) takeTurn(ctx context.Context, d *side, into *report.Side, sampleReads bool) error {
	if n := len(into.Turns); n > 0 {
		d.charge(&into.Turns[n-1])
	} else {
		d.used()
	}
	turn, err := d.write(ctx, r.batches)
	if err != nil {
		return err
	}
	if err := d.awaitCompactions(ctx); err != nil {
		return err
	}
	d.charge(&turn)
	into.Turns = append(into.Turns, turn)
	if !sampleReads {
		return nil
	}
	return d.readBoth(ctx, min(r.batches, 250), &into.ReadsDuring)
}

// readMerged measures reads once all merges are done.
func (r *loadRun) readMerged(ctx context.Context) error {
	inTurns := func(ctx context.Context) error {
		for range readTurns {
			for i, d := range r.sides {
				if err := d.readBoth(ctx, min(r.batches, 1000), &r.result.Sides[i].ReadsAfter); err != nil {
					return fmt.Errorf("%s: %w", report.SideNames[i], err)
				}
			}
		}
		return nil
	}
	if !r.profile {
		return inTurns(ctx)
	}
	_, err := r.profiled(ctx, "reads", inTurns)
	return err
}

// crash kills each node once, straight after writes, so that it has a log to replay.
func (r *loadRun) crash(ctx context.Context) error {
	for i, d := range r.sides { // a restart resets these
		metrics, err := d.Metrics(ctx)
		if err != nil {
			return err
		}
		r.result.Sides[i].RowsRead = metrics[metricRowsRead]
		r.result.Sides[i].Memory = d.Usage().Memory
	}
	for node := range 3 {
		for i, d := range r.sides {
			if _, err := d.write(ctx, min(r.batches, 400)); err != nil {
				return fmt.Errorf("%s: %w", report.SideNames[i], err)
			}
			took, err := d.Crash(ctx, node)
			if err == nil {
				err = d.awaitCompactions(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s: start after kill -9: %w", report.SideNames[i], err)
			}
			r.result.Sides[i].Starts = append(r.result.Sides[i].Starts, took.Seconds())
		}
	}
	return nil
}

// finish counts the hashing that is still owed, measures the disks, and checks the data.
func (r *loadRun) finish(ctx context.Context) error {
	fmt.Printf("%s: waiting for anti-entropy to hash what it has put off\n", r.result.Name)
	return r.onBoth(ctx, func(ctx context.Context, d *side, into *report.Side) error {
		metrics, err := d.catchUpHashing(ctx)
		if err != nil {
			return err
		}
		d.charge(&into.Hashing)
		into.RowsRead += metrics[metricRowsRead]
		into.DirtyLeaves = metrics[metricDirtyLeaves]
		if err := d.awaitMerges(ctx); err != nil {
			return err
		}
		disk, err := d.DiskBytes()
		if err != nil {
			return err
		}
		into.DiskBytes = float64(disk) / float64(d.stored) / float64(len(d.Hosts))
		into.Verified, err = d.feed.verify(ctx, d.stored)
		return err
	})
}
