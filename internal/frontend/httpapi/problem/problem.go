package problem

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// TypePrefix is what problems' types begin with; the rest names the kind.
const TypePrefix = "urn:dunlin:problem:"

// kinds are the problems that there are, with their titles.
var kinds = map[string]string{
	"bad-input":          "The request is not valid",
	"not-found":          "Not found",
	"conflict":           "The request conflicts with the stored state",
	"condition-failed":   "The condition does not hold",
	"method-not-allowed": "The method is not allowed here",
	"too-large":          "The request is too large",
	"media-type":         "The media type is not supported",
	"forbidden":          "The request's origin is not allowed",
	"no-login":           "Authentication is required",
	"no-tls":             "TLS is required",
	"no-right":           "Permission denied",
	"unknown-host":       "Unknown host name",
	"not-implemented":    "The cluster does not support the request",
	"overloaded":         "The node is overloaded",
	"unavailable":        "Too few replicas are alive",
	"timeout":            "Too few replicas responded in time",
	"skewed":             "This node cannot coordinate writes",
	"not-serving":        "This node is not serving requests",
	"canceled":           "The request was canceled",
	"internal":           "Internal error",
}

// New makes a problem of a kind, the last part of its type.
func New(kind string, status int, detail string) client.Problem {
	detail = strings.TrimPrefix(detail, "coordinator: ") // clients need not know our packages
	return client.Problem{Type: TypePrefix + kind, Title: kinds[kind], Status: status, Detail: detail}
}

// Kinds returns the last parts of all problems' types.
func Kinds() []string { return slices.Sorted(maps.Keys(kinds)) }

// Retriable reports whether the request may succeed when it is tried again.
func Retriable(p *client.Problem) bool {
	return p.Status >= http.StatusInternalServerError || p.Status == http.StatusTooManyRequests
}

// Again is the status that problems have for programs that ship events: at most others
// some of them drop what they have, at 429 too (syslog-ng, rsyslog).
const Again = http.StatusServiceUnavailable

// ForShipper returns the status of an error for such a program. It is Again, except for a body that
// no setting can make readable: sent again for ever, it would hold up all that follow it.
func ForShipper(err error) int {
	if errors.As(err, new(*DamagedError)) {
		return Of(err).Status
	}
	return Again
}

// Shortened limits the texts of a problem that may repeat a request's, for a shipper that reads only
// a few KiB of a response.
func Shortened(p client.Problem) client.Problem {
	const detailBytes, fieldBytes = 1000, 200
	p.Detail = shortened(p.Detail, detailBytes)
	p.Field = shortened(p.Field, fieldBytes)
	p.Receipt = nil // the detail names the replicas
	return p
}

// shortened cuts a text until it takes at most limit bytes in JSON, where one byte may become six.
func shortened(text string, limit int) string {
	for keep := limit; ; keep = keep * 3 / 4 {
		encoded, _ := json.Marshal(text) // a string cannot fail
		if len(encoded) <= limit {
			return text
		}
		text = strings.ToValidUTF8(text[:min(keep, len(text))], "") + "…"
	}
}
