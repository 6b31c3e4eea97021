package push

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// Response answers a push whose entries are all decided. Loki's 204 says that all are stored. If some
// are kept as refusals, the summary of /v1/ingest says so. If some are lost, the status is 400, at
// which shippers log the error and do not send the stored entries again.
func Response(result *ingest.Result) (status int, media string, body []byte) {
	switch {
	case result.Refused == 0:
		return http.StatusNoContent, "", nil
	case result.NotKept > 0:
		text := fmt.Appendf(nil, "%d lines are stored, but %d are invalid, and %d of those are lost because %s has reached its daily limit: read the reasons in that stream\n",
			result.Accepted, result.Refused, result.NotKept, ingest.RefusedStream)
		return http.StatusBadRequest, "text/plain; charset=utf-8", text
	}
	body, _ = json.Marshal(result) // no field of a summary can fail
	return http.StatusOK, "application/json", append(body, '\n')
}
