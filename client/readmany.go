package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/event"
)

// EventRef names an event.
type EventRef struct{ Stream, ID string }

const (
	// readsPerRequest and readsBytes are within the limits of POST /v1/read.
	readsPerRequest = 256
	readsBytes      = 512 << 10
	// leftoversAtOnce is how many requests of one call see to the items that a shared request has left open.
	leftoversAtOnce = 8
)

// ReadEvents reads many events, of any streams, with few requests. The result has an entry for each
// reference, in their order, which is nil if the event does not exist. Any other failure fails the call.
// The events are not read at one moment.
func (c *Client) ReadEvents(ctx context.Context, refs []EventRef, level string) ([]*Event, error) {
	reads := make([]*pointRead, len(refs))
	for i, ref := range refs {
		var err error
		if reads[i], err = eventRead(ref.Stream, ref.ID); err != nil {
			return nil, err
		}
	}
	return readMany(ctx, c, reads, level, func(r *pointRead) *Event { return r.event })
}

// GetMany is ReadEvents for the values of some keys.
func (c *Client) GetMany(ctx context.Context, bucket string, keys []string, level string) ([]*Value, error) {
	reads := make([]*pointRead, len(keys))
	for i, key := range keys {
		reads[i] = valueRead(bucket, key)
	}
	return readMany(ctx, c, reads, level, func(r *pointRead) *Value { return r.value })
}

func readMany[T any](ctx context.Context, c *Client, reads []*pointRead, level string, found func(*pointRead) *T) ([]*T, error) {
	for rest := reads; len(rest) > 0; {
		some := rest[:fitInRequest(rest)]
		rest = rest[len(some):]
		if err := c.readTogether(ctx, some, level); err != nil {
			return nil, err
		}
		if err := c.readLeftovers(ctx, some, level); err != nil {
			return nil, err
		}
	}
	results := make([]*T, len(reads))
	for i, r := range reads {
		results[i] = found(r)
	}
	return results, nil
}

// fitInRequest returns how many of the first reads make one request: at least one.
func fitInRequest(reads []*pointRead) (n int) {
	for size := 0; n < min(len(reads), readsPerRequest) && size < readsBytes; n++ {
		size += len(reads[n].item)
	}
	return n
}

// readTogether returns no error if the nodes refuse the route.
func (c *Client) readTogether(ctx context.Context, reads []*pointRead, level string) error {
	reads = slices.DeleteFunc(slices.Clone(reads), func(r *pointRead) bool { return !c.mayShare(ctx, r) })
	if len(reads) == 0 {
		return nil
	}
	response, err := c.do(ctx, readsRequest(reads, level))
	switch {
	case err == nil:
		takeResults(response, reads)
	case !c.noteRefusedReads(err):
		return err
	}
	return nil
}

// readLeftovers gives each undecided read a request of its own, with its retries.
func (c *Client) readLeftovers(ctx context.Context, reads []*pointRead, level string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	permits := make(chan struct{}, leftoversAtOnce)
	left := slices.DeleteFunc(slices.Clone(reads), (*pointRead).isDecided)
	for _, r := range left {
		permits <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-permits }()
			if err := c.readAlone(WithReceiptHandler(ctx, nil), r, level, nil); err != nil && !isMissing(err) {
				cancel(err)
			}
		})
	}
	running.Wait()
	if len(left) == 0 {
		return nil
	}
	return context.Cause(ctx)
}

// isMissing reports a node's own 404. That of a proxy says nothing about the item.
func isMissing(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Status == http.StatusNotFound && !foreign(p)
}

// pointRead is the read of one event or value.
type pointRead struct {
	path  string // of a request of its own
	query url.Values
	item  []byte // in a shared request; nil: JSON cannot encode its names
	id    string // of an event

	// At most one of these is set.
	event *Event
	value *Value
	err   *Problem // what a shared request has said of the item
}

func eventRead(stream, id string) (*pointRead, error) {
	at, query, err := eventPath(stream, id)
	if err != nil {
		return nil, err
	}
	r := &pointRead{path: at, query: query, id: path.Base(at)} // the path has the id as nodes write it
	r.item = encodeItem("stream", stream, "id", r.id)
	return r, nil
}

