package pack

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

type row struct{ key, value []byte }

// load is a stretch of a run, and the same number of events as NDJSON in the order of arrival.
type load struct {
	name string
	rows []row
	json []byte
}

const week = 7 * 24 * time.Hour

var (
	start       = time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	eventShape  = record.Shape{Table: 1, Window: week, Clustering: []record.Component{{Type: types.TimeUUID}}}
	sensorShape = record.Shape{Table: 7, Window: week, Clustering: []record.Component{{Type: types.Timestamp, Desc: true}}}
)

func keyOf(shape *record.Shape, partition []byte, clustering ...[]byte) []byte {
	return must(shape.AppendRowKey(nil, token.Of(partition), partition, must(shape.AppendSuffix(nil, clustering...))))
}

// eventRow makes the row that an append makes.
func eventRow(stream []byte, id event.ID, kind string, data []byte, written time.Time) row {
	live := record.Live(written.UnixMicro(), 0, 0)
	r := record.Row{Liveness: live, Cells: []record.Cell{
		record.PlaceCell(nil, live.Timestamp, live),
		{Column: 3, Timestamp: live.Timestamp, Value: []byte(kind)},
		{Column: 4, Timestamp: live.Timestamp, Value: data},
	}}
	return row{keyOf(&eventShape, stream, id[:]), r.Append(nil)}
}

// sorted sorts rows, also in memory: a store reads them from blocks, without cache misses.
func sorted(rows []row) []row {
	slices.SortFunc(rows, func(a, b row) int { return bytes.Compare(a.key, b.key) })
	var block []byte
	for i, r := range rows {
		start := len(block)
		block = append(append(block, r.key...), r.value...)
		rows[i] = row{block[start:][:len(r.key)], block[start+len(r.key):]}
	}
	return slices.CompactFunc(rows, func(a, b row) bool { return bytes.Equal(a.key, b.key) })
}

// logLoad returns about so many rows from a run of total events, which 32 clients sent in
// batches of 100, 50,000 a second.
func logLoad(name string, logs eventgen.Logs, rows, total int) load {
	l, random := load{name: name}, rand.New(rand.NewPCG(1, 2))
	var clients [32]*event.IDs
	for i := range clients {
		clients[i] = event.NewIDs(random.Uint32())
	}
	var ids *event.IDs
	var at, written time.Time
	var stream []byte
	for n := range int64(total) {
		if n%100 == 0 {
			ids = clients[random.IntN(len(clients))]
			written = start.Add(time.Duration(n*20+random.Int64N(2000)) * time.Microsecond)
			at = written.Add(-time.Second).Truncate(time.Millisecond)
		}
		at = at.Add(time.Duration(random.IntN(10)) * time.Millisecond)
		id := ids.Next(at)
		if n < int64(rows) {
			l.json = logs.AppendLine(l.json, n, at)
		}
		stream = eventgen.AppendStreamName(stream[:0], logs.Stream(n))
		if token.Of(stream).Ordinal()/uint64(rows) <= math.MaxUint64/uint64(total) {
			data, kind := logs.AppendData(nil, n)
			l.rows = append(l.rows, eventRow(stream, id, kind, data, written))
		}
	}
	l.rows = sorted(l.rows)
	return l
}

// sensorLoad returns 200 readings of each sensor, a second apart.
func sensorLoad(rows int) load {
	l, random := load{name: "sensors"}, rand.New(rand.NewPCG(1, 2))
	sensors := eventgen.Sensors{Seed: 1, Count: rows / 200}
	be := binary.BigEndian
	for n := range int64(rows) {
		reading := sensors.Reading(n)
		at := start.Add(time.Duration(n/int64(sensors.Count)*1000+random.Int64N(20)) * time.Millisecond)
		written := at.UnixMicro() + random.Int64N(5000)
		r := record.Row{Liveness: record.Live(written, 0, 0), Cells: []record.Cell{
			{Column: 3, Timestamp: written, Value: be.AppendUint64(nil, math.Float64bits(reading.Temperature))},
			{Column: 4, Timestamp: written, Value: be.AppendUint32(nil, math.Float32bits(reading.Humidity))},
			{Column: 5, Timestamp: written, Value: be.AppendUint32(nil, uint32(reading.Millivolts))},
			{Column: 6, Timestamp: written, Value: []byte(reading.Status)},
		}}
		key := keyOf(&sensorShape, eventgen.AppendSensorName(nil, reading.Sensor), be.AppendUint64(nil, uint64(at.UnixMilli())))
		l.rows = append(l.rows, row{key, r.Append(nil)})
		l.json = sensors.AppendLine(l.json, n, at)
	}
	l.rows = sorted(l.rows)
	return l
}

