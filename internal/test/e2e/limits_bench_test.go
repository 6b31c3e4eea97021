//go:build linux

package e2e

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/internal/input/units"
)

var (
	noisyLimit  = flag.String("noisy-limit", "", "run TestNoisyNeighbor with this write rate limit, such as 500KB")
	noisyBatch  = flag.Int("noisy-batch", 100, "events in each request of the noisy user")
	noisyRounds = flag.Int("noisy-rounds", 5, "rounds of TestNoisyNeighbor")
	noisyEach   = flag.Duration("noisy-each", 3*time.Second, "length of a turn of TestNoisyNeighbor")
)

// producer posts one body to all nodes in turn, at a fixed rate, whatever the responses are.
type producer struct {
	user, secret, path, media string
	body                      []byte
	nodes                     []*node
	http                      *http.Client
	sent, accepted, failed    atomic.Int64 // requests; a 429 is neither accepted nor failed
}

func newProducer(t *testing.T, nodes []*node, user, path, media string, body []byte) *producer {
	transport := &http.Transport{MaxIdleConnsPerHost: 1024}
	t.Cleanup(transport.CloseIdleConnections)
	return &producer{
		user: user, secret: addUser(t, nodes[0], user, "--append", "*"), path: path, media: media, body: body,
		nodes: nodes, http: &http.Client{Transport: transport, Timeout: 30 * time.Second},
	}
}

func (p *producer) post(to *node) {
	p.sent.Add(1)
	r, _ := http.NewRequest(http.MethodPost, to.url()+p.path, bytes.NewReader(p.body))
	r.SetBasicAuth(p.user, p.secret)
	r.Header.Set("Content-Type", p.media)
	response, err := p.http.Do(r)
	if err != nil {
		p.failed.Add(1)
		return
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	if response.StatusCode/100 == 2 {
		p.accepted.Add(1)
	} else if response.StatusCode != http.StatusTooManyRequests {
		p.failed.Add(1)
	}
}

// run returns the latencies. They count from when each request was due, so a stall hides nothing.
func (p *producer) run(ctx context.Context, perSecond float64, length time.Duration) []time.Duration {
	latencies := make([]time.Duration, int(perSecond*length.Seconds()))
	var running sync.WaitGroup
	began := time.Now()
	for i := range latencies {
		due := began.Add(time.Duration(float64(i) / perSecond * float64(time.Second)))
		if conc.Sleep(ctx, time.Until(due)) != nil {
			break
		}
		running.Go(func() {
			p.post(p.nodes[i%len(p.nodes)])
			latencies[i] = time.Since(due)
		})
	}
	running.Wait()
	return latencies
}

// TestNoisyNeighbor is a benchmark. One user appends 500 single events a second: in turns alone, and
// beside a user who offers ten times its limit and ignores Retry-After. The controls are a tenth of
// that load, which a perfect limiter would admit too, and all of that load without a limit.
func TestNoisyNeighbor(t *testing.T) {
	if *noisyLimit == "" {
		t.Skip("a benchmark: make bench-limits runs it")
	}
	const warmUp = time.Second
	measured := *noisyEach
	limit, err := units.ParseRate(*noisyLimit)
	if err != nil {
		t.Fatal(err)
	}
	nodes := startNodes(t, 64, 3)
	words := newEventGenerator(1)
	var lines []byte
	for i := range *noisyBatch {
		lines = fmt.Appendf(lines, `{"stream":"noisy/%d","data":{"message":%q}}`+"\n", i, words.text(40))
	}
	quiet := newProducer(t, nodes, "quiet", "/v1/streams/quiet/events", "application/json", []byte(`{"data":{"order":1}}`))
	limited := newProducer(t, nodes, "limited", "/v1/events", "application/x-ndjson", lines)
	unlimited := newProducer(t, nodes, "unlimited", "/v1/events", "application/x-ndjson", lines)
	protect(t, nodes)
	changeAccess(t, nodes[0], "user", "limit", limited.user, "--write-rate", *noisyLimit)
	offered := 10 * float64(limit) * float64(len(nodes)) / float64(len(lines))

	turns := []struct {
		name  string
		noisy *producer
		rate  float64
		p99s  []time.Duration
	}{
		{name: "alone"},
		{name: "beside a limited user", noisy: limited, rate: offered},
		{name: "beside the allowed load", noisy: unlimited, rate: offered / 10},
		{name: "beside an unlimited user", noisy: unlimited, rate: offered},
	}
	// Both users share this process, and the noisy user's garbage must not delay the quiet user.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 << 30))
	measure := func(turn int) {
		runtime.GC()
		var noise sync.WaitGroup
		if noisy := turns[turn].noisy; noisy != nil {
			noise.Go(func() { noisy.run(t.Context(), turns[turn].rate, warmUp+measured) })
		}
		quiet.run(t.Context(), 500, warmUp)
		latencies := quiet.run(t.Context(), 500, measured)
		noise.Wait()
		slices.Sort(latencies)
		turns[turn].p99s = append(turns[turn].p99s, latencies[len(latencies)*99/100].Round(10*time.Microsecond))
	}
	for range *noisyRounds {
		measure(0)
		measure(1)
		measure(2)
	}
	if refused := quiet.sent.Load() - quiet.accepted.Load(); refused+limited.failed.Load() > 0 {
		t.Errorf("%d requests of the quiet user and %d of the limited user failed", refused, limited.failed.Load())
	}
	for range 3 { // last, because the nodes go on sealing that data afterward
		measure(3)
	}

	middle := func(all []time.Duration) time.Duration { return slices.Sorted(slices.Values(all))[len(all)/2] }
	for _, turn := range turns {
		ratio := float64(middle(turn.p99s)) / float64(middle(turns[0].p99s))
		t.Logf("%-25s p99 %s, %.2f times alone; the median of %v", turn.name, middle(turn.p99s), ratio, turn.p99s)
	}
	t.Logf("the limited user offered %.0f events a second; %d of its %d requests were accepted",
		offered*float64(*noisyBatch), limited.accepted.Load(), limited.sent.Load())
}
