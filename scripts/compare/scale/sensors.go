package scale

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
)

const (
	createKeyspace = `CREATE KEYSPACE IF NOT EXISTS bench WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': %d}`
	createReadings = `CREATE TABLE IF NOT EXISTS bench.readings (sensor text, at timestamp, temperature double, humidity float,
		millivolts int, status text, PRIMARY KEY (sensor, at)) WITH windows = {'width': '1d'}`
	readingColumns = "sensor, at, temperature, humidity, millivolts, status"
	insertReading  = "INSERT INTO bench.readings (" + readingColumns + ") VALUES (?, ?, ?, ?, ?, ?) USING TIMESTAMP ?"
	scanReadings   = "SELECT " + readingColumns + " FROM bench.readings WHERE token(sensor) >= %d AND token(sensor) <= %d"
)

// reading returns the sensor of reading n, and the readingColumns as CQL encodes them. Each sensor
// reports once a second, up to 20 ms late.
func (g *generator) reading(n int64) (sensor int, columns [][]byte) {
	r := eventgen.Sensors{Seed: 1, Count: g.sensors}.Reading(n)
	late := time.Duration(rand.NewPCG(1, uint64(n)).Uint64()%20) * time.Millisecond
	at := g.begin.Add(time.Duration(n)*(time.Second/time.Duration(g.sensors)) + late)
	be := binary.BigEndian
	return r.Sensor, [][]byte{
		eventgen.AppendSensorName(nil, r.Sensor),
		be.AppendUint64(nil, uint64(at.UnixMilli())),
		be.AppendUint64(nil, math.Float64bits(r.Temperature)),
		be.AppendUint32(nil, math.Float32bits(r.Humidity)),
		be.AppendUint32(nil, uint32(r.Millivolts)),
		[]byte(r.Status),
	}
}

// sendReadings writes unlogged batches, because single statements would spend most of the CPU
// outside the store. Each row has its own write timestamp, as it would from a single statement.
func (d *side) sendReadings(ctx context.Context, batches int64) error {
	conn, err := d.connectCQL(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if d.stored == 0 {
		for _, statement := range []string{fmt.Sprintf(createKeyspace, d.nodes), createReadings} {
			if _, err := conn.Do(ctx, driver.Query(statement)); err != nil {
				return err
			}
		}
	}
	insert, err := conn.Prepare(ctx, insertReading)
	if err != nil {
		return err
	}
	return loop.Each(ctx, writers, batches, func(ctx context.Context, _ int, i int64) error {
		var inserts []*wire.Request
		first, timestamp := d.stored+i*d.events.batch, time.Now().UnixMicro()
		for n := first; n < first+d.events.batch; n++ {
			sensor, columns := d.events.reading(n)
			d.written.add(sensor, columns[1:]...)
			timestamp += 1 + rand.Int64N(20)
			values := append(columns, binary.BigEndian.AppendUint64(nil, uint64(timestamp)))
			inserts = append(inserts, driver.Execute(insert, values...))
		}
		batch := driver.Batch(wire.BatchUnlogged, inserts...)
		batch.Consistency = wire.All
		_, err := d.doCQL(ctx, conn, batch)
		return err
	})
}
