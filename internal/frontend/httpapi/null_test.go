package httpapi

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// nullStore is a coordinator whose replicas store nothing, and say at once that they have.
type nullStore struct {
	*coordinator.Coordinator
	rows atomic.Int64
}

func newNullStore(t testing.TB) *nullStore {
	view := threeNodes(t).View()
	return &nullStore{Coordinator: newCoordinator(t, func() *schema.View { return view }, nullPeers{}, time.Now)}
}

func (s *nullStore) Commit(ctx context.Context, w *coordinator.Write) (*coordinator.Result, error) {
	s.rows.Add(int64(w.Rows()))
	return s.Coordinator.Commit(ctx, w)
}

type nullPeers struct{}

func (nullPeers) Apply(_ ring.NodeID, _ *wire.Group, _ time.Time, sink wire.Sink, tag uint32) uint32 {
	sink.Done(tag, wire.Verdict{})
	return 0
}

func (nullPeers) GiveUp(ring.NodeID, uint32, wire.Sink, uint32) {}

func (nullPeers) Read(context.Context, ring.NodeID, *wire.ReadRequest) (wire.ReadAnswer, error) {
	return wire.ReadAnswer{}, nil
}

func (nullPeers) Scan(context.Context, ring.NodeID, *wire.ScanRequest) (wire.ScanAnswer, error) {
	return wire.ScanAnswer{}, wire.Verdict{Code: wire.Failed, Detail: "not expected"}.Err()
}

func (nullPeers) List(context.Context, ring.NodeID, *wire.ListRequest) (wire.ListAnswer, error) {
	return wire.ListAnswer{}, nil
}

func (nullPeers) Changes(context.Context, ring.NodeID, *wire.ChangesRequest) (wire.ChangesAnswer, error) {
	return wire.ChangesAnswer{}, nil
}

// nullAnswer is a ResponseWriter without a connection.
type nullAnswer struct {
	header http.Header
	status int
	bytes  int
}

func (a *nullAnswer) Header() http.Header         { return a.header }
func (a *nullAnswer) WriteHeader(status int)      { a.status = status }
func (a *nullAnswer) Write(p []byte) (int, error) { a.bytes += len(p); return len(p), nil }
func (a *nullAnswer) Flush()                      {}

// benchmarkBulk measures the path of bulk per event, without connections and replicas.
func benchmarkBulk(b *testing.B, query string, streams int) {
	null := newNullStore(b)
	f := newAPIOn(b, null, newFakeStore(b), nil)
	const lines = 10_000
	var body bytes.Buffer
	for i := range lines {
		body.WriteString(`{"stream":"sensors/`)
		body.WriteString(strings.Repeat("0", 3))
		body.WriteByte('a' + byte(i%streams))
		body.WriteString(`","time":"2026-01-02T03:04:05.678Z","type":"reading","data":{"v":"`)
		body.WriteString(strings.Repeat("x", 180))
		body.WriteString("\"}}\n")
	}
	b.ReportAllocs()
	b.SetBytes(int64(body.Len()) / lines)
	b.ResetTimer()
	for n := 0; n < b.N; n += lines {
		text := body.Bytes()
		if left := b.N - n; left < lines {
			text = text[:len(text)/lines*left]
		}
		req, err := http.NewRequest("POST", "http://localhost/v1/events"+query, io.NopCloser(bytes.NewReader(text)))
		if err != nil {
			b.Fatal(err)
		}
		req.Header.Set("Content-Type", ingest.MediaType)
		w := &nullAnswer{header: http.Header{}}
		f.api.ServeHTTP(w, req)
		if w.status != 200 {
			b.Fatalf("status %d", w.status)
		}
	}
	b.StopTimer()
	if got := null.rows.Load(); got < int64(b.N) {
		b.Fatalf("%d rows of %d events", got, b.N)
	}
}

func BenchmarkBulkSummary(b *testing.B) { benchmarkBulk(b, "", 26) }
func BenchmarkBulkErrors(b *testing.B)  { benchmarkBulk(b, "?ack=errors", 26) }
func BenchmarkBulkLines(b *testing.B)   { benchmarkBulk(b, "?ack=each", 26) }

// BenchmarkSingle measures one event a request, again without a connection.
func BenchmarkSingle(b *testing.B) {
	null := newNullStore(b)
	f := newAPIOn(b, null, newFakeStore(b), nil)
	body := []byte(`{"type":"reading","data":{"v":"` + strings.Repeat("x", 180) + `"}}`)
	b.ReportAllocs()
	for b.Loop() {
		req, err := http.NewRequest("POST", "http://localhost/v1/streams/s/events?w=quorum", bytes.NewReader(body))
		if err != nil {
			b.Fatal(err)
		}
		req.Header.Set("Content-Type", typeJSON)
		w := &nullAnswer{header: http.Header{}}
		f.api.ServeHTTP(w, req)
		if w.status != 201 {
			b.Fatalf("status %d", w.status)
		}
	}
}
