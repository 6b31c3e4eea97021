package systems

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/internal/bench"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// system is a cluster, and one way of using it.
type system struct {
	name string
	// start launches the nodes in dir and sets the fields below. It adds each node as soon
	// as it runs, so that stop finds it after a failure.
	start func(ctx context.Context, s *system, o *options, dir string) error
	jvm   bool
	cql   bool // it sets session, and takes the loads that are statements
	logs  bool // it sets scattered, and takes the load of scattered log events
	open  bool // it takes the open loops
	// onlyBatches is for a variant that differs from another system only in how it writes batches.
	onlyBatches bool

	dir    string         // of the nodes' data
	files  *regexp.Regexp // below dir, in which the events stay
	nodes  servers.Group
	dunlin *servers.Dunlin // nil for the other systems
	// healthy returns an error unless all nodes serve, and see each other.
	healthy func(context.Context) error
	// flush moves the events from memory to their files; nil: the system does so by itself.
	flush func(context.Context) error
	// Both targets wait for a majority when they write. They read from one replica, or from a
	// majority; quorum is nil if the system cannot.
	one, quorum bench.Target
	scattered   bench.Target
	session     *gocql.Session // healthy may replace it
	filled      bool
	paused      bool
}

// systems lists the systems in the order of their turns.
func systems(o *options) []*system {
	// With the default budget of a large machine, Dunlin would not merge within an open loop. The
	// fixed budget also makes a baseline comparable, whose default may differ.
	budget := units.FormatSize(o.budget)
	fixed := "--memory-budget=" + budget
	all := []*system{
		{name: "Dunlin, HTTP", start: startDunlin(o.dunlin, 61, connectHTTP), logs: true, open: true},
		{name: "Dunlin, Go client", start: startDunlin(o.dunlin, 62, connectClient)},
		{name: "Dunlin, CQL", start: startDunlin(o.dunlin, 63, connectDunlinCQL), cql: true},
		{name: "Dunlin, HTTP, " + budget, start: startDunlin(o.dunlin, 65, connectHTTP, fixed), logs: true, open: true},
	}
	if o.baseline != "" {
		all = append(all,
			&system{name: "Baseline, HTTP, " + budget, start: startDunlin(o.baseline, 66, connectHTTP, fixed), logs: true, open: true},
			&system{name: "Baseline, CQL", start: startDunlin(o.baseline, 67, connectDunlinCQL), cql: true},
		)
	}
	if o.nodes == 1 {
		return all
	}
	return append(all,
		&system{name: "Cassandra", start: startCassandra, jvm: true, cql: true, open: true},
		&system{name: "JetStream, sync", start: jetstreamSetup{sync: true}.start, open: true},
		&system{name: "JetStream, sync, S2", start: jetstreamSetup{sync: true, compressed: true}.start, onlyBatches: true},
		&system{name: "JetStream, sync, fast", start: jetstreamSetup{sync: true, publishing: fastBatches}.start, onlyBatches: true},
		&system{name: "JetStream, sync, atomic", start: jetstreamSetup{sync: true, publishing: atomicBatches}.start, onlyBatches: true},
		&system{name: "JetStream, no sync", start: jetstreamSetup{}.start},
		&system{name: "etcd", start: startEtcd},
	)
}

// retryPause is the time between attempts to reach a server that is starting.
const retryPause = 200 * time.Millisecond

func (s *system) launch(ctx context.Context, o *options, parent string) error {
	fmt.Println("starting", s.name)
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	s.dir = dir
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := s.start(ctx, s, o, dir); err != nil {
		return fmt.Errorf("%w%s", err, s.nodes.LastLines())
	}
	ids := new(sync.Map)
	s.one = &fairTarget{s.one, ids}
	if s.quorum != nil {
		s.quorum = &fairTarget{s.quorum, ids}
	}
	return nil
}

func (s *system) takes(l load) bool {
	return (s.cql || l.statement == nil) && (s.logs || l.payload != scatteredLogs) && (!s.onlyBatches || l.batch > 1)
}

// stop may be called twice.
func (s *system) stop() {
	s.nodes.Kill()
	if s.session != nil {
		s.session.Close()
	}
}

// relaunch replaces the cluster by an empty one.
func (s *system) relaunch(ctx context.Context, o *options, parent string) error {
	s.stop()
	if err := os.RemoveAll(s.dir); err != nil {
		return err
	}
	*s = system{name: s.name, start: s.start, jvm: s.jvm, cql: s.cql, logs: s.logs, open: s.open, onlyBatches: s.onlyBatches}
	return s.launch(ctx, o, parent)
}

// acknowledged returns how many of some events were stored: all, or none after an error.
func acknowledged(events int, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return events, nil
}
