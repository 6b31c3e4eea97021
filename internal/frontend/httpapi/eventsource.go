package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
)

// retriesAsEvent reports whether a problem is a passing one of a request for server-sent events.
// An EventSource gives up for good at any status but 200, and reconnects when a response ends.
func retriesAsEvent(r *http.Request, p client.Problem) bool {
	follows := r.Pattern == "GET /v1/events" || strings.HasSuffix(r.Pattern, "/tail") && !isLoki(r)
	if !follows || r.Method != http.MethodGet || !accepts(r.Header, tail.TypeEvents) {
		return false
	}
	switch p.Status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// eventStreamHeader begins a response of server-sent events.
func (w *answer) eventStreamHeader() {
	w.Header().Set("Content-Type", tail.TypeEvents)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusOK)
}

// problemEvent writes a problem as the only event of the response, with the time after which
// to reconnect.
func (w *answer) problemEvent(r *http.Request, p client.Problem) {
	w.eventStreamHeader()
	body, err := json.Marshal(p)
	if err != nil {
		return // no field of a problem can fail
	}
	event := fmt.Appendf(nil, "retry: %d\nevent: problem\n", max(p.RetryAfter, 1)*1000)
	// By the HTML standard, an event without an id on a new connection clears the last one.
	// A header's value has no line breaks.
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		event = fmt.Appendf(event, "id: %s\n", last)
	}
	w.Write(fmt.Appendf(event, "data: %s\n\n", body))
}
