package httpapi

import (
	"errors"
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/otlp"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/push"
)

const (
	logsPath     = "/v1/logs"
	typeProtobuf = "application/x-protobuf"
	// otlpMax is the limit that OTLP advises for a request, after decompression.
	otlpMax = 64 << 20
)

func isOTLP(r *http.Request) bool { return r.URL.Path == logsPath || r.URL.Path == lokiLogsPath }

// postLogs takes log records as OpenTelemetry sends them. The request is read whole first: its
// fields come in any order, and one that is refused must have stored nothing.
func (a *API) postLogs(w *answer, r *http.Request) error {
	q, err := a.shipperRequest(r, "sender", "w", "sloppy", "time_format", "tz")
	if err != nil {
		return err
	}
	media, known := logsType(r)
	if !known {
		return &problem.MediaTypeError{Header: "Content-Type", Value: r.Header.Get("Content-Type"), Want: typeProtobuf + " or " + typeJSON}
	}
	asLoki := r.URL.Path == lokiLogsPath
	var options push.Options
	if asLoki {
		if options, err = a.pushOptions(w.tenant.Name()); err != nil {
			return err
		}
	}
	bulk := q.shipped(w, r)
	if err := a.prepareBulk(w, r, &q, &bulk); err != nil {
		return err
	}
	if asLoki {
		blameMissingTenant(&bulk, options)
	}
	isJSON := media == typeJSON
	transcode := isJSON && needsDecoding(r.Header)
	want := whole{what: "request", limit: otlpMax, huge: true, likely: a.input.likelySize(r)}
	if asLoki {
		q.times.Exact = true
		want.unpacked = func(_ []byte, size int) int { return push.PositionBytes(size) }
	}
	body, err := a.input.readWhole(w, r, want, unfolding{free: otlpMax, sniff: true, text: transcode})
	if errors.As(err, new(*rows.TooLargeError)) {
		return otlp.TooLarge(otlpMax)
	}
	if err != nil {
		return err
	}
	request, err := otlp.Decode(body, otlp.Options{JSON: isJSON, Transcoded: transcode, EventBytes: a.cfg.EventBytes, Times: q.times, TimeFormat: q.query["time_format"] != ""})
	if err != nil {
		return err
	}
	bulk.Records = request.Records()
	if asLoki {
		bulk.Records = push.OTLP(bulk.Records, options)
	} else {
		bulk.Lines = request.Lines(bulk.Sender)
	}
	bulk.Unrepeatable = keyError(r, keyOnLogs)
	if !asLoki && bulk.Lines == nil { // only the key can tell a repeated lone record from an equal one
		w.applyIdempotencyKey(&q, r, &bulk, keyOnLogs)
	}
	bulk.Tell = func(result *ingest.Result) (int, string, []byte) {
		return http.StatusOK, media, otlp.Response(isJSON, result)
	}
	bulk.TellError = func(p client.Problem) (string, []byte) { return logsError(r, p) }
	return a.serveBulk(w, r, http.NoBody, bulk)
}

// logsType returns the type in which to respond, and whether the request's is one of OTLP.
func logsType(r *http.Request) (media string, known bool) {
	switch media, _ := mediaType(r.Header); media {
	case typeProtobuf, "application/protobuf":
		return typeProtobuf, true
	case typeJSON, ingest.MediaType:
		return typeJSON, true
	}
	return typeJSON, false
}

// logsError is a problem as OTLP wants it.
func logsError(r *http.Request, p client.Problem) (media string, body []byte) {
	media, _ = logsType(r)
	return media, otlp.Status(media == typeJSON, p)
}
