package client

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/event"
)

// This file has the two forms of a value's write: a request of its own, and an item of POST /v1/write.

const (
	// writesPerRequest and writesBytes are within the limits of POST /v1/write. With the brackets and commas,
	// a body has at most batchBytes.
	writesPerRequest = 256
	writesBytes      = batchBytes - 1<<10

	typeBytes = "application/octet-stream"
)

// Write is a put or a delete, for WriteMany.
type Write struct {
	Bucket, Key string
	Value       Value
	TTL         time.Duration // as the ttl of Put
	Delete      bool          // Value and TTL are then ignored
}

func (w *Write) name() rowName { return rowName{partition: w.Bucket, key: w.Key} }

// request returns a PUT or a DELETE.
func (w *Write) request() (*request, error) {
	path, query := valuePath(w.Bucket, w.Key)
	if w.Delete {
		return &request{method: http.MethodDelete, path: path, query: query, header: map[string]string{}}, nil
	}
	name, text, err := w.Value.lifetime(w.TTL)
	if err != nil {
		return nil, err
	}
	set(query, name, text)
	header := contentType(cmp.Or(w.Value.ContentType, typeBytes))
	return &request{method: http.MethodPut, path: path, query: query, header: header, body: w.Value.Data}, nil
}

// item returns the write as JSON, or nil if it must be sent alone: it is invalid, or longer than maxBytes.
func (w *Write) item(maxBytes int) []byte {
	item := encodeItem("bucket", w.Bucket, "key", w.Key)
	if item == nil {
		return nil
	}
	item = item[:len(item)-len("}")]
	if w.Delete {
		return append(item, `,"delete":true}`...)
	}
	const fieldBytes = 96 // more than the names of fields and an expiry take
	media := cmp.Or(w.Value.ContentType, typeBytes)
	size := len(item) + fieldBytes + len(media) + base64.StdEncoding.EncodedLen(len(w.Value.Data))
	name, text, err := w.Value.lifetime(w.TTL)
	if err != nil || size > maxBytes || !utf8.ValidString(media) {
		return nil
	}
	item = append(make([]byte, 0, size), item...)
	item = event.AppendString(append(item, `,"content_type":`...), []byte(media))
	if name != "" {
		item = append(item, `,"`+name+`":"`+text+`"`...)
	}
	item = base64.StdEncoding.AppendEncode(append(item, `,"data":"`...), w.Value.Data)
	return append(item, `"}`...)
}

// writesRequest returns a shared request of about so many bytes, without its body.
func (c *Client) writesRequest(level string, bytes int) *request {
	r := &request{method: http.MethodPost, path: "/v1/write", query: url.Values{}, header: contentType("application/json")}
	r.stamped, r.first = true, c.pickForBatch(bytes)
	setLevel(r.query, "w", level)
	return r
}

func writesBody(members []*member) []byte {
	body := []byte(`{"writes":[`)
	for i, m := range members {
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, m.line...)
	}
	return append(body, "]}"...)
}

// takeWriteResults gives each member its result. A response that does not fit the request acknowledges nothing.
func takeWriteResults(response *answer, members []*member) {
	var body struct {
		Results []struct {
			Status     int      `json:"status"`
			Superseded int64    `json:"superseded"`
			Error      *Problem `json:"error"`
		} `json:"results"`
	}
	if response.decode(&body) != nil || len(body.Results) != len(members) {
		failAll(members, errNoResponse, attemptFailed)
		return
	}
	for i, m := range members {
		switch got := body.Results[i]; {
		case got.Error != nil:
			m.result = result{outcome: attemptFailed, err: got.Error}
		case got.Status != http.StatusOK:
			m.result = result{outcome: attemptFailed, err: errNoResponse}
		case got.Superseded > 0:
			m.result = result{outcome: superseded, newer: got.Superseded}
		default:
			m.result = result{outcome: decided}
		}
	}
}

// noteRefusedWrites reports whether a shared request was refused for its route, by a node of release 0.8
// or by a proxy. Nothing was written then, and values are sent alone for a while.
func (c *Client) noteRefusedWrites(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.Retryable() || p.Status >= http.StatusInternalServerError {
		return false
	}
	if p.Status != http.StatusNotFound && !foreign(p) {
		return false
	}
	c.loneWritesUntil.Store(time.Now().Add(unmergedFor).UnixNano())
	return true
}

func (c *Client) mayShareWrites() bool { return time.Now().UnixNano() >= c.loneWritesUntil.Load() }
