package life

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// The probes of a clock episode use a stream, a group and a bucket that the model does not know.
const (
	clockStream = "clock-probe"
	clockGroup  = "clock-probe"
	clockBucket = "/v1/kv/clock-probe/"

	probeLease = 5 * time.Second
	// probeTTL outlasts every episode. Most wrong times are past its end.
	probeTTL = 20 * time.Minute
)

// clockProbes are the writes of one episode. They carry no Dunlin-Clock, so only the nodes order them.
type clockProbes struct {
	w      *world
	cursor string   // of a tail that began before the episode
	events []string // that were acknowledged since
}

func (w *world) beginClockProbes() *clockProbes {
	p := &clockProbes{w: w, cursor: "now"}
	w.undoable = w.undoableTables()
	m := w.drawMember()
	slow := max(0, -m.clockOffset()) // a cluster that is founded so dates the value early
	p.put(m, "lasting", "kept", probeTTL+slow, "", http.StatusOK)
	p.poll()
	create := newRequest(http.MethodPut, "/v1/groups/"+clockGroup)
	create.setBody("application/json", mustJSON(client.GroupConfig{Prefix: clockStream, From: "now", Parts: 1}))
	w.expect(w.send(create), http.StatusOK)
	return p
}

// require fails a probe whatever the model excuses: no fault but the clocks' is in force.
func (p *clockProbes) require(r *request, statuses ...int) *response {
	got := p.w.send(r)
	if !slices.Contains(statuses, got.status) {
		p.w.violate(BrokenPromise, "a probe of the clocks wants the status %v: %s", statuses, got)
	}
	return got
}

// put writes a value, if it is absent when the condition is "If-None-Match".
func (p *clockProbes) put(to *machine, key, value string, ttl time.Duration, condition string, statuses ...int) {
	r := newRequest(http.MethodPut, clockBucket+key)
	r.to = to
	r.setBody("text/plain", value)
	if ttl > 0 {
		r.query.Set("ttl", ttl.String())
	}
	if condition != "" {
		r.header.Set(condition, "*")
	}
	p.require(r, statuses...)
}

func (p *clockProbes) expectValue(through *machine, key, want string) {
	r := newRequest(http.MethodGet, clockBucket+key)
	r.to = through
	if got := p.w.send(r); got.status != http.StatusOK || string(got.body) != want {
		p.w.violate(WrongData, "through machine %d, the probe %s is not %q: %s", through.index, key, want, got)
	}
}

// append gives the event the true time, which a node with a wrong time may refuse.
func (p *clockProbes) append(to *machine, statuses ...int) {
	data := strconv.Itoa(len(p.events)) + randomText(p.w.draw, markerLength)
	r := newRequest(http.MethodPost, "/v1/streams/"+clockStream+"/events")
	r.to = to
	r.setBody("application/json", mustJSON(map[string]any{"data": data, "time": p.w.now()}))
	if p.require(r, statuses...).status == http.StatusCreated {
		p.events = append(p.events, strconv.Quote(data))
	}
}

// poll returns the data of the events that the tail delivers now.
func (p *clockProbes) poll() (events []string) {
	r := newRequest(http.MethodGet, "/v1/streams/"+clockStream+"/tail")
	r.query.Set("after", p.cursor)
	r.query.Set("wait", "1s")
	got := p.require(r, http.StatusOK)
	if got.status != http.StatusOK {
		return nil
	}
	for _, line := range decodeLines[tailLine](p.w, got, got.body) {
		if line.Data != nil {
			events = append(events, string(line.Data))
		}
		if line.After != "" {
			p.cursor = line.After
		}
	}
	return events
}

// expectHold requires every node to refuse writes, and to serve reads by the time of its last run.
func (p *clockProbes) expectHold() {
	for _, m := range p.w.members() {
		p.put(m, fmt.Sprint("k", m.index), "wrong", 0, "", http.StatusServiceUnavailable)
		p.append(m, http.StatusServiceUnavailable)
		p.expectValue(m, "lasting", "kept")
	}
}

// writeWhileWrong leaves timestamps, ballots and events of the wrong time. Every node must take writes,
// unless the cluster is held.
func (p *clockProbes) writeWhileWrong(e clockEpisode) {
	if e.isHeld(len(p.w.members())) {
		p.expectHold()
		return
	}
	ignored := e.isIgnored(len(p.w.members()))
	for _, m := range p.w.members() {
		key := fmt.Sprint("k", m.index)
		p.put(m, key, "wrong", 0, "", http.StatusOK)
		p.put(m, key, "wrong", 0, "If-Match", http.StatusOK)
		if ignored {
			p.append(m, http.StatusCreated)
			p.expectValue(m, "lasting", "kept")
		} else {
			p.append(m, http.StatusCreated, http.StatusBadRequest, http.StatusUnprocessableEntity)
		}
	}
}

// checkAfterCorrection requires all that ADR 95 promises once the clocks are right.
func (p *clockProbes) checkAfterCorrection() {
	members := p.w.members()
	for i, m := range members {
		key, next := fmt.Sprint("k", m.index), members[(i+1)%len(members)]
		p.put(next, key, "later", 0, "", http.StatusOK)
		p.expectValue(m, key, "later")
		p.put(m, key, "last", 0, "If-Match", http.StatusOK)
		p.expectValue(next, key, "last")
		p.expectValue(m, "lasting", "kept")
		p.append(m, http.StatusCreated)
	}
	p.put(members[0], "lease", "first", probeLease, "If-None-Match", http.StatusOK)
	p.put(members[len(members)-1], "lease", "early", probeLease, "If-None-Match", http.StatusPreconditionFailed)
	time.Sleep(probeLease + 2*time.Second)
	p.put(members[len(members)-1], "lease", "second", probeLease, "If-None-Match", http.StatusOK)
	if !p.w.failed() {
		p.checkDelivery()
		p.cleanUp()
	}
}

func (p *clockProbes) missing(delivered []string) []string {
	return slices.DeleteFunc(slices.Clone(p.events), func(e string) bool { return slices.Contains(delivered, e) })
}

func (p *clockProbes) checkDelivery() {
	const patience = 20 * time.Second
	var tailed []string
	for began := time.Now(); len(p.missing(tailed)) > 0 && time.Since(began) < patience && !p.w.failed(); {
		tailed = append(tailed, p.poll()...)
	}
	if missing := p.missing(tailed); len(missing) > 0 {
		p.w.violate(WrongData, "after a correction of the clocks, a tail lacks %s", missing)
	}

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var handled []string
	err := p.w.connectOperator(p.w.http.Transport).Consume(ctx, clockGroup, client.ConsumeOptions{}, func(_ context.Context, b client.Batch) error {
		for _, e := range b.Events {
			handled = append(handled, string(e.Data))
		}
		if len(p.missing(handled)) == 0 {
			cancel()
		}
		return nil
	})
	if missing := p.missing(handled); len(missing) > 0 {
		p.w.violate(WrongData, "after a correction of the clocks, a group lacks %s: %v", missing, err)
	}
}

// cleanUp leaves no row that a backup or a scan would show to the model.
func (p *clockProbes) cleanUp() {
	paths := []string{"/v1/streams/" + clockStream, clockBucket + "lasting", clockBucket + "lease"}
	for _, m := range p.w.members() {
		paths = append(paths, fmt.Sprint(clockBucket, "k", m.index))
	}
	for _, path := range paths {
		r := newRequest(http.MethodDelete, path)
		r.query.Set("w", "all")
		p.require(r, http.StatusOK)
	}
	p.require(newRequest(http.MethodDelete, "/v1/groups/"+clockGroup), http.StatusOK)
}
