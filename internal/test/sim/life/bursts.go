package life

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// burstBytes exceeds the log that a node's tails share, which has 2 MiB with the simulator's memory
// budget, and a connection's buffers.
const burstBytes = 3 << 20

// slowTail is one connection whose reader pauses.
type slowTail struct {
	request *request
	refusal int // the status, unless it is 200
	body    io.ReadCloser
	lines   *bufio.Reader
	check   *tailCheck
}

// tailSlowly enlarges the events of one stream to a burst, and has load send them while a tail is open.
// The reader falls off the shared log in the middle of the burst, and must still get each event once.
func (w *world) tailSlowly(drafts []*draft, load func()) {
	padding := strings.Repeat("x", burstBytes/len(drafts))
	for _, d := range drafts {
		d.pad(padding)
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestPatience)
	defer cancel()
	tail, err := w.openTail(ctx, drafts[0].stream, len(drafts))
	load()
	if err == nil {
		defer tail.body.Close()
		err = w.readBurst(tail, drafts)
	}
	w.count(w.demandOf(tail.request))
	if err != nil {
		w.note("  the slow tail has ended: %v", err)
		w.explain(failure{demand: w.demandOf(tail.request), status: tail.refusal, text: fmt.Sprintf("%s: %v", tail.request, err)})
	}
}

// openTail returns when the node has begun to follow the stream. The tail has its request also after an error.
func (w *world) openTail(ctx context.Context, stream string, events int) (*slowTail, error) {
	r := newRequest(http.MethodGet, "/v1/streams/"+url.PathEscape(stream)+"/tail")
	w.withBatch(r, events)
	r.to = w.connectedNode()
	r.began = time.Now()
	tail := &slowTail{request: r, check: w.newTailCheck(r)}
	if r.to == nil {
		return tail, errNoNode
	}
	out, err := http.NewRequestWithContext(ctx, r.method, w.target(r), nil)
	if err != nil {
		panic(err)
	}
	out.SetBasicAuth(operatorName, w.secret)
	in, err := w.http.Do(out)
	if err != nil {
		return tail, err
	}
	w.note("  machine %d: %s: %d", r.to.index, r, in.StatusCode)
	if in.StatusCode != http.StatusOK {
		tail.refusal = in.StatusCode
		return tail, errors.Join(errors.New(in.Status), in.Body.Close())
	}
	tail.body, tail.lines = in.Body, bufio.NewReader(in.Body)
	return tail, nil
}

// readBurst reads, with pauses, until a watermark has passed the burst or a fault stalls the tail.
func (w *world) readBurst(tail *slowTail, drafts []*draft) error {
	t, by := w.table(eventsTable), w.reader(w.settings.quorum(), w.now())
	pauseEvery := oneOf(w.extra, 700, 2000)
	for read := 0; ; read++ {
		if read%pauseEvery == 0 {
			time.Sleep(1500 * time.Millisecond)
		}
		text, err := tail.lines.ReadBytes('\n')
		if err != nil {
			return err
		}
		var line tailLine
		if err := json.Unmarshal(text, &line); err != nil {
			w.violate(BrokenPromise, "a line of a tail is not the documented JSON: %v: %.200s", err, text)
			return nil
		}
		tail.check.add(line)
		if line.Waiting != nil && !w.mustSucceed(w.demandOf(tail.request)) {
			return nil
		}
		if line.hasPassed(by.during.to) {
			break
		}
	}
	for _, d := range drafts {
		name := eventName{d.stream, d.key}
		if _, came := tail.check.passed[name]; !came && t.event(name) != nil && !t.event(name).mayShow("", by) {
			w.violate(WrongData, "a slow tail has passed event %s of %.40q without it: %s; %s", d.key, d.stream, tail.request, t.event(name))
			return nil
		}
	}
	w.happened("burst under a slow tail")
	return nil
}
