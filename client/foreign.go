package client

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// problemPrefix begins the type of every problem of the HTTP API.
const problemPrefix = "urn:dunlin:problem:"

var errForeignSuccess = errors.New("client: the response is not from a Dunlin node: check the address, and any gateway in front of the nodes")

// foreign reports whether an error is the response of something other than a node, such as a gateway.
// Its status says nothing about what the cluster would do with the request.
func foreign(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && !strings.HasPrefix(p.Type, problemPrefix) && !isSummary(p.body)
}

func isSummary(body []byte) bool {
	var s struct{ Accepted *int }
	return json.Unmarshal(body, &s) == nil && s.Accepted != nil
}

// foreignSuccess reports whether a 2xx response to a write is not a node's acknowledgement.
func (r *request) foreignSuccess(resp *http.Response, body []byte) bool {
	switch {
	case r.method == http.MethodGet, resp.StatusCode == http.StatusCreated, readClock(resp.Header) != 0:
		return false
	case r.appends: // a node that doubts its clock sends none, so the body decides
		var one Appended
		hasID := json.Unmarshal(body, &one) == nil && one.ID != ""
		return !hasID && !isSummary(body)
	}
	return isWebPage(resp.Header)
}

// isWebPage reports HTML, which a node sends only as the stored value of a key.
func isWebPage(h http.Header) bool { return strings.HasPrefix(h.Get("Content-Type"), "text/html") }
