package systems

import (
	"encoding/base64"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

// payload appends the JSON of event n, which belongs to a stream.
type payload func(dst []byte, n int64, stream int) []byte

func logEvent(dst []byte, n int64, stream int) []byte {
	dst, _ = eventgen.Logs{Seed: 1}.AppendDataIn(dst, n, stream)
	return dst
}

// randomText is a string of 256 bytes that no system can compress well.
func randomText(dst []byte, _ int64, _ int) []byte {
	const needed = 190 // bytes for 254 letters
	var random [needed + 2]byte
	for i := 0; i < len(random); i += 8 {
		binary.LittleEndian.PutUint64(random[i:], rand.Uint64())
	}
	return append(base64.RawStdEncoding.AppendEncode(append(dst, '"'), random[:needed]), '"')
}

// sensorReading has about 60 bytes. Each stream is a sensor.
func sensorReading(dst []byte, n int64, stream int) []byte {
	sensors := eventgen.Sensors{Seed: 1, Count: scatteredStreams.Streams}
	r := sensors.Reading(n*int64(sensors.Count) + int64(stream))
	dst = strconv.AppendFloat(append(dst, `{"temp":`...), r.Temperature, 'f', -1, 64)
	dst = strconv.AppendFloat(append(dst, `,"humidity":`...), float64(r.Humidity), 'f', -1, 32)
	dst = strconv.AppendInt(append(dst, `,"millivolts":`...), int64(r.Millivolts), 10)
	return append(append(append(dst, `,"state":"`...), r.Status...), `"}`...)
}

// eventsMade numbers the events of all systems, so that no system gets one twice.
var eventsMade atomic.Int64

// nextBatch returns the data of new events, and the numbers of their streams, which streamOf chooses.
func (p payload) nextBatch(streamOf func(event int64) int) (data [][]byte, streams []int) {
	const eventBytes = 300 // above the mean
	first := eventsMade.Add(batchSize) - batchSize
	text := make([]byte, 0, batchSize*eventBytes)
	data, streams = make([][]byte, batchSize), make([]int, batchSize)
	for i := range batchSize {
		start, n := len(text), first+int64(i)
		streams[i] = streamOf(n)
		text = p(text, n, streams[i])
		data[i] = text[start:len(text):len(text)]
	}
	return data, streams
}

var scatteredStreams = eventgen.Scattered(1)

// streamPrefix and a number make the name of a stream.
const streamPrefix = "bench/"

func streamName(number int) string { return streamPrefix + strconv.Itoa(number) }

type event struct {
	stream string
	data   []byte
}

func inStream(stream string, data [][]byte) []event {
	events := make([]event, len(data))
	for i, d := range data {
		events[i] = event{stream, d}
	}
	return events
}