// loads are like those of make bench-scale, in a run of total events.
func loads(rows, total int) []load {
	return []load{
		logLoad("grouped", eventgen.Grouped(1), rows, total),
		logLoad("scattered", eventgen.Scattered(1), rows, total),
		sensorLoad(rows),
	}
}

// encode cuts rows into full packs.
func encode(t testing.TB, w *Writer, rows []row, level Level) (packs [][]byte) {
	for i, r := range rows {
		if err := w.Add(r.key, r.value); err != nil {
			t.Fatal(err)
		}
		if w.Full(level) || i == len(rows)-1 {
			packs = append(packs, w.Finish(nil, level))
		}
	}
	return packs
}

func bytesPerRow(packs [][]byte, rows int) float64 {
	return float64(len(slices.Concat(packs...))) / float64(rows)
}

// The writer falls back to raw bytes without a word, so only sizes show that columns work.
func TestLoadsPackSmall(t *testing.T) {
	const rows = 10_000
	limits := map[string]float64{"grouped": 1.3, "scattered": 1.45, "sensors": 0.55}
	encoder := must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)))
	for _, l := range loads(rows, 500_000) {
		packs := encode(t, &Writer{}, l.rows, Small)
		checkPacks(t, &Pack{}, packs, l.rows)
		size, json := bytesPerRow(packs, len(l.rows)), float64(len(encoder.EncodeAll(l.json, nil)))/rows
		t.Logf("%s: %.1f bytes a row; %.1f as compressed JSON", l.name, size, json)
		if size > limits[l.name]*json {
			t.Errorf("%s: more than %.1f times the compressed JSON", l.name, limits[l.name])
		}
	}
}

// BenchmarkLoads reports the time to encode a row, to decode a row of a whole pack, to read one
// row alone, and to search a pack with and without decoding its columns.
func BenchmarkLoads(b *testing.B) {
	for _, l := range loads(20_000, 2_000_000) {
		for level, name := range []string{Fast: "fast", Small: "small"} {
			benchmarkLoad(b, l.name+"/"+name, l.rows, Level(level))
		}
	}
}

func benchmarkLoad(b *testing.B, name string, rows []row, level Level) {
	var w Writer
	var p Pack
	packs := encode(b, &w, rows, level)
	b.Run(name+"/encode", func(b *testing.B) {
		var out []byte
		for i := 0; b.Loop(); i++ {
			if err := w.Add(rows[i%len(rows)].key, rows[i%len(rows)].value); err != nil {
				b.Fatal(err)
			}
			if w.Full(level) || i%len(rows) == len(rows)-1 {
				out = w.Finish(out[:0], level)
			}
		}
		w.Reset()
		b.ReportMetric(bytesPerRow(packs, len(rows)), "B/row")
	})
	b.Run(name+"/decode", func(b *testing.B) {
		for i, done := 0, 0; done < b.N; i++ {
			if err := readAll(&p, packs[i%len(packs)]); err != nil {
				b.Fatal(err)
			}
			done += p.Len()
		}
	})
	b.Run(name+"/one", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			if err := p.Decode(packs[i%len(packs)]); err != nil {
				b.Fatal(err)
			}
			must(p.OneValue(p.Search(p.Key(i % p.Len()))))
		}
	})
}
