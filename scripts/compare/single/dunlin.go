package single

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const bucket = "bench"

// dunlinSetup is a cluster on 127.0.network.x.
type dunlinSetup struct {
	binary  string
	network int
	budget  int64
}

func (d dunlinSetup) start(ctx context.Context, s *system, dir string) error {
	flags := []string{"--replication-factor=3", "--memory-budget=" + units.FormatSize(d.budget)}
	cluster, err := servers.Cluster{Binary: d.binary, Dir: dir, Hosts: servers.Hosts(d.network, 1, 3), Flags: flags}.Start(ctx)
	if err != nil {
		return err
	}
	s.nodes, s.urls = cluster.Group, cluster.URLs()
	s.senders[plainHTTP] = httpSenders(cluster.URLs())
	if s.senders[goClient], err = clientSenders(cluster.URLs()); err != nil {
		return err
	}
	s.senders[cql], err = cqlSenders(ctx, cluster.Hosts)
	return err
}

func clientSenders(urls []string) (senders, error) {
	var all [clients]*client.Client
	for i := range all {
		var err error
		if all[i], err = client.New(client.Config{Nodes: urls}); err != nil {
			return nil, err
		}
	}
	get := func(level string) sender {
		return func(ctx context.Context, r request) error {
			_, err := all[r.caller%clients].Get(ctx, bucket, r.name, level)
			return err
		}
	}
	return senders{
		getAtOne:    get("one"),
		getAtQuorum: get("quorum"),
		put: func(ctx context.Context, r request) error {
			return all[r.caller%clients].Put(ctx, bucket, r.name, client.Value{Data: r.data}, 0, "quorum")
		},
		appendEvent: func(ctx context.Context, r request) error {
			_, err := all[r.caller%clients].Append(ctx, r.name, client.Event{Data: r.data}, "quorum")
			return err
		},
	}, nil
}

// httpSenders use net/http alone, with one request for each call.
func httpSenders(urls []string) senders {
	plain := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}}
	send := func(method, pathFormat, bodyFormat string) sender {
		return func(ctx context.Context, r request) error {
			var body []byte
			if bodyFormat != "" {
				body = fmt.Appendf(nil, bodyFormat, r.data)
			}
			return exchange(ctx, plain, method, urls[r.caller%len(urls)]+fmt.Sprintf(pathFormat, r.name), body)
		}
	}
	return senders{
		getAtOne:    send(http.MethodGet, "/v1/kv/"+bucket+"/%s?r=one", ""),
		getAtQuorum: send(http.MethodGet, "/v1/kv/"+bucket+"/%s?r=quorum", ""),
		put:         send(http.MethodPut, "/v1/kv/"+bucket+"/%s", "%s"),
		appendEvent: send(http.MethodPost, "/v1/streams/%s/events", `{"data":%s}`),
	}
}

func exchange(ctx context.Context, c *http.Client, method, url string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	response, err := c.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	said, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s", response.Status, said)
	}
	return err
}

var cqlSchema = []string{
	"CREATE KEYSPACE bench WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
	"CREATE TABLE bench.kv (key text PRIMARY KEY, value blob)",
	"CREATE TABLE bench.events (stream text, id timeuuid, data blob, PRIMARY KEY (stream, id))",
}

func cqlSenders(ctx context.Context, hosts []string) (senders, error) {
	cluster := gocql.NewCluster(hosts...)
	cluster.NumConns, cluster.Timeout = clients/len(hosts), time.Minute
	cluster.Logger = gocql.NewLogger(gocql.LogLevelNone)
	cluster.WriteCoalesceWaitTime = 0 // its timer would add to the latency of each request
	session, err := cluster.CreateSession()
	if err != nil {
		return nil, err
	}
	for _, statement := range cqlSchema {
		if err := session.Query(statement).ExecContext(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", statement, err)
		}
	}
	get := func(level gocql.Consistency) sender {
		return func(ctx context.Context, r request) error {
			return session.Query("SELECT value FROM bench.kv WHERE key = ?", r.name).Consistency(level).ScanContext(ctx, new([]byte))
		}
	}
	return senders{
		getAtOne:    get(gocql.One),
		getAtQuorum: get(gocql.Quorum),
		put: func(ctx context.Context, r request) error {
			return session.Query("INSERT INTO bench.kv (key, value) VALUES (?, ?)", r.name, r.data).ExecContext(ctx)
		},
		appendEvent: func(ctx context.Context, r request) error {
			return session.Query("INSERT INTO bench.events (stream, id, data) VALUES (?, ?, ?)", r.name, gocql.TimeUUID(), r.data).ExecContext(ctx)
		},
	}, nil
}
