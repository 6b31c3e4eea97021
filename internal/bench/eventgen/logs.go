package eventgen

import (
	"strconv"
	"time"
)

// Logs is an endless sequence of log events. Streams and Run must be positive.
type Logs struct {
	Seed    uint64
	Streams int
	// Run is how many consecutive events belong to one stream.
	Run int
}

// Grouped is the load in which each batch of 100 belongs to one of 2,000 streams.
func Grouped(seed uint64) Logs { return Logs{Seed: seed, Streams: 2000, Run: 100} }

// Scattered is the load in which each event belongs to any of 100,000 streams.
func Scattered(seed uint64) Logs { return Logs{Seed: seed, Streams: 100_000, Run: 1} }

// eventsPerRequest consecutive events share a request id, if they are in one stream.
const eventsPerRequest = 2

// Stream returns the number of event n's stream.
func (l Logs) Stream(n int64) int {
	r := newRandom(l.Seed, forStream, uint64(n/int64(l.Run)))
	return r.below(l.Streams)
}

// AppendStreamName appends the name of a stream, such as "shop/orders-00041".
func AppendStreamName(dst []byte, stream int) []byte {
	dst = append(dst, services[stream%len(services)].name...)
	return appendPadded(append(dst, '-'), stream)
}

// appendPadded appends n with at least five digits.
func appendPadded(dst []byte, n int) []byte {
	for limit := 10_000; limit > 1 && n < limit; limit /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(n), 10)
}

// AppendData appends the data of event n, a JSON object, and also returns the event's type.
func (l Logs) AppendData(dst []byte, n int64) (data []byte, kind string) {
	return l.AppendDataIn(dst, n, l.Stream(n))
}

// AppendDataIn is AppendData for a caller that chooses the stream. It uses only Seed.
func (l Logs) AppendDataIn(dst []byte, n int64, stream int) (data []byte, kind string) {
	t, s := l.choose(n, stream)
	return t.append(dst, &s), t.kind
}

// AppendLine appends event n as a line of NDJSON with stream, time, type and data.
// The time is cut to milliseconds.
func (l Logs) AppendLine(dst []byte, n int64, at time.Time) []byte {
	stream := l.Stream(n)
	t, s := l.choose(n, stream)
	dst = AppendStreamName(append(dst, `{"stream":"`...), stream)
	dst = appendTime(append(dst, `","time":"`...), at)
	dst = append(append(dst, `","type":"`...), t.kind...)
	dst = t.append(append(dst, `","data":`...), &s)
	return append(dst, "}\n"...)
}

func (l Logs) choose(n int64, stream int) (*template, sources) {
	s := sources{
		seed:    l.Seed,
		host:    newRandom(l.Seed, forHost, uint64(stream)),
		request: newRandom(l.Seed+uint64(stream), forRequest, uint64(n/eventsPerRequest)),
		event:   newRandom(l.Seed, forEvent, uint64(n)),
	}
	templates := services[stream%len(services)].templates
	return templates[s.event.below(len(templates))], s
}

// appendTime appends RFC 3339 in UTC with milliseconds. Go has a fast path only for the
// layout without them.
func appendTime(dst []byte, at time.Time) []byte {
	dst = at.UTC().AppendFormat(dst, time.RFC3339)
	ms := at.Nanosecond() / 1e6
	return append(dst[:len(dst)-1], '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}
