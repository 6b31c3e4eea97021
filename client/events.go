package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"github.com/dunlindb/dunlin/event"
)

// Event is one event. ID and Time are set by the client if they are not given.
type Event struct {
	Stream string          `json:"stream,omitempty"`
	ID     string          `json:"id,omitempty"`
	Time   string          `json:"time,omitempty"` // RFC 3339 or Unix time
	Key    string          `json:"key,omitempty"`
	Seq    *uint64         `json:"seq,omitempty"` // place among events of the same time, such as an offset; needs Key
	Type   string          `json:"type,omitempty"`
	Data   json.RawMessage `json:"data"`
	// Expires is when the event's TTL ends, in RFC 3339; empty: it has none. Reads, tails and queries
	// set it. To append it, a user needs the permission to write.
	Expires string `json:"expires,omitempty"`
}

// streamPath makes the path of a stream's resource; the name goes into the query,
// where no proxy normalises it.
func streamPath(rest, stream string) (path string, query url.Values) {
	return "/v1/stream" + rest, url.Values{"stream": {stream}}
}

// eventPath makes the path of an event. What is no id does not get into a path: it could
// lead to the whole stream.
func eventPath(stream, id string) (path string, query url.Values, err error) {
	known, err := event.ParseID(id)
	if err != nil {
		return "", nil, fmt.Errorf("client: the event's id %w", err)
	}
	path, query = streamPath("/events/"+known.String(), stream)
	return path, query, nil
}

// identify gives an event an id, so that it can be sent again.
func (c *Client) identify(ev *Event) error {
	if ev.ID != "" || ev.Key != "" {
		return nil
	}
	at := c.cfg.Now()
	if ev.Time != "" {
		var err error
		if at, err = event.ParseTime(ev.Time); err != nil {
			return fmt.Errorf("client: time %w", err)
		}
	}
	ev.ID = c.NewID(at).String()
	return nil
}

func checkData(data []byte) error {
	if !json.Valid(data) {
		return errors.New("client: the event's data is not valid JSON")
	}
	return nil
}

// encodeEvent appends an event's JSON, its data byte for byte. The data must have passed checkData.
func encodeEvent(dst []byte, ev *Event) []byte {
	dst = append(dst, '{')
	for _, f := range [...]struct{ name, value string }{
		{"stream", ev.Stream}, {"id", ev.ID}, {"time", ev.Time}, {"key", ev.Key}, {"expires", ev.Expires}, {"type", ev.Type},
	} {
		if f.value != "" {
			dst = append(event.AppendString(append(append(append(dst, '"'), f.name...), `":`...), []byte(f.value)), ',')
		}
	}
	if ev.Seq != nil {
		dst = append(strconv.AppendUint(append(dst, `"seq":`...), *ev.Seq, 10), ',')
	}
	return append(append(append(dst, `"data":`...), ev.Data...), '}')
}

// appendLine is encodeEvent for a line of a request. It escapes no line separator: a node ends no line at
// one, and recognises a repeated conditional append by the bytes of its data.
func appendLine(dst []byte, ev *Event) []byte {
	from := len(dst)
	dst = encodeEvent(dst, ev)
	event.JoinLines(dst[from:])
	return append(dst, '\n')
}

// ReadOptions say which events to read, and from how many replicas.
type ReadOptions struct {
	From, To string // RFC 3339 or Unix time; from inclusive, to exclusive
	After    string // an id, exclusive
	Limit    int    // of all events; 0: no limit
	Desc     bool
	Level    string
}

// pageEvents is how many events a page asks for.
const pageEvents = 1000

// Page is one answer to a read.
type Page struct {
	Events []Event `json:"events"`
	Next   *string `json:"next"`
}

// Events reads a stream, page after page, in order. WithCutoffHandler tells whether retention has
// deleted some of the requested times.
func (c *Client) Events(ctx context.Context, stream string, o ReadOptions) iter.Seq2[Event, error] {
	return paged("", pageEvents, o.Limit, func(cursor string, n int) ([]Event, *string, error) {
		page, err := c.Page(ctx, stream, o, n, cursor)
		return page.Events, page.Next, err
	})
}

// Page reads one page of a stream, after a cursor that an earlier one gave.
func (c *Client) Page(ctx context.Context, stream string, o ReadOptions, limit int, cursor string) (Page, error) {
	path, query := streamPath("/events", stream)
	set(query, "from", o.From)
	set(query, "to", o.To)
	set(query, "after", o.After)
	set(query, "cursor", cursor)
	set(query, "limit", strconv.Itoa(limit))
	setLevel(query, "r", o.Level)
	if o.Desc {
		query.Set("order", "desc")
	}
	return decodePage(withReceipt(ctx, &request{method: http.MethodGet, path: path, query: query}, c.do))
}

// Event reads one event. Concurrent reads may share requests: see Config.Batching.
func (c *Client) Event(ctx context.Context, stream, id, level string) (Event, error) {
	r, err := eventRead(stream, id)
	if err != nil {
		return Event{}, err
	}
	if err := c.readPoint(ctx, r, level); err != nil {
		return Event{}, err
	}
	return *r.event, nil
}

// DeleteStream deletes a stream.
func (c *Client) DeleteStream(ctx context.Context, stream, level string) error {
	path, query := streamPath("", stream)
	return c.delete(ctx, path, query, level)
}

// DeleteBefore deletes the events of a stream before a time. An empty one is refused.
func (c *Client) DeleteBefore(ctx context.Context, stream, before, level string) error {
	path, query := streamPath("", stream)
	query.Set("before", before)
	return c.delete(ctx, path, query, level)
}

// DeleteEvent deletes one event.
func (c *Client) DeleteEvent(ctx context.Context, stream, id, level string) error {
	path, query, err := eventPath(stream, id)
	if err != nil {
		return err
	}
	return c.delete(ctx, path, query, level)
}

func (c *Client) get(ctx context.Context, path string, query url.Values) (*answer, error) {
	return c.do(ctx, &request{method: http.MethodGet, path: path, query: query})
}

func (c *Client) delete(ctx context.Context, path string, query url.Values, level string) error {
	setLevel(query, "w", level)
	_, err := withReceipt(ctx, &request{method: http.MethodDelete, path: path, query: query, stamped: true}, c.do)
	return err
}

func set(query url.Values, name, value string) {
	if value != "" {
		query.Set(name, value)
	}
}

func setLevel(query url.Values, name, level string) { set(query, name, level) }

func contentType(t string) map[string]string { return map[string]string{"Content-Type": t} }
