package life

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/sim"
)

// The Go client makes a write, whose response is lost. Another user changes the same row, and only then
// does the client retry. The model has the client's write where its first attempt succeeded, so a retry
// that takes effect again is wrong data. The rows and the other user's writes are those of contests.

// lostResponse is a client's write, and what another user does before its retry.
type lostResponse struct {
	table   string
	write   func(*retriedWrite) error
	between contestWrite
}

func lostResponses() []lostResponse {
	return []lostResponse{
		{valuesTable, (*retriedWrite).put, (*contest).put},
		{valuesTable, (*retriedWrite).put, (*contest).deleteValue},
		{valuesTable, (*retriedWrite).deleteValue, (*contest).put},
		{valuesTable, (*retriedWrite).putInBatch, (*contest).put},
		{valuesTable, (*retriedWrite).putInBatch, (*contest).deleteValue},
		{valuesTable, (*retriedWrite).deleteInBatch, (*contest).put},
		{eventsTable, (*retriedWrite).deleteStream, (*contest).append},
		{eventsTable, (*retriedWrite).append, (*contest).append},
		{eventsTable, (*retriedWrite).append, (*contest).erase},
		{eventsTable, (*retriedWrite).appendBatch, (*contest).deleteStream},
		{eventsTable, (*retriedWrite).appendIf, (*contest).deleteStream},
		{eventsTable, (*retriedWrite).appendIf, (*contest).erase},
	}
}

func (c *contest) erase(*machine, level) { c.w.eraseStream(c.partition) }

// retriedWrite is one call of the client, and its transport.
type retriedWrite struct {
	*contest
	ctx     context.Context
	client  *client.Client
	record  func(promise) // gives the write to the model
	between func()
	lost    bool
	partly  bool // a batch has failed in part, and no response is lost
}

var errResponseLost = errors.New("the response is lost")

// RoundTrip implements http.RoundTripper. It loses the first acknowledgement, and runs on the caller's goroutine.
func (r *retriedWrite) RoundTrip(request *http.Request) (*http.Response, error) {
	w := r.w
	got, err := w.http.Transport.RoundTrip(request)
	if err != nil || r.lost || r.partly || request.Method == http.MethodHead || got.StatusCode/100 != 2 {
		return got, err
	}
	body, err := io.ReadAll(got.Body)
	if err := errors.Join(err, got.Body.Close()); err != nil {
		return nil, err
	}
	if bytes.Contains(body, []byte(`"error":`)) { // of an item, so this is no acknowledgement of the whole
		r.partly = true
		got.Body = io.NopCloser(bytes.NewReader(body))
		return got, nil
	}
	r.lost = true
	w.note("  the response to a client's %s %s is lost", request.Method, request.URL)
	w.afterWrite(true)
	r.record(r.promise(true, w.quorum()))
	r.between()
	return nil, errResponseLost
}

func (w *world) loseAnyResponse() { w.loseResponse(oneOf(w.draw, lostResponses()...)) }

func (w *world) loseResponse(story lostResponse) {
	to := w.connectedNode()
	if to == nil {
		return
	}
	w.happened("client's write with a lossy connection")
	name := fmt.Sprint("retry-", w.report.Happened["client's write with a lossy connection"])
	p := &pause{w: w, began: w.now(), running: []*machine{to}} // of no length, so all promises count
	c := &contest{pause: p, table: valuesTable, partition: contestBucket, key: name}
	if story.table == eventsTable {
		c = p.newEventContest(name)
	}
	p.contests = append(p.contests, c)

	ctx, cancel := context.WithTimeout(context.Background(), requestPatience)
	defer cancel()
	r := &retriedWrite{contest: c, ctx: ctx, between: func() { story.between(c, to, w.quorum()) }}
	r.client = w.connectTo(r, []string{"http://" + w.address(to, sim.HTTPPort)})
	err := story.write(r)
	w.note("  machine %d: the client's write of %s ends with: %v", to.index, name, err)
	w.afterWrite(err == nil || errors.Is(err, client.ErrSuperseded))
	if !r.lost {
		r.record(promise{})
	}
	refusal, refused := errors.AsType[*client.Problem](err)
	if errors.Is(err, client.ErrSuperseded) || (refused && refusal.Status == http.StatusConflict) {
		w.happened("retry that was superseded")
	}
	if refused && r.lost && !refusal.MayHaveApplied {
		w.violate(BrokenPromise, "a client says that the stored write of %s was not applied: %v", name, err)
	}
	p.judgeContests()
}

