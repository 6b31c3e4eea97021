// Command load measures for scripts/cql.sh what statements through gocql cost the nodes
// whose addresses it is given.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

var (
	turns = flag.Int("turns", 5, "how often each load runs, in turn with the others")
	each  = flag.Duration("each", 5*time.Second, "how long it runs")
)

// load is a statement that so many clients send again and again, and what its turns have shown.
type load struct {
	name      string
	inFlight  int
	send      func(n int64) error
	sent      atomic.Int64
	cpu, rate []float64 // µs a statement, statements a second
}

func main() {
	flag.Parse()
	http.DefaultTransport = &http.Transport{DisableCompression: true} // or compressing the metrics is counted too
	session := connect()
	data := strings.Repeat("0123456789", 20)
	insert := func(n int64) error {
		return session.Query("INSERT INTO load.events (stream, id, data) VALUES (?, ?, ?)", n%1000, gocql.TimeUUID(), data).Exec()
	}
	point := &load{name: "point read", inFlight: 1, send: func(n int64) error {
		return read(session.Query("SELECT * FROM load.small WHERE id = ?", n%3), 1)
	}}
	scan := &load{name: "SELECT * of 3 partitions", inFlight: 1, send: func(int64) error {
		return read(session.Query("SELECT * FROM load.small"), 3)
	}}
	measure(point, scan) // first, while nothing is compacted
	fmt.Printf("a small scan is %.2f point reads in CPU, %.2f in time\n", median(scan.cpu)/median(point.cpu), median(point.rate)/median(scan.rate))
	measure(&load{name: "INSERT", inFlight: 250, send: insert}, &load{name: "INSERT", inFlight: 1000, send: insert})
}

func connect() *gocql.Session {
	cluster := gocql.NewCluster(flag.Args()...)
	session, err := cluster.CreateSession()
	check(err)
	for _, statement := range []string{
		"CREATE KEYSPACE load WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}",
		"CREATE TABLE load.events (stream int, id timeuuid, data text, PRIMARY KEY (stream, id))",
		"CREATE TABLE load.small (id int PRIMARY KEY, name text)",
		"UPDATE load.small SET name = 'Knot' WHERE id IN (0, 1, 2)",
	} {
		check(session.Query(statement).Consistency(gocql.All).Exec())
	}
	session.Close()
	cluster.Keyspace, cluster.PoolConfig.HostSelectionPolicy = "load", gocql.TokenAwareHostPolicy(gocql.RoundRobinHostPolicy(), gocql.ShuffleReplicas())
	session, err = cluster.CreateSession()
	check(err)
	return session
}

func read(q *gocql.Query, want int) error {
	rows, err := q.Iter().SliceMap()
	if err == nil && len(rows) != want {
		err = fmt.Errorf("%d rows, want %d", len(rows), want)
	}
	return err
}

func measure(loads ...*load) {
	for range *turns {
		for _, l := range loads {
			l.turn()
		}
	}
	for _, l := range loads {
		fmt.Printf("%s, %d in flight: %.1f µs of cluster CPU (%.1f to %.1f), %.0f a second\n",
			l.name, l.inFlight, median(l.cpu), slices.Min(l.cpu), slices.Max(l.cpu), median(l.rate))
	}
}

func (l *load) turn() {
	l.sent.Store(0)
	before, began := cpuSeconds(), time.Now()
	var clients sync.WaitGroup
	for range l.inFlight {
		clients.Go(func() {
			for time.Since(began) < *each {
				check(l.send(l.sent.Add(1)))
			}
		})
	}
	clients.Wait()
	sent := float64(l.sent.Load())
	l.rate = append(l.rate, sent/time.Since(began).Seconds())
	l.cpu = append(l.cpu, (cpuSeconds()-before)*1e6/sent)
}

// cpuSeconds is what all nodes have used.
func cpuSeconds() (sum float64) {
	for _, host := range flag.Args() {
		answer, err := http.Get("http://" + host + ":7483/metrics")
		check(err)
		metrics, err := io.ReadAll(answer.Body)
		check(err)
		check(answer.Body.Close())
		_, sample, _ := strings.Cut(string(metrics), "\nprocess_cpu_seconds_total ")
		var seconds float64
		_, err = fmt.Sscan(sample, &seconds)
		check(err)
		sum += seconds
	}
	return sum
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
