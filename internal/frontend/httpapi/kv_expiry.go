package httpapi

import (
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// This file has the expiry of a value: how a put asks for one, and how a response tells it.

// never is the expiry of a permanent value. A response says so, because a client must not take the
// silence of an older node for that, and then make the value permanent.
const never = "never"

var neverExpires = []string{never}

// lifetime is how long a put wants its value to be kept. The zero value is for ever.
type lifetime struct {
	ttl   time.Duration
	until *time.Time
}

// lifetime reads ttl and expires.
func (q *request) lifetime() (lifetime, error) {
	ttl, err := q.duration("ttl", rows.TTLMax)
	text, given := q.query["expires"]
	switch {
	case err != nil, !given:
		return lifetime{ttl: ttl}, err
	case ttl > 0:
		return lifetime{}, problem.BadInput("expires", "cannot be combined with ttl: give one of them")
	case text == never:
		return lifetime{}, nil
	}
	until, _, err := q.time("expires")
	if err != nil { // that error would advise time_format or tz, which the routes of values refuse
		return lifetime{}, problem.BadInput("expires", "is "+problem.Quoted(text)+
			": give a time of the next 20 years in RFC 3339, or never; for a duration such as 30m, use ttl")
	}
	return lifetime{until: &until}, nil
}

// expiry returns the TTL and the expiry of a row of a write, in seconds.
func (l lifetime) expiry(wr *coordinator.Write) (ttl uint32, at int64, err error) {
	t := wr.View().Builtin(schema.KVTable)
	if l.until != nil {
		return rows.ExpiryAt(wr, t, *l.until)
	}
	ttl, at = rows.Expiry(wr, t, l.ttl)
	return ttl, at, nil
}

// valueExpires returns when the value of a row expires, or the zero time.
func valueExpires(row *record.Row) time.Time {
	cell := row.Cell(schema.KVValue)
	if cell == nil || cell.TTL == 0 {
		return time.Time{}
	}
	return time.Unix(cell.Expiry, 0)
}

func setExpires(h http.Header, expires time.Time) {
	if expires.IsZero() {
		h[headerExpires] = neverExpires
		return
	}
	h.Set(headerExpires, expires.UTC().Format(time.RFC3339))
}

// appendExpires appends an expiry as JSON.
func appendExpires(dst []byte, expires time.Time) []byte {
	if expires.IsZero() {
		return append(dst, "null"...)
	}
	return append(event.AppendTime(append(dst, '"'), expires), '"')
}
