package otlp

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// Response is the ExportLogsServiceResponse for a request whose records are all decided. Its partial
// success counts the refusals; with none rejected it is a warning, as the protocol has it.
func Response(json bool, result *ingest.Result) []byte {
	var says []string
	if result.Refused > 0 {
		says = append(says, fmt.Sprintf("%d refused and stored in the stream %s, with the reasons", result.Refused, ingest.RefusedStream))
	}
	if result.Cut > 0 {
		says = append(says, fmt.Sprintf("%d of them truncated to 8 KiB", result.Cut))
	}
	if result.Repaired > 0 {
		says = append(says, fmt.Sprintf("%d stored with a repaired or unreadable value, such as an invalid byte or NaN", result.Repaired))
	}
	message := strings.Join(append(says, result.Warnings...), "; ")
	switch {
	case message == "" && json:
		return []byte("{}")
	case message == "":
		return nil
	case json:
		out := fmt.Appendf(nil, `{"partialSuccess":{"rejectedLogRecords":"%d","errorMessage":`, result.Refused)
		return append(event.AppendString(out, []byte(message)), "}}"...)
	}
	partial := appendNumberAndText(uint64(result.Refused), message)
	return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), partial)
}

// Status is a problem as a google.rpc.Status, which is the body of every error in OTLP.
func Status(json bool, p client.Problem) []byte {
	message := strings.ToValidUTF8(p.Detail, "\uFFFD")
	if !json {
		return appendNumberAndText(rpcCode(p), message)
	}
	out := fmt.Appendf(nil, `{"code":%d,"message":`, rpcCode(p))
	return append(event.AppendString(out, []byte(message)), '}')
}

// appendNumberAndText encodes a message whose first field is a number and whose second is a string.
func appendNumberAndText(n uint64, text string) []byte {
	out := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), n)
	return protowire.AppendString(protowire.AppendTag(out, 2, protowire.BytesType), text)
}

// The values of google.rpc.Code that are used.
const (
	invalidArgument   = 3
	permissionDenied  = 7
	resourceExhausted = 8
	unavailable       = 14
	unauthenticated   = 16
)

// rpcCode tells the cause, which the HTTP status does not: that is 503 for all that can be mended.
func rpcCode(p client.Problem) uint64 {
	switch strings.TrimPrefix(p.Type, problem.TypePrefix) {
	case "bad-input", "media-type", "method-not-allowed":
		return invalidArgument
	case "no-right", "no-tls", "forbidden":
		return permissionDenied
	case "no-login":
		return unauthenticated
	case "too-large", "overloaded":
		return resourceExhausted
	}
	return unavailable
}
