package push

import (
	"encoding/json"
	"net/http"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// Response answers a push whose entries are all decided. Loki's 204 says that all are stored. If some
// are kept as refusals, the summary of /v1/ingest says so.
func Response(result *ingest.Result) (status int, media string, body []byte) {
	if result.Refused == 0 {
		return http.StatusNoContent, "", nil
	}
	body, _ = json.Marshal(result) // no field of a summary can fail
	return http.StatusOK, "application/json", append(body, '\n')
}
