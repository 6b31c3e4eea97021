package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	createKeyspace = `CREATE KEYSPACE IF NOT EXISTS bench WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}`
	createTable    = `CREATE TABLE IF NOT EXISTS bench.readings (sensor text, at timestamp, temperature double, humidity float,
		millivolts int, status text, PRIMARY KEY (sensor, at)) WITH windows = {'width': '1d'}`
	columns = "sensor, at, temperature, humidity, millivolts, status"
)

// The statements that each connection prepares.
const (
	insertRow = iota
	selectRow
	selectPage
	selectPartition
)

var statements = [...]string{
	insertRow:       "INSERT INTO bench.readings (" + columns + ") VALUES (?, ?, ?, ?, ?, ?) USING TIMESTAMP ?",
	selectRow:       "SELECT " + columns + " FROM bench.readings WHERE sensor = ? AND at = ?",
	selectPage:      "SELECT " + columns + " FROM bench.readings WHERE sensor = ? ORDER BY at DESC LIMIT 100",
	selectPartition: "SELECT " + columns + " FROM bench.readings WHERE sensor = ?",
}

// series is 10,000 sensors that report once a second each.
type series struct {
	eventgen.Sensors
	began time.Time
}

func sensorLoad() load {
	// From midnight, so that the number of windows does not depend on the time of the run.
	s := series{eventgen.Sensors{Seed: 1, Count: 10_000}, time.Now().Truncate(24 * time.Hour).Add(-24 * time.Hour)}
	return load{
		cql:  true,
		open: s.open,
		appendJSON: func(dst []byte, first int64) []byte {
			for n := first; n < first+batchSize; n++ {
				dst = s.AppendLine(dst, n, s.timeOf(n))
			}
			return dst
		},
	}
}

// timeOf returns the time of reading n, which is up to 20 ms late.
func (s series) timeOf(n int64) time.Time {
	jitter := rand.NewPCG(s.Seed, uint64(n)).Uint64() % 20
	return s.began.Add(time.Duration(n)*time.Second/time.Duration(s.Count) + time.Duration(jitter)*time.Millisecond)
}

// row returns the columns of reading n, as CQL encodes them.
func (s series) row(n int64) [][]byte {
	r := s.Reading(n)
	b := make([]byte, 0, 64)
	b = binary.BigEndian.AppendUint64(b, uint64(s.timeOf(n).UnixMilli()))
	b = binary.BigEndian.AppendUint64(b, math.Float64bits(r.Temperature))
	b = binary.BigEndian.AppendUint32(b, math.Float32bits(r.Humidity))
	b = binary.BigEndian.AppendUint32(b, uint32(r.Millivolts))
	b = append(b, r.Status...)
	name := eventgen.AppendSensorName(b[len(b):], r.Sensor)
	return append(make([][]byte, 0, 7), name, b[:8], b[8:16], b[16:20], b[20:24], b[24:])
}

// sensorFeed writes readings by CQL. They go in unlogged batches, because single statements
// would spend most of the run outside the store. Each row has its own timestamp, so that the
// store gets the rows that single statements would give it.
type sensorFeed struct {
	series
	nodes []*cqlNode
}

func (s series) open(ctx context.Context, cluster *servers.Dunlin) (feed, error) {
	conn, err := dial(ctx, cluster.Hosts[0])
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, statement := range []string{createKeyspace, createTable} {
		if _, err := conn.Do(ctx, driver.Query(statement)); err != nil {
			return nil, err
		}
	}
	f := &sensorFeed{series: s}
	for _, host := range cluster.Hosts {
		f.nodes = append(f.nodes, &cqlNode{host: host})
	}
	return f, nil
}

func (f *sensorFeed) close() {
	for _, node := range f.nodes {
		if node.session != nil {
			node.session.Close()
		}
	}
}

func (f *sensorFeed) anyNode() *cqlNode { return f.nodes[rand.IntN(len(f.nodes))] }

func (f *sensorFeed) write(ctx context.Context, _ int, first int64) error {
	rows := make([][][]byte, batchSize)
	timestamp := time.Now().UnixMicro()
	for i := range rows {
		timestamp += 1 + rand.Int64N(20)
		rows[i] = append(f.row(first+int64(i)), binary.BigEndian.AppendUint64(nil, uint64(timestamp)))
	}
	return f.anyNode().retry(ctx, func(s *cqlSession) error {
		inserts := make([]*wire.Request, len(rows))
		for i, row := range rows {
			inserts[i] = driver.Execute(s.prepared[insertRow], row...)
		}
		_, err := s.Do(ctx, driver.Batch(wire.BatchUnlogged, inserts...))
		return err
	})
}

// query returns all rows of a prepared statement.
func (f *sensorFeed) query(ctx context.Context, statement int, level wire.Consistency, values ...[]byte) (rows [][][]byte, err error) {
	err = f.anyNode().retry(ctx, func(s *cqlSession) error {
		request := driver.Execute(s.prepared[statement], values...)
		request.Consistency, request.PageSize = level, 5000
		rows = nil
		for response, err := range s.Pages(ctx, request) {
			if err != nil {
				return err
			}
			page, ok := response.Result.(*wire.Rows)
			if !ok {
				return fmt.Errorf("the result of a SELECT is a %T", response.Result)
			}
			for i := range page.Len() {
				rows = append(rows, page.Row(i))
			}
		}
		return nil
	})
	return rows, err
}

// expect checks that rows are count readings of one sensor, from reading first on.
func (f *sensorFeed) expect(rows [][][]byte, first, count int64) error {
	if int64(len(rows)) != count {
		return fmt.Errorf("%s: expected %d acknowledged rows, and read %d", f.row(first)[0], count, len(rows))
	}
	for i, got := range rows {
		if want := f.row(first + int64(i*f.Count)); !slices.EqualFunc(got, want, bytes.Equal) {
			return fmt.Errorf("%s: read the row %x, but wrote %x", want[0], got, want)
		}
	}
	return nil
}

// readingsOf returns how many of the stored readings are a sensor's.
func (f *sensorFeed) readingsOf(sensor, stored int64) int64 {
	return (stored - sensor + int64(f.Count) - 1) / int64(f.Count)
}

func (f *sensorFeed) readOne(ctx context.Context, stored int64) error {
	n := rand.Int64N(stored)
	rows, err := f.query(ctx, selectRow, wire.Quorum, f.row(n)[:2]...)
	if err != nil {
		return err
	}
	return f.expect(rows, n, 1)
}

func (f *sensorFeed) readPage(ctx context.Context, stored int64) error {
	sensor := rand.Int64N(stored) % int64(f.Count)
	rows, err := f.query(ctx, selectPage, wire.Quorum, f.row(sensor)[0])
	if err != nil {
		return err
	}
	slices.Reverse(rows)
	all := f.readingsOf(sensor, stored)
	count := min(all, 100)
	return f.expect(rows, sensor+(all-count)*int64(f.Count), count)
}

// verify reads one sensor in 199, from all replicas.
func (f *sensorFeed) verify(ctx context.Context, stored int64) (checked int64, err error) {
	for sensor := int64(0); sensor < min(int64(f.Count), stored); sensor += 199 {
		rows, err := f.query(ctx, selectPartition, wire.All, f.row(sensor)[0])
		if err != nil {
			return 0, err
		}
		if err := f.expect(rows, sensor, f.readingsOf(sensor, stored)); err != nil {
			return 0, err
		}
		checked += int64(len(rows))
	}
	return checked, nil
}
