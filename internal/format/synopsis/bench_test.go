package synopsis_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/format/words"
)

// A usual pack of an access log has this many rows and bytes.
const (
	packRows = 128
	packSize = 37 * packRows
)

var requestMessages = []struct {
	weight int
	kind   string
	status int
	text   string
}{
	{30, "info", 200, "request completed for customer %d"},
	{14, "info", 200, "served %d items from the cache of the catalog"},
	{8, "info", 201, "order %d accepted, payment method card"},
	{8, "debug", 200, "pool statistics: total=20 acquired=%d waiting=0"},
	{8, "info", 304, "resource not modified since revision %d"},
	{7, "debug", 200, "published message %d to topic order-created"},
	{6, "info", 204, "session %d refreshed by the mobile client"},
	{6, "warn", 404, "no product with the number %d in this region"},
	{4, "warn", 429, "rate limit reached, retry after %d ms"},
	{3, "warn", 401, "token of user %d has expired and must be renewed"},
	{4, "error", 504, "upstream timeout after %d ms while reading the response header"},
	{2, "error", 500, `java.sql.SQLException: connection reset\n\tat com.example.Store.load(Store.java:%d)\n\tat com.example.Checkout.place(Checkout.java:88)`},
}

var requestPaths = []string{"products/%d", "search?page=%d", "cart/%d/items", "orders/%d", "account/%d/profile"}

// request returns an event of an access log, in which each event has a random id.
func request(n int) (data []byte, kind string) {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	messages := requestMessages
	for left := r.IntN(100); left >= messages[0].weight; messages = messages[1:] {
		left -= messages[0].weight
	}
	m, method := messages[0], "GET"
	if m.status == 201 {
		method = "POST"
	}
	skewed := func(limit int) int { return r.IntN(limit) >> r.IntN(8) }
	path := fmt.Sprintf(requestPaths[r.IntN(len(requestPaths))], skewed(4096))
	return fmt.Appendf(nil, `{"request_id":"%016x","method":"%s","path":"/api/v2/%s","status":%d,"duration_ms":%d.%d,"message":"%s"}`,
		r.Uint64(), method, path, m.status, skewed(1024), r.IntN(10), fmt.Sprintf(m.text, skewed(65536))), m.kind
}

type workload struct {
	name  string
	event func(n int) (data []byte, kind string)
}

var (
	requests  = workload{"requests", request}
	workloads = []workload{
		requests,
		{"grouped", func(n int) ([]byte, string) { return eventgen.Grouped(1).AppendData(nil, int64(n)) }},
		{"scattered", func(n int) ([]byte, string) { return eventgen.Scattered(1).AppendData(nil, int64(n)) }},
	}
)

func (w workload) packs(count int) [][]synopsis.Row {
	const second, now = 10_000_000, 1_800_000_000 // a timeuuid counts 100 ns
	packs := make([][]synopsis.Row, count)
	for n := range count * packRows {
		data, kind := w.event(n)
		row := synopsis.Row{Time: 1<<56 + uint64(n)*second, Type: []byte(kind), Data: data, Plain: true, Latest: (now + int64(n)) * 1e6}
		packs[n/packRows] = append(packs[n/packRows], row)
	}
	return packs
}

func (w workload) synopses(count int) (all [][]byte) {
	var b synopsis.Builder
	for i, rows := range w.packs(count) {
		all = append(all, build(&b, nil, rows, bindingOf(i)))
	}
	return all
}

func bindingOf(ordinal int) synopsis.Binding {
	return synopsis.Binding{Ordinal: uint64(ordinal), PackHash: uint64(ordinal+1) * 0xd1342543de82ef95, PackSize: packSize}
}

func build(b *synopsis.Builder, dst []byte, rows []synopsis.Row, binding synopsis.Binding) []byte {
	return buildVersion(b, synopsis.Version1, dst, rows, binding)
}

func buildVersion(b *synopsis.Builder, v synopsis.Version, dst []byte, rows []synopsis.Row, binding synopsis.Binding) []byte {
	b.Reset(v)
	for _, row := range rows {
		b.Add(row)
	}
	return b.Append(dst, binding)
}

func queryOf(word string) *synopsis.Query {
	return synopsis.NewQuery(words.New([][]words.Word{{{Text: []byte(word)}}}))
}

func BenchmarkBuild(b *testing.B) {
	for _, w := range workloads {
		b.Run(w.name, func(b *testing.B) {
			packs, size := w.packs(64), 0
			var builder synopsis.Builder
			var encoded []byte
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				encoded = buildVersion(&builder, synopsis.Version2, encoded[:0], packs[i%len(packs)], bindingOf(i))
				size += len(encoded)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*packRows), "ns/event")
			b.ReportMetric(float64(size)/float64(b.N*packRows), "B/event")
		})
	}
}

func BenchmarkRead(b *testing.B) {
	all, id := requests.synopses(256), queryOf("4bf92f3577b34da6")
	var r synopsis.Reader
	for _, question := range []struct {
		name string
		ask  func()
	}{
		{"header", func() {}},
		{"id", func() { r.Lacks(id) }},
		{"types", func() { r.Types() }},
		{"field", func() { r.Field("status") }},
		{"absent field", func() { r.Field("level") }},
	} {
		b.Run(question.name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				r.Open(all[i%len(all)])
				question.ask()
			}
		})
	}
}
