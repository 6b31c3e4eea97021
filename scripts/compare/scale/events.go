package scale

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

// eventsWindow is the time window of the table dunlin.events.
const eventsWindow = 7 * 24 * time.Hour

// generator makes the events of a load. Event n, with its id, is a pure function of n, so a
// request can be repeated and any event can be read and compared.
type generator struct {
	load
	begin time.Time
	step  float64 // nanoseconds from one event to the next
	text  []byte  // values are cut from it, which costs less than to generate each
}

// newGenerator spreads the load's events over whole windows of the past. Appends to it go into
// the newest of them, which is old enough for a retention rule to delete.
func newGenerator(l load, now time.Time) *generator {
	window := int64(eventsWindow / time.Second)
	planned := float64(l.events()) * 1.05
	g := &generator{load: l, begin: time.Unix((now.Unix()/window-int64(l.windows)-1)*window, 0)}
	if l.valueBytes > 0 {
		planned *= 2 // values shrink on disk
		g.text = randomText(64 << 20)
	}
	g.step = float64(l.windows) * float64(eventsWindow) / planned
	return g
}

// randomText returns printable characters that need no escape in JSON. A compressor saves a sixth.
func randomText(size int) []byte {
	var letters []byte
	for c := byte(' '); c <= '~'; c++ {
		if c != '"' && c != '\\' {
			letters = append(letters, c)
		}
	}
	text := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(text) // it never fails
	for i, b := range text {
		text[i] = letters[int(b)*len(letters)>>8]
	}
	return text
}

// scatter turns consecutive numbers into ones that are evenly spread over 32 bits.
func scatter(n int64) int { return int(uint64(n) * 0x9e3779b97f4a7c15 >> 32) }

func (g *generator) id(n int64) event.ID {
	at := g.begin.Add(time.Duration(float64(n) * g.step))
	return event.LineID(at.Truncate(time.Millisecond), uint32(n), uint32(n>>32))
}

func streamName(stream int) string { return string(eventgen.AppendStreamName(nil, stream)) }

// partitions returns the number of streams or sensors.
func (l load) partitions() int { return cmp.Or(l.sensors, l.logs.Streams) }

func (l load) partitionName(i int) string {
	if l.sensors > 0 {
		return string(eventgen.AppendSensorName(nil, i))
	}
	return streamName(i)
}

// appendData appends the data of event n, and returns its type.
func (g *generator) appendData(dst []byte, n int64) (data []byte, kind string) {
	if g.valueBytes == 0 {
		return g.logs.AppendData(dst, n)
	}
	from := scatter(n) % (len(g.text) - g.valueBytes)
	dst = append(append(dst, '"'), g.text[from:from+g.valueBytes-2]...)
	return append(dst, '"'), "value"
}

// appendBatch appends a batch as NDJSON, from event first on, and adds its events to a tally.
func (g *generator) appendBatch(dst []byte, first int64, written tally) []byte {
	for n := first; n < first+g.batch; n++ {
		stream, id := g.logs.Stream(n), g.id(n)
		dst = eventgen.AppendStreamName(append(dst, `{"stream":"`...), stream)
		dst = id.AppendText(append(dst, `","id":"`...))
		dst = append(dst, `","data":`...)
		from := len(dst)
		var kind string
		dst, kind = g.appendData(dst, n)
		written.add(stream, id[:], []byte(kind), dst[from:])
		dst = append(append(append(dst, `,"type":"`...), kind...), "\"}\n"...)
	}
	return dst
}
