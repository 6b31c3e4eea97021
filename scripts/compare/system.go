package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/bench"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// system is a cluster of three nodes, and one way of using it.
type system struct {
	name string
	// start launches the nodes in dir and sets the fields below. It adds each node as soon
	// as it runs, so that stop finds it after a failure.
	start func(ctx context.Context, s *system, o *options, dir string) error
	jvm   bool
	cql   bool // it sets session, and takes the loads that are statements
	// large is set for the Dunlin that has Cassandra's memory. It takes only the load for that comparison.
	large bool

	nodes servers.Group
	// Both targets wait for two replicas when they write. They read from one, or from a
	// majority; quorum is nil if the system cannot.
	one, quorum bench.Target
	session     *gocql.Session
	filled      bool
}

// systems lists the systems in the order of their turns.
func systems() []*system {
	return []*system{
		{name: "Dunlin, HTTP", start: startDunlin(61, connectHTTP)},
		{name: "Dunlin, Go client", start: startDunlin(62, connectClient)},
		{name: "Dunlin, CQL", start: startDunlin(63, connectDunlinCQL), cql: true},
		{name: "Dunlin, CQL, 2.5 GiB", start: startDunlin(65, connectDunlinCQL, "--memory-budget="+cassandraMemory), large: true},
		{name: "Cassandra", start: startCassandra, jvm: true, cql: true},
		{name: "JetStream, sync", start: startJetStream(true)},
		{name: "JetStream, no sync", start: startJetStream(false)},
		{name: "etcd", start: startEtcd},
	}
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
	if l.sameMemory {
		return s.large || s.jvm
	}
	return !s.large && (s.cql || l.statements == nil)
}

// stop may be called twice.
func (s *system) stop() { s.nodes.Kill() }

// acknowledged returns how many of some events were stored: all, or none after an error.
func acknowledged(events int, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return events, nil
}
