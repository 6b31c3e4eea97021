package httpapi

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpbody"
)

// bodyRoutes read a body, as the searches do. The router refuses a body on all other routes.
var bodyRoutes = []string{
	"POST /v1/events",
	"POST /v1/streams/{stream}/events",
	"POST /v1/stream/events",
	"POST /v1/ingest",
	"POST /v1/logs",
	"POST " + lokiLogsPath,
	"POST " + pushPath,
	"POST /v1/erasure/search",
	"POST /v1/erasure/delete",
	"POST /v1/erasure/begin",
	"POST /v1/erasure/finish",
	"POST /v1/erasure/check",
	readManyRoute,
	writeManyRoute,
	"PUT /v1/kv/{bucket}/{key}",
	"PUT /v1/kv",
	"PUT /v1/groups/{group}",
	"PATCH /v1/groups/{group}",
	"POST /v1/groups/{group}/seek",
	"POST /v1/groups/{group}/resume",
	"POST /v1/groups/{group}/pause",
	"POST /v1/groups/{group}/unpause",
	"POST /v1/groups/{group}/forget",
	"POST /v1/groups/{group}/sync",
}

func readsBody(pattern string) bool {
	_, path, _ := strings.Cut(pattern, " ")
	for _, search := range searchRoutes {
		if path == lokiPath+search.path {
			return true // a form, with either method
		}
	}
	return slices.Contains(bodyRoutes, pattern)
}

// checkWhole refuses a request of which its route would ignore a part.
func (w *answer) checkWhole(r *http.Request, routeReadsBody bool) error {
	var body io.Reader
	if !routeReadsBody && r.ContentLength != 0 { // other requests are spared the allocation
		body = w.holder.Body(r.Body)
	}
	if refusal := httpbody.Check(w, r, body, routeReadsBody); refusal != nil {
		return problem.BadInput(refusal.Field, refusal.Reason)
	}
	return nil
}
