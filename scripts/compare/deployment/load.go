package deployment

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

const (
	batchEvents = 100
	pushLines   = 1000
	podLines    = 100
)

// load is one way of writing events.
type load struct {
	title, path, contentType string

	events  int64 // in a request
	callers int
	// body returns the request with a number, and the bytes of its lines.
	body func(number int64) (body []byte, lines int)
}

var (
	batches = load{"Batches of 100 log events over 100,000 streams", "/v1/events", "application/x-ndjson", batchEvents, 32, batchBody}
	pushes  = load{"Pushes of 1,000 lines with eight labels", "/loki/api/v1/push", "application/json", pushLines, 6, pushBody}
)

func batchBody(number int64) (body []byte, lines int) {
	body = appendBatch(nil, eventgen.Scattered(1), number)
	return body, len(body)
}

func appendBatch(body []byte, logs eventgen.Logs, number int64) []byte {
	for i := range int64(batchEvents) {
		body = logs.AppendLine(body, number*batchEvents+i, time.Now())
	}
	return body
}

const (
	podLabels = `{"cluster":"prod-eu-west-1","namespace":"shop","app":"cart-%[1]d","container":"cart-%[1]d","job":"shop/cart-%[1]d",` +
		`"stream":"stdout","pod":"cart-%[1]d-7d9f8c6b5d-%05[2]x","node_name":"ip-10-0-%[3]d-17.eu-west-1.compute.internal"}`
	podLine = `{"level":"info","msg":"request completed","method":"GET","path":"/api/v1/carts/%d/items","status":200,"duration_ms":%d,` +
		`"trace_id":"%016x%016x","user_agent":"Mozilla/5.0 (X11; Linux x86_64) Firefox/128.0","remote":"10.0.%d.%d"}`
)

// pushBody has the access logs of ten of 200 pods.
func pushBody(number int64) (body []byte, lines int) {
	draw := rand.New(rand.NewPCG(1, uint64(number)))
	at := time.Now().UnixNano()
	body = append(body, `{"streams":[`...)
	for _, pod := range draw.Perm(200)[:pushLines/podLines] {
		body = fmt.Appendf(body, `{"stream":`+podLabels+`,"values":[`, pod%20, pod*7919, pod%30)
		for range podLines {
			at += draw.Int64N(1e6)
			line := fmt.Sprintf(podLine, draw.IntN(1e6), draw.IntN(900), draw.Uint64(), draw.Uint64(), draw.IntN(256), draw.IntN(256))
			body = fmt.Appendf(body, `["%d",%s],`, at, strconv.Quote(line))
			lines += len(line)
		}
		body = append(bytes.TrimSuffix(body, []byte(",")), "]},"...)
	}
	return append(bytes.TrimSuffix(body, []byte(",")), "]}"...), lines
}

var httpClient = &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}}

func (l load) post(ctx context.Context, node string, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, node+l.path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", l.contentType)
	response, err := httpClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNoContent {
		return fmt.Errorf("%s: %s: %s", node, response.Status, text)
	}
	return err
}
