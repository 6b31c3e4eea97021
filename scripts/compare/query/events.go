package query

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// eventsVersion is part of a kept store's identity. Raise it when the events change.
const eventsVersion = 1

// interval is the time between two events, so a larger data set reaches further back.
const interval = 20 * time.Millisecond

// end is the time at which all data sets end.
var end = time.Date(2026, 3, 14, 21, 0, 0, 0, time.UTC)

// shape says how events are spread over streams.
type shape struct {
	name    string
	streams uint64
	burst   int64 // consecutive events of one stream
}

var shapes = []shape{{"grouped", 2000, 100}, {"scattered", 100_000, 1}}

// message is a kind of log line. A random number replaces the %d of its text.
type message struct {
	percent      int
	kind, status string
	text         string
}

var messages = []message{
	{30, "info", "200", "request completed for customer %d"},
	{14, "info", "200", "served %d items from the cache of the catalog"},
	{8, "info", "201", "order %d accepted, payment method card"},
	{8, "debug", "200", "pool statistics: total=20 acquired=%d waiting=0"},
	{8, "info", "304", "resource not modified since revision %d"},
	{7, "debug", "200", "published message %d to topic order-created"},
	{6, "info", "204", "session %d refreshed by the mobile client"},
	{6, "warn", "404", "no product with the number %d in this region"},
	{4, "warn", "429", "rate limit reached, retry after %d ms"},
	{3, "warn", "401", "token of user %d has expired and must be renewed"},
	{4, "error", "504", "upstream timeout after %d ms while reading the response header"},
	{2, "error", "500", `java.sql.SQLException: connection reset\n\tat com.example.Store.load(Store.java:%d)\n\tat com.example.Checkout.place(Checkout.java:88)`},
}

// rareText replaces the text of rareEvents events, which are evenly spaced.
const (
	rareText   = "deadlock detected, the transaction is rolled back"
	rareEvents = 20
)

var (
	paths    = []string{"/api/v2/products/%d", "/api/v2/search?page=%d", "/api/v2/cart/%d/items", "/api/v2/orders/%d", "/api/v2/account/%d/profile"}
	services = []string{"edge/gateway", "shop/orders", "shop/catalog", "data/broker", "infra/compute"}
)

// dataset is a series of log events. Each event is a function of its number, so no file holds
// them, and any goroutine can make any batch.
type dataset struct {
	shape
	events int64
	start  time.Time // a full minute; no event lies on one

	byPercent []*message
}

func newDataset(s shape, events int64) *dataset {
	d := &dataset{shape: s, events: events, start: end.Add(-time.Duration(events) * interval).Truncate(time.Minute)}
	for i, m := range messages {
		for range m.percent {
			d.byPercent = append(d.byPercent, &messages[i])
		}
	}
	return d
}

func (d *dataset) String() string { return fmt.Sprintf("%s-%d", d.name, d.events) }

// event is an event before its text is written.
type event struct {
	number, ms     int64 // ms is its Unix time
	kind, status   string
	text           string
	stream         uint64
	request, noise uint64 // its id, and the bits for its other numbers
}

func (d *dataset) event(n int64) event {
	const offset = 7 // ms
	noise := mix(3 * n)
	m := d.byPercent[noise%100]
	e := event{
		number: n, ms: d.start.UnixMilli() + offset + n*interval.Milliseconds(),
		kind: m.kind, status: m.status, text: m.text,
		stream: mix(3*(n/d.burst)+1) % d.streams, request: mix(3*n + 2), noise: noise,
	}
	spacing := d.events / rareEvents
	if n%spacing == 4321%spacing {
		e.text = rareText
	}
	return e
}

// mix is the SplitMix64 generator's output number n.
func mix(n int64) uint64 {
	x := uint64(n+1) * 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// appendLines appends some events as NDJSON, or as a push.
func (d *dataset) appendLines(dst []byte, first, count int64) []byte {
	if d.shape == pushedShape {
		return d.appendPush(dst, first, count)
	}
	for n := first; n < first+count; n++ {
		dst = d.event(n).appendLine(dst)
	}
	return dst
}

func (e event) appendLine(b []byte) []byte {
	b = e.appendStream(append(b, `{"stream":"`...))
	b = time.UnixMilli(e.ms).UTC().AppendFormat(append(b, `","time":"`...), time.RFC3339Nano)
	b = append(append(b, `","type":"`...), e.kind...)
	b = e.appendData(append(b, `","data":`...))
	return append(b, "}\n"...)
}

func (e event) appendStream(b []byte) []byte {
	b = append(b, services[e.stream%uint64(len(services))]...)
	hyphen := len(b)
	b = strconv.AppendUint(b, 100_000+e.stream, 10) // five digits, after a 1
	b[hyphen] = '-'
	return b
}

func (e event) appendRequestID(b []byte) []byte { return appendHex(b, e.request) }

// appendData appends the event's JSON. Its numbers are shifted at random, so that small ones are common.
func (e event) appendData(b []byte) []byte {
	x := e.noise
	method := "GET"
	if e.status == "201" {
		method = "POST"
	}
	b = e.appendRequestID(append(b, `{"request_id":"`...))
	b = append(append(b, `","method":"`...), method...)
	b = appendFilled(append(b, `","path":"`...), paths[(x>>27&255)%uint64(len(paths))], (x>>35&4095)>>(x>>47&7))
	b = append(append(b, `","status":`...), e.status...)
	b = strconv.AppendUint(append(b, `,"duration_ms":`...), (x>>50&1023)>>(x>>60&7), 10)
	b = strconv.AppendInt(append(b, '.'), e.number*7%10, 10)
	b = appendFilled(append(b, `,"message":"`...), e.text, (x>>8&0xffff)>>(x>>24&7))
	return append(b, `"}`...)
}

// appendFilled appends a text, with a number in place of its %d.
func appendFilled(b []byte, text string, number uint64) []byte {
	before, after, found := strings.Cut(text, "%d")
	b = append(b, before...)
	if found {
		b = strconv.AppendUint(b, number, 10)
	}
	return append(b, after...)
}
