package systems

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

const cqlKeyspace = "CREATE KEYSPACE IF NOT EXISTS bench WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': %d}"

// Dunlin and Cassandra get the same schema, statements and driver. Only Dunlin's table has time windows, so
// that its rows are sealed as events are, and a read by CQL is the same work as one by HTTP.
const (
	cqlTable      = "CREATE TABLE IF NOT EXISTS bench.events (stream text, id timeuuid, data blob, PRIMARY KEY (stream, id)) WITH CLUSTERING ORDER BY (id DESC)"
	dunlinWindows = " AND windows = {'width': '1w'}"
	cqlReady      = "SELECT id FROM bench.events WHERE stream = 'ready'" // at ALL, it succeeds once every node has the table
)

const (
	cqlInsert = "INSERT INTO events (stream, id, data) VALUES (?, ?, ?)"
	cqlPage   = "SELECT id, data FROM events WHERE stream = ? LIMIT ?"
	cqlCount  = "SELECT count(*) FROM events WHERE stream = ?"
)

func connectCQL(ctx context.Context, s *system, hosts []string, tableOptions string) error {
	cluster := gocql.NewCluster(hosts...)
	cluster.Timeout, cluster.ConnectTimeout = 30*time.Second, 30*time.Second
	cluster.Logger = gocql.NewLogger(gocql.LogLevelNone)
	// A schema change in a JVM that has just started takes longer than Until gives an attempt.
	err := s.nodes.Until(ctx, time.Second, func(context.Context) error {
		session, err := cluster.CreateSession()
		if err != nil {
			return err
		}
		defer session.Close()
		err = define(ctx, session, []string{fmt.Sprintf(cqlKeyspace, len(hosts)), cqlTable + tableOptions, cqlReady})
		if err != nil {
			fmt.Printf("%s is not ready: %v\n", s.name, err)
		}
		return err
	})
	if err != nil {
		return err
	}
	cluster.Keyspace, cluster.Consistency = "bench", gocql.Quorum
	quorum := &cqlTarget{s, gocql.Quorum}
	s.one, s.quorum = &cqlTarget{s, gocql.One}, quorum
	s.scattered, s.count = quorum, quorum.countSample
	s.sent.sampled = true
	if err := s.nodes.Until(ctx, retryPause, func(ctx context.Context) error { return openSession(ctx, s, cluster) }); err != nil {
		return err
	}
	s.closers = append(s.closers, s.session.Close)
	return nil
}

// openSession returns an error unless each node coordinates a write to all replicas. It keeps no
// session that has failed, because its driver would take minutes to try the nodes again.
func openSession(ctx context.Context, s *system, cluster *gocql.ClusterConfig) error {
	// Sessions cannot share a policy.
	cluster.PoolConfig.HostSelectionPolicy = gocql.TokenAwareHostPolicy(gocql.RoundRobinHostPolicy(), gocql.ShuffleReplicas())
	session, err := cluster.CreateSession()
	if err != nil {
		return err
	}
	if err := writeThroughEach(ctx, session, len(cluster.Hosts)); err != nil {
		session.Close()
		return err
	}
	s.session = session
	return nil
}

func writeThroughEach(ctx context.Context, session *gocql.Session, nodes int) error {
	hosts := session.GetHosts()
	if len(hosts) != nodes {
		return fmt.Errorf("the driver knows %d of %d nodes", len(hosts), nodes)
	}
	for _, host := range hosts {
		if !host.IsUp() {
			return fmt.Errorf("the driver has marked %s as down", host.ConnectAddress())
		}
		write := session.Query(cqlInsert, "ready", gocql.TimeUUID(), []byte("yes"))
		if err := write.SetHostID(host.HostID()).Consistency(gocql.All).ExecContext(ctx); err != nil {
			return fmt.Errorf("write through %s: %w", host.ConnectAddress(), err)
		}
	}
	return nil
}

// schemaLimit is how long a load's table may take to become ready.
const schemaLimit = 2 * time.Minute

func define(ctx context.Context, session *gocql.Session, schema []string) error {
	for _, statement := range schema {
		if err := session.Query(statement).Consistency(gocql.All).ExecContext(ctx); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

type cqlTarget struct {
	system *system
	level  gocql.Consistency // of reads
}

func (t *cqlTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	return t.appendEvents(ctx, inStream(stream, data))
}

// appendEvents sends several events as an unlogged batch, which is one mutation for each stream.
// Each node has all streams, so there is no better coordinator for a part of the batch.
func (t *cqlTarget) appendEvents(ctx context.Context, events []event) (int, error) {
	batch := t.system.session.Batch(gocql.UnloggedBatch).Consistency(gocql.Quorum)
	for _, e := range events {
		batch.Query(cqlInsert, e.stream, gocql.TimeUUID(), e.data)
	}
	return acknowledged(len(events), batch.ExecContext(ctx))
}

// countSample counts the events in the ledger's sample of the streams.
func (t *cqlTarget) countSample(ctx context.Context) (int64, error) {
	const callers = 8
	var sum atomic.Int64
	err := loop.Each(ctx, callers, int64(scatteredStreams.Streams/sampleStep), func(ctx context.Context, _ int, i int64) error {
		var events int64
		err := t.system.session.Query(cqlCount, streamName(int(i)*sampleStep)).Consistency(t.level).ScanContext(ctx, &events)
		sum.Add(events)
		return err
	})
	return sum.Load(), err
}

func (t *cqlTarget) Read(ctx context.Context, stream string, limit int) (events int, err error) {
	rows := t.system.session.Query(cqlPage, stream, limit).Consistency(t.level).IterContext(ctx)
	var id gocql.UUID
	var data []byte
	for rows.Scan(&id, &data) {
		events++
	}
	return events, rows.Close()
}
