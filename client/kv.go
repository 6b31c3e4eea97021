package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Value is the value of a key.
type Value struct {
	Data        []byte
	ContentType string
	Timestamp   int64  // of the write, microseconds
	Version     string // its ETag without the quotes, for Condition.Match

	// Expires is when the value expires; zero: never. A put uses it only with KeepExpiry.
	Expires time.Time
	// ExpiryUnknown says that the node has not told Expires, because it runs release 0.8.
	ExpiryUnknown bool
}

func (v *Value) readHeader(h http.Header) {
	v.Timestamp, _ = strconv.ParseInt(h.Get("Dunlin-Timestamp"), 10, 64)   // 0: the node told none
	v.Version = strings.Trim(strings.TrimPrefix(h.Get("ETag"), "W/"), `"`) // a proxy that compresses adds W/
	v.readExpires(h.Get("Dunlin-Expires"))
}

// valuePath makes the path of a value; the names go into the query, where no proxy
// changes them.
func valuePath(bucket, key string) (path string, query url.Values) {
	return "/v1/kv", url.Values{"bucket": {bucket}, "key": {key}}
}

// Put stores a value. The ttl 0 keeps it for ever, and KeepExpiry until v.Expires. Any other below 0
// is refused: what is over already must not stay for ever. Concurrent puts and deletes may share
// requests: see Config.Batching.
func (c *Client) Put(ctx context.Context, bucket, key string, v Value, ttl time.Duration, level string) error {
	return c.write(ctx, &Write{Bucket: bucket, Key: key, Value: v, TTL: ttl}, level)
}

// Get reads a value; a missing one is a *Problem with status 404. Level may also be serial or
// local_serial, which makes the read linearizable with conditional writes. Concurrent reads may share
// requests: see Config.Batching.
func (c *Client) Get(ctx context.Context, bucket, key, level string) (Value, error) {
	r := valueRead(bucket, key)
	if err := c.readPoint(ctx, r, level); err != nil {
		return Value{}, err
	}
	return *r.value, nil
}

// Delete deletes a key.
func (c *Client) Delete(ctx context.Context, bucket, key, level string) error {
	return c.write(ctx, &Write{Bucket: bucket, Key: key, Delete: true}, level)
}

// KeyOptions say which keys to list, and from how many replicas.
type KeyOptions struct {
	Bucket string // empty: all buckets
	Prefix string // of the keys' names
	Level  string
}

// Keys lists keys, page after page, in no useful order. It scans all buckets, whatever the options.
func (c *Client) Keys(ctx context.Context, o KeyOptions) iter.Seq2[Key, error] {
	return paged("", pageNames, 0, func(cursor string, n int) ([]Key, *string, error) {
		query := url.Values{"limit": {strconv.Itoa(n)}}
		set(query, "bucket", o.Bucket)
		set(query, "prefix", o.Prefix)
		set(query, "cursor", cursor)
		setLevel(query, "r", o.Level)
		page, err := parsed[keysPage](c.get(ctx, "/v1/keys", query))
		return page.Keys, page.Next, err
	})
}

type keysPage struct {
	Keys []Key   `json:"keys"`
	Next *string `json:"next"`
}