func valueRead(bucket, key string) *pointRead {
	r := &pointRead{item: encodeItem("bucket", bucket, "key", key)}
	r.path, r.query = valuePath(bucket, key)
	return r
}

func encodeItem(firstField, first, secondField, second string) []byte {
	if !utf8.ValidString(first) || !utf8.ValidString(second) || len(first)+len(second) > memberBytes {
		return nil
	}
	item := event.AppendString([]byte(`{"`+firstField+`":`), []byte(first))
	item = event.AppendString(append(item, `,"`+secondField+`":`...), []byte(second))
	return append(item, '}')
}

func (r *pointRead) isDecided() bool {
	return r.event != nil || r.value != nil || (r.err != nil && isMissing(r.err))
}

// readAlone sends a read by itself. failed is the error of a first attempt in a shared request, or nil.
func (c *Client) readAlone(ctx context.Context, r *pointRead, level string, failed error) error {
	setLevel(r.query, "r", level)
	response, err := withReceipt(ctx, &request{method: http.MethodGet, path: r.path, query: r.query, failed: failed}, c.do)
	if err != nil {
		return err
	}
	if r.id != "" {
		r.event = new(Event)
		return response.decode(r.event)
	}
	r.value = &Value{Data: response.body, ContentType: response.header.Get("Content-Type")}
	r.value.readHeader(response.header)
	return nil
}

func (c *Client) mayShare(ctx context.Context, r *pointRead) bool {
	wantsHeaders := r.id != "" && cutoffHandler(ctx) != nil
	return r.item != nil && !wantsHeaders && time.Now().UnixNano() >= c.unmergedUntil.Load()
}

// unmergedFor is how long reads, or writes of values, are sent alone after their shared route was refused.
const unmergedFor = time.Minute

// noteRefusedReads reports whether a shared request has failed in a way that single ones may not:
// a proxy may let only GET pass. Reads are then sent alone for a while.
func (c *Client) noteRefusedReads(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.Retryable() {
		return false
	}
	if foreign(p) {
		c.unmergedUntil.Store(time.Now().Add(unmergedFor).UnixNano())
	}
	return true
}

func readsRequest(reads []*pointRead, level string) *request {
	items := make([][]byte, len(reads))
	for i, r := range reads {
		items[i] = r.item
	}
	r := &request{method: http.MethodPost, path: "/v1/read", query: url.Values{}, header: contentType("application/json")}
	r.body = slices.Concat([]byte(`{"reads":[`), bytes.Join(items, []byte(",")), []byte("]}"))
	setLevel(r.query, "r", level)
	return r
}

// readResult is an item of the response to POST /v1/read.
type readResult struct {
	Event *Event `json:"event"`
	Value *struct {
		Data        []byte `json:"data"`
		ContentType string `json:"content_type"`
		Timestamp   int64  `json:"timestamp"`
		Version     string `json:"version"`
		// Expires is a time or null. A node of release 0.8 leaves it out.
		Expires json.RawMessage `json:"expires"`
	} `json:"value"`
	Error *Problem `json:"error"`
}

// takeResults gives each read its result. A response that does not fit the request decides no read.
func takeResults(response *answer, reads []*pointRead) {
	var body struct {
		Results []readResult `json:"results"`
	}
	if response.decode(&body) != nil || len(body.Results) != len(reads) {
		return
	}
	for i, r := range reads {
		switch result := body.Results[i]; {
		case result.Error != nil:
			r.err = result.Error
		case result.Event != nil && r.id != "" && result.Event.ID == r.id:
			r.event = result.Event
		case result.Value != nil && r.id == "":
			v := result.Value
			r.value = &Value{Data: v.Data, ContentType: v.ContentType, Timestamp: v.Timestamp, Version: v.Version}
			if string(v.Expires) != "null" {
				r.value.readExpires(strings.Trim(string(v.Expires), `"`))
			}
		}
	}
}