func (r *retriedWrite) put() error {
	marker := randomText(r.w.draw, markerLength)
	r.record = func(p promise) { r.add(r.valueVersion(marker, p)) }
	return r.client.Put(r.ctx, r.partition, r.key, client.Value{Data: []byte(marker)}, 0, "quorum")
}

func (r *retriedWrite) deleteValue() error {
	r.record = func(p promise) { r.w.tables[r.table].delete(r.partition, onlyRow(r.key), r.w.version("", p)) }
	return r.client.Delete(r.ctx, r.partition, r.key, "quorum")
}

func (r *retriedWrite) putInBatch() error {
	return r.writeMany(&plannedWrite{Bucket: r.partition, Key: r.key, marker: randomText(r.w.draw, markerLength)})
}

func (r *retriedWrite) deleteInBatch() error {
	return r.writeMany(&plannedWrite{Bucket: r.partition, Key: r.key, Delete: true})
}

// writeMany adds a put of a key that nobody else changes. Its retry must succeed, and move no expiry.
func (r *retriedWrite) writeMany(contested *plannedWrite) error {
	w := r.w
	other := &plannedWrite{Bucket: r.partition, Key: r.key + "-other", marker: randomText(w.draw, markerLength)}
	if end := w.now().Add(time.Hour).Truncate(time.Second); w.isSurelyAhead(end) {
		other.expires, other.exactExpiry = end, true
	}
	r.contests = append(r.contests, &contest{pause: r.pause, table: r.table, partition: other.Bucket, key: other.Key})
	var writes []client.Write
	for _, p := range []*plannedWrite{contested, other} {
		p.Data = []byte(p.marker)
		value := client.Value{Data: p.Data, Expires: p.expires}
		writes = append(writes, client.Write{Bucket: p.Bucket, Key: p.Key, Value: value, TTL: client.KeepExpiry, Delete: p.Delete})
	}
	r.record = func(p promise) {
		w.recordWrite(contested, p)
		w.recordWrite(other, p)
	}
	err := r.client.WriteMany(r.ctx, writes, "quorum")
	failed, ok := errors.AsType[*client.WriteError](err)
	switch {
	case ok && errors.Is(failed.Errs[1], client.ErrSuperseded):
		w.violate(BrokenPromise, "a client says that %s is superseded, which nobody else has written", other.Key)
	case ok && errors.Is(failed.Errs[0], client.ErrSuperseded) && failed.Errs[1] == nil:
		w.happened("batch of which one value was superseded")
	}
	return err
}

func (r *retriedWrite) deleteStream() error {
	r.record = func(p promise) { r.w.tables[r.table].delete(r.partition, everyRow, r.w.version("", p)) }
	return r.client.DeleteStream(r.ctx, r.partition, "quorum")
}

func (r *retriedWrite) append() error {
	_, err := r.client.Append(r.ctx, r.partition, r.eventsOf(r.event)[0], "quorum")
	return err
}

// appendIf has a condition that a delete makes true again.
func (r *retriedWrite) appendIf() error {
	_, err := r.client.AppendIf(r.ctx, r.partition, r.eventsOf(r.event), client.Condition{NoneMatch: true})
	return err
}

// appendBatch has a second event in a stream that nobody else changes.
func (r *retriedWrite) appendBatch() error {
	other := r.newEventContest(r.partition[len(groupPrefix):] + "-other")
	r.contests = append(r.contests, other)
	accepted, err := r.client.AppendBatch(r.ctx, r.eventsOf(r.event, other.event), "quorum")
	if failed, ok := errors.AsType[*client.BatchError](err); ok && len(failed.Superseded) == 1 && accepted == 1 {
		r.w.happened("batch of which one event was superseded")
	}
	return err
}

// eventsOf returns the client's events for some drafts, and prepares their record.
func (r *retriedWrite) eventsOf(drafts ...*draft) (events []client.Event) {
	for _, d := range drafts {
		events = append(events, client.Event{Stream: d.stream, ID: d.id, Data: []byte(d.data)})
	}
	r.record = func(p promise) {
		for _, d := range drafts {
			r.w.stored(d, p, r.began)
			versions := r.w.tables[r.table].row(d.stream, d.key).versions
			versions[len(versions)-1].rewritable = anyTime // each retry has an ingest time of its own
		}
	}
	return events
}
