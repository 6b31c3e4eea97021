package scale

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	allSteps  = "load,settle,read,delete,kill,sweep,join,backup,append,backup,check"
	moreSteps = "steady,expire-day,expire"
)

// steps has all but load, in which the sides take turns. They do these at the same time, because
// much of them is waiting.
var steps = map[string]func(*side, context.Context) error{
	"settle": (*side).settle,
	"read":   (*side).read,
	"delete": (*side).deleteStream,
	"kill":   (*side).kill,
	"sweep":  (*side).sweep,
	"join":   (*side).join,
	"backup": (*side).backup,
	"append": (*side).appendMore,
	"check":  (*side).check,

	"steady":     (*side).steady,
	"expire-day": (*side).expireDay,
	"expire":     (*side).expireAll,
}

func parseSteps(text string) ([]string, error) {
	names := strings.Split(text, ",")
	for i, name := range names {
		switch {
		case (name == "load") != (i == 0):
			return nil, errors.New("the step load comes first, and only once")
		case name == "join" && slices.Contains(names[:i], name):
			return nil, errors.New("the step join comes only once")
		case name == "read" && slices.ContainsFunc(names[:i], expires):
			return nil, errors.New("the step read comes before those that expire events")
		case i > 0 && steps[name] == nil:
			return nil, fmt.Errorf("unknown step %q: choose from %s,%s", name, allSteps, moreSteps)
		}
	}
	return names, nil
}

// needsStreams reports whether a step uses the API of event streams, so that the case sensors leaves it out.
func needsStreams(step string) bool {
	return step == "read" || step == "delete" || step == "steady" || expires(step)
}

// runCase takes new clusters through all steps, and deletes their data.
func (s *session) runCase(ctx context.Context, l load) (err error) {
	dir, err := servers.NewDir(s.out, "data-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.Setenv(overrideVariable, l.runs); err != nil {
		return err
	}
	events := newGenerator(l, time.Now())
	var sides []*side
	for _, which := range s.sides() {
		d, err := s.newSide(ctx, which, dir, events)
		if err != nil {
			return err
		}
		defer func() { d.Kill() }() // the nodes that it has by then
		if _, err := d.endStep(ctx); err != nil {
			return err
		}
		sides = append(sides, d)
	}
	s.results.Cases = append(s.results.Cases, report.Case{Name: l.name, Size: l.formatSize(), Runs: l.runs})
	for _, name := range s.steps {
		if l.sensors > 0 && needsStreams(name) {
			continue
		}
		if err := s.runStep(ctx, name, sides); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// runStep measures, prints and saves one step. What the nodes do between two steps counts for the later.
func (s *session) runStep(ctx context.Context, name string, sides []*side) error {
	began, ownCPU := time.Now(), servers.ProcessCPU(os.Getpid())
	if name == "load" {
		if err := s.loadInTurns(ctx, sides); err != nil {
			return err
		}
	}
	pair := report.StepPair{Name: name}
	err := loop.Each(ctx, len(sides), int64(len(sides)), func(ctx context.Context, _ int, i int64) (err error) {
		d := sides[i]
		if name != "load" {
			err = steps[name](d, ctx)
			d.step.Seconds = time.Since(began).Seconds()
		}
		if err == nil {
			pair.Sides[d.which], err = d.endStep(ctx)
		}
		return d.explain(err)
	})
	if err != nil {
		return err
	}
	pair.ClientCPU = (servers.ProcessCPU(os.Getpid()) - ownCPU).Seconds()
	c := &s.results.Cases[len(s.results.Cases)-1]
	c.Steps = append(c.Steps, pair)
	fmt.Print(s.results.Progress())
	return report.Save(filepath.Join(s.out, report.ScaleFile), &s.results)
}

// explain adds the ends of the nodes' logs to an error, since these are deleted with the data.
func (d *side) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%s: %w%s", report.SideNames[d.which], err, d.LastLines())
}

// loadInTurns writes the same events to all sides, so that a machine's drift meets them alike.
func (s *session) loadInTurns(ctx context.Context, sides []*side) error {
	// A node that has no writes for ten seconds seals what it has, so turns are much shorter.
	turn := int64(50_000)
	last := sides[len(sides)-1]
	l := last.events.load
	if l.valueBytes > 0 {
		turn /= 2
	}
	began := time.Now()
	printed := began
	for {
		missing, err := last.missing()
		if missing <= 0 || err != nil {
			return err
		}
		for _, d := range sides {
			if err := d.write(ctx, min(missing, turn)); err != nil {
				return d.explain(err)
			}
		}
		if time.Since(printed) >= time.Minute {
			printed = time.Now()
			disk, _ := last.DiskBytes() // the step's end reports a failure
			fmt.Printf("%s: %s and %s on disk after %s\n", l.name, units.Count(last.stored, "event", "events"), units.Bytes(uint64(disk)), time.Since(began).Round(time.Second))
		}
	}
}

// missing returns how many events the load lacks at least.
func (d *side) missing() (int64, error) {
	l := d.events.load
	if l.valueBytes == 0 || d.stored < l.events()*9/10 {
		return l.events() - d.stored, nil
	}
	disk, err := d.DiskBytes()
	lacking := l.size - disk/int64(d.nodes)
	return (lacking + int64(l.valueBytes) - 1) / int64(l.valueBytes), err
}
