package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/scripts/compare/internal/chdb"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// counts is the answer to a question: numbers of events, by the value of a label.
type counts map[string]float64

// question is a query, and the same in ClickHouse's SQL.
type question struct {
	logql string
	label string // by which a metric query counts; a log query's events are counted by stream
	at    time.Time
	sql   string
}

var (
	byField = question{
		`sum by (status) (count_over_time({stream=~".+"} | json [1d]))`, "status", end,
		`SELECT JSONExtractRaw(data, 'status') AS status, count() FROM logs.events GROUP BY status`,
	}
	byType = question{
		`sum by (type) (count_over_time({stream=~".+"}[1d]))`, "type", end,
		`SELECT type, count() FROM logs.events GROUP BY type`,
	}
	recent = question{
		`sum by (type) (count_over_time({stream=~".+"}[5m]))`, "type", end,
		fmt.Sprintf(`SELECT type, count() FROM logs.events WHERE ms > %d GROUP BY type`, end.Add(-period).UnixMilli()),
	}
)

func findID(id string) question {
	return question{
		`{stream=~".+"} |= "` + id + `"`, "", end,
		`SELECT stream, count() FROM logs.events WHERE position(data, '` + id + `') > 0 GROUP BY stream`,
	}
}

func (q question) askDunlin(ctx context.Context, url, level string) (counts, error) {
	c, err := client.New(client.Config{Nodes: []string{url}, HTTP: httpClient, Attempts: 1})
	if err != nil {
		return nil, err
	}
	o := client.QueryOptions{From: start, To: q.at, Limit: 100, Desc: true, Level: level, Timeout: time.Hour}
	answer := counts{}
	if q.label == "" {
		for match, err := range c.Query(ctx, q.logql, o) {
			if err != nil {
				return nil, err
			}
			answer[match.Stream]++
		}
		return answer, nil
	}
	series, err := c.QueryMetric(ctx, q.logql, o)
	for _, s := range series {
		answer[s.Labels[q.label]] = s.Points[0].Value
	}
	return answer, err
}

func (q question) askClickHouse(db *chdb.DB) (counts, time.Duration, error) {
	// The cache would remember which granules match, and so be an index from the second turn on.
	result, err := db.Query(q.sql + " SETTINGS max_threads = 1, use_query_condition_cache = 0")
	if err != nil {
		return nil, 0, err
	}
	answer := counts{}
	for _, row := range result.Rows {
		answer[row[0]], err = strconv.ParseFloat(row[1], 64)
		if err != nil {
			return nil, 0, err
		}
	}
	return answer, result.CPU, nil
}

// check compares an answer with ClickHouse's.
func (b *bench) check(q question, got counts) error {
	if b.answers[q] == nil {
		answer, _, err := q.askClickHouse(b.clickHouse)
		if err != nil {
			return err
		}
		b.answers[q] = answer
	}
	if want := b.answers[q]; len(want) == 0 || !maps.Equal(got, want) {
		return fmt.Errorf("%s: Dunlin has %v, and ClickHouse %v", q.sql, got, want)
	}
	return nil
}

// countErrors is how a release without queries counts one type.
func (b *bench) countErrors(ctx context.Context, cluster *servers.Dunlin) error {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", cluster.Hosts[0]+":9042")
	if err != nil {
		return err
	}
	conn, err := driver.Connect(ctx, socket, driver.Options{})
	if err != nil {
		return err
	}
	defer conn.Close()
	request := driver.Query("SELECT count(*) FROM dunlin.events WHERE type = 'ERROR' ALLOW FILTERING")
	request.Consistency = wire.One
	response, err := conn.Do(ctx, request)
	if err != nil {
		return err
	}
	rows, ok := response.Result.(*wire.Rows)
	if !ok || len(rows.Values) != 1 {
		return fmt.Errorf("the response is no count: %+v", response)
	}
	got := counts{"ERROR": float64(binary.BigEndian.Uint64(rows.Values[0]))}
	return b.check(question{sql: `SELECT type, count() FROM logs.events WHERE type = 'ERROR' GROUP BY type`}, got)
}
