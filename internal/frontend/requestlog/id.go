package requestlog

import "regexp"

// The headers that can have a request's id.
const (
	TraceparentHeader = "Traceparent"
	RequestIDHeader   = "X-Request-Id"
)

var (
	// traceparentForm is that of W3C Trace Context, whose later versions may add fields.
	traceparentForm = regexp.MustCompile(`^[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}(?:-|$)`)
	plainID         = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,64}$`)
)

const noTrace = "00000000000000000000000000000000"

// ID returns the trace id of a valid traceparent, or else a request id of at most 64 plain characters,
// or else "". It never repairs a text: a part of it could be anything, and would match no other log.
func ID(traceparent, requestID string) string {
	if fields := traceparentForm.FindStringSubmatch(traceparent); fields != nil && fields[1] != noTrace {
		return fields[1]
	}
	if plainID.MatchString(requestID) {
		return requestID
	}
	return ""
}
