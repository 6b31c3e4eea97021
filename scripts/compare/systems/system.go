package systems

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// target is a client of a system.
type target interface {
	// Append writes a batch to one stream, and returns how many events were acknowledged.
	Append(ctx context.Context, stream string, data [][]byte) (int, error)
	// Read reads a page of a stream, and returns how many events it had.
	Read(ctx context.Context, stream string, limit int) (int, error)
}

// eventAppender writes events of any streams as one batch, and returns how many were acknowledged.
type eventAppender interface {
	appendEvents(context.Context, []event) (int, error)
}

// traits are what is known of a system before it starts.
type traits struct {
	name string
	// start launches the nodes in dir and sets the system's other fields. It adds each node as soon
	// as it runs, so that stop finds it after a failure.
	start     func(ctx context.Context, s *system, o *options, dir string) error
	jvm       bool
	hasBudget bool // it is a build of Dunlin, and takes the load with merges
	cql       bool // it sets session, and takes the loads that are statements
	// onlyWrites is also for a variant that differs from another system only in how it writes.
	onlyWrites   bool
	noQuorumRead bool
	oneStream    bool // its batches cannot be scattered
}

// system is a cluster, and one way of using it.
type system struct {
	traits

	dir    string         // of the nodes' data; empty unless they run
	budget string         // of a node of Dunlin
	files  *regexp.Regexp // below dir, in which the events stay
	nodes  servers.Group
	dunlin *servers.Dunlin // nil for the other systems
	// flush moves the events from memory to their files; nil: the system does so by itself.
	flush func(context.Context) error
	// Both targets wait for a majority when they write. They read from one replica, or from a majority.
	one, quorum target
	scattered   eventAppender
	// count returns the number of stored events, of the streams that sent records.
	count   func(context.Context) (int64, error)
	sent    ledger
	session *gocql.Session
	closers []func() // of the clients that would go on dialling stopped nodes
	filled  bool
	warmFor string // the load of a JVM's last warm-up
}

// systems lists the systems in the order of the tables.
func systems(o *options) (all []*system) {
	for _, t := range systemTraits(o) {
		all = append(all, &system{traits: t})
	}
	return all
}

func systemTraits(o *options) []traits {
	all := dunlinTraits("Dunlin", o.dunlin, 61)
	if o.baseline != "" {
		all = append(all, dunlinTraits("Baseline", o.baseline, 65)...)
	}
	if o.nodes == 1 {
		return all
	}
	return append(all,
		traits{name: "Kafka, sync", start: kafkaSetup{network: 68, sync: true}.start, jvm: true, onlyWrites: true},
		traits{name: "Kafka, no sync", start: kafkaSetup{network: 69}.start, jvm: true, onlyWrites: true},
		traits{name: "Cassandra", start: startCassandra, jvm: true, cql: true},
		traits{name: "JetStream, sync", start: jetstreamSetup{sync: true}.start, noQuorumRead: true},
		traits{name: "JetStream, sync, S2", start: jetstreamSetup{sync: true, compressed: true}.start, onlyWrites: true},
		traits{name: "JetStream, sync, fast", start: jetstreamSetup{sync: true, publishing: fastBatches}.start, onlyWrites: true},
		traits{name: "JetStream, sync, atomic", start: jetstreamSetup{sync: true, publishing: atomicBatches}.start, onlyWrites: true},
		traits{name: "JetStream, no sync", start: jetstreamSetup{}.start, noQuorumRead: true},
		traits{name: "etcd", start: startEtcd},
	)
}

// dunlinTraits returns a system for each client of one build. They use three networks, from the given one on.
func dunlinTraits(name, binary string, network int) []traits {
	return []traits{
		{name: name + ", HTTP", start: startDunlin(binary, network, connectHTTP), hasBudget: true},
		{name: name + ", Go client", start: startDunlin(binary, network+1, connectClient), hasBudget: true, oneStream: true},
		{name: name + ", CQL", start: startDunlin(binary, network+2, connectDunlinCQL), hasBudget: true, cql: true},
	}
}

// retryPause is the time between attempts to reach a server that is starting.
const retryPause = 200 * time.Millisecond

// launch starts an empty cluster for a load.
func (s *system) launch(ctx context.Context, o *options, l load, parent string) error {
	fmt.Println("starting", s.name)
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	if s.dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if s.budget = o.budget; l.merges {
		s.budget = smallBudget
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := s.start(ctx, s, o, s.dir); err != nil {
		return fmt.Errorf("start %s: %w%s", s.name, err, s.nodes.LastLines())
	}
	return nil
}

func (s *system) takes(l load) bool {
	switch {
	case l.statement != nil:
		return s.cql
	case l.merges:
		return s.hasBudget
	case l.reads():
		return !s.onlyWrites && !(l.quorum && s.noQuorumRead)
	}
	return !l.scattered || !s.oneStream
}

// stop ends the nodes if they run, and deletes their data.
func (s *system) stop() {
	for _, closeClient := range s.closers {
		closeClient()
	}
	s.nodes.Kill()
	_ = os.RemoveAll(s.dir) // the end of the run tries again
	*s = system{traits: s.traits}
}

// acknowledged returns how many of some events were stored: all, or none after an error.
func acknowledged(events int, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return events, nil
}
