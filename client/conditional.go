package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// Condition makes a write depend on the current version of a value or a stream. Set either Match
// or NoneMatch. A conditional write needs a majority of the replicas.
type Condition struct {
	// Match is the expected version: Value.Version, or the id of a stream's last event. "*" is any.
	Match string
	// NoneMatch expects that the key does not exist, or that the stream has no events.
	NoneMatch bool
	// Level is quorum (the default), local_quorum, each_quorum or all. With local_quorum, only writes
	// through nodes of one datacenter exclude each other.
	Level string
}

// version returns Match without the quotes of an ETag, and without the white space around it, such
// as the carriage return of a header's line. It is empty for NoneMatch.
func (cond Condition) version() (string, error) {
	version := strings.Trim(strings.TrimSpace(cond.Match), `"`)
	invalid := func(r rune) bool { return r <= ' ' || r > '~' || r == '"' }
	switch {
	case cond.NoneMatch == (cond.Match != ""):
		return "", errors.New("client: a Condition needs either Match or NoneMatch")
	case cond.NoneMatch:
		return "", nil
	case version == "" || strings.ContainsFunc(version, invalid):
		return "", fmt.Errorf("client: %q is not a version: give one ETag, without W/, or one event id, or *", cond.Match)
	}
	return version, nil
}

// PutIf is Put with a condition. It returns v with its new Version, Timestamp and Expires.
//
// It is sent again only while it surely was not applied: a second attempt could not tell the
// first one's value from another writer's.
func (c *Client) PutIf(ctx context.Context, bucket, key string, v Value, ttl time.Duration, cond Condition) (Value, error) {
	w := Write{Bucket: bucket, Key: key, Value: v, TTL: ttl}
	r, err := w.request()
	if err != nil {
		return Value{}, err
	}
	a, err := c.doIf(ctx, r, cond, false)
	if err != nil {
		return Value{}, err
	}
	v.readHeader(a.header)
	return v, nil
}

// DeleteIf is Delete with a condition. It is retried as PutIf is.
func (c *Client) DeleteIf(ctx context.Context, bucket, key string, cond Condition) error {
	path, query := valuePath(bucket, key)
	_, err := c.doIf(ctx, &request{method: http.MethodDelete, path: path, query: query, header: map[string]string{}}, cond, false)
	return err
}

// AppendIf adds events to the end of a stream, all or none, if a condition holds. The result's ID is
// that of the last one, and so the stream's new version. It shares no request with other calls.
//
// Leave ID, Time and Key of the events empty, unless they rise from the stream's last event on. The
// client then makes such ids, by which nodes recognise a retry: the events are stored once. If a
// delete may have followed an attempt whose response was lost, the error is ErrOutcomeUnknown. With
// Match "*" the client does not know the last id, so the node makes them, and the call is retried as PutIf is.
func (c *Client) AppendIf(ctx context.Context, stream string, events []Event, cond Condition) (Appended, error) {
	version, err := cond.version()
	if err != nil {
		return Appended{}, err
	}
	body, repeatable, err := c.encodeAfter(version, events)
	if err != nil {
		return Appended{}, err
	}
	path, query := streamPath("/events", stream)
	r := &request{method: http.MethodPost, path: path, query: query, body: body, header: contentType("application/x-ndjson")}
	response, err := c.doIf(ctx, r, cond, repeatable)
	if err != nil {
		return Appended{}, err
	}
	var a Appended
	if err := response.decode(&a); err != nil {
		return Appended{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return a, nil
}

// encodeAfter makes the lines of events that follow a version. It reports whether they all have ids.
func (c *Client) encodeAfter(version string, events []Event) (body []byte, identified bool, err error) {
	var last event.ID
	identified = version != "*"
	if identified && version != "" {
		if last, err = event.ParseID(version); err != nil {
			return nil, false, fmt.Errorf("client: the expected version of a stream is the id of its last event, but %q %w", version, err)
		}
	}
	for _, ev := range events {
		if err := checkData(ev.Data); err != nil {
			return nil, false, err
		}
		if identified {
			if last, err = c.identifyAfter(last, &ev); err != nil {
				return nil, false, err
			}
		}
		body = appendLine(body, &ev)
	}
	return body, identified, nil
}

// identifyAfter returns an event's id. If it has to choose the time, that is above the previous id's.
func (c *Client) identifyAfter(previous event.ID, ev *Event) (event.ID, error) {
	if ev.ID == "" && ev.Key == "" && ev.Time == "" {
		const tick = 100 * time.Nanosecond // of an id's time
		at := c.cfg.Now()
		if earliest := previous.Time().Add(tick); at.Before(earliest) {
			at = earliest
		}
		ev.ID = c.NewID(at).String()
	}
	if err := c.identify(ev); err != nil {
		return event.ID{}, err
	}
	id, err := idOf(ev)
	if err != nil {
		return id, fmt.Errorf("client: the event's id or time %w", err)
	}
	return id, nil
}

// doIf sends a write with a condition. repeatable says that a node recognises it if it comes again.
func (c *Client) doIf(ctx context.Context, r *request, cond Condition, repeatable bool) (*answer, error) {
	version, err := cond.version()
	switch {
	case err != nil:
		return nil, err
	case cond.NoneMatch:
		r.header["If-None-Match"] = "*"
	case version == "*":
		r.header["If-Match"] = "*"
	default:
		r.header["If-Match"] = `"` + version + `"`
	}
	r.query.Set("conditional", "1") // a node that would ignore the header refuses this
	setLevel(r.query, "w", cond.Level)

	doubt := false
	r.mayRetry = func(err error) bool {
		doubt = doubt || mayHaveApplied(err)
		if doubt {
			r.header["Dunlin-Retry"] = "1" // so that the node does not store events again that were deleted meanwhile
		}
		return repeatable || !doubt
	}
	a, err := c.do(ctx, r)
	if err != nil && doubt && !errors.Is(err, ErrConditionFailed) {
		if p, ok := errors.AsType[*Problem](err); ok {
			p.MayHaveApplied = true // the last attempt's problem does not know of the earlier attempts
		}
		return nil, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return a, err
}

// mayHaveApplied reports whether an attempt that has failed may have written all the same.
func mayHaveApplied(err error) bool {
	if p, ok := errors.AsType[*Problem](err); ok {
		unexplained := !strings.HasPrefix(p.Type, problemPrefix) || p.Status == http.StatusInternalServerError // a proxy's, or a bug
		return p.MayHaveApplied || unexplained && p.Status >= http.StatusInternalServerError
	}
	op, ok := errors.AsType[*net.OpError](err)
	return !ok || op.Op != "dial"
}
