// Package httpbody refuses the requests of which a route would ignore a part (ADR 94). That part may
// be the one that narrows a delete. The routers of the data port, the admin port and the console share it.
package httpbody

import (
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// emptyMax has room for {} with white space.
	emptyMax = 64
	// readTimeout limits the wait for those bytes.
	readTimeout = 30 * time.Second
)

// Refusal says why a request is refused. Its status is 400.
type Refusal struct {
	Field  string
	Reason string // continues the field's name
}

func (r *Refusal) Error() string { return r.Field + " " + r.Reason }

// Check returns nil if a route can read all of a request. If the route reads no body, Check reads
// from body, which is r.Body or wraps it. That body must be empty or {}, which some clients always send.
func Check(w http.ResponseWriter, r *http.Request, body io.Reader, routeReadsBody bool) *Refusal {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !isRead && len(r.Header["Content-Range"]) > 0 { // RFC 9110, 14.5
		return &Refusal{"Content-Range", "is not supported, and nothing was changed: send the whole body in one request, without this header"}
	}
	if routeReadsBody || r.ContentLength == 0 {
		return nil
	}
	if r.ContentLength > emptyMax {
		return unexpectedBody
	}
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(readTimeout)) // it fails only without a connection
	text, err := io.ReadAll(io.LimitReader(body, emptyMax+1))
	if err != nil {
		return &Refusal{"body", "is incomplete, and nothing was done: send this request without a body"}
	}
	if !isEmpty(text) {
		return unexpectedBody
	}
	_ = connection.SetReadDeadline(time.Time{}) // it would cancel a long response
	return nil
}

var unexpectedBody = &Refusal{"body", "is not read by this route, so nothing was done: give the route's options as parameters in the URL, and send no body"}

func isEmpty(text []byte) bool {
	compact := strings.Join(strings.Fields(string(text)), "")
	return len(text) <= emptyMax && (compact == "" || compact == "{}")
}
