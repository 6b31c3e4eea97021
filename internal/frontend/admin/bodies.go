package admin

import (
	"net/http"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/frontend/httpbody"
)

// bodyLimit is what the body of a route may have.
type bodyLimit struct {
	bytes    int64
	elements int  // of all its arrays; 0: it is no JSON
	large    bool // it waits for Env.RestoreMemory
}

var (
	smallBody   = bodyLimit{bytes: bodyMax, elements: 4 << 10}
	restoreBody = bodyLimit{bytes: protocol.MaxRestoreBytes, elements: 256 << 10, large: true} // a schema has fewer than 100,000 columns
	probeBody   = bodyLimit{bytes: protocol.MaxRestoreBytes, elements: smallBody.elements, large: true}
)

// bodyLimits has the routes that read a body. The router refuses a body on all other routes.
var bodyLimits = map[string]bodyLimit{
	"POST /v1/layout/plan":           smallBody,
	"POST /v1/layout/changes":        smallBody,
	"POST /v1/clock/confirm":         smallBody,
	"POST /v1/init":                  smallBody,
	"POST /v1/invitations":           smallBody,
	"POST /v1/recover":               smallBody,
	"POST /v1/recover/plan":          smallBody,
	"PUT /v1/tables/{table}":         smallBody,
	"POST /v1/tables/{table}/plan":   smallBody,
	"POST /v1/tables/{table}/undrop": smallBody,
	"POST /v1/tables/{table}/merge":  smallBody,
	"POST /v1/tables/{table}/forget": smallBody,
	"POST /v1/stream-retention":      smallBody,
	"POST /v1/backups":               smallBody,
	"POST /v1/backup/catalog":        smallBody,
	"POST /v1/users":                 smallBody,
	"POST /v1/auth":                  smallBody,
	"POST /v1/ca":                    smallBody,
	"POST " + protocol.SegmentsPath:  {bytes: protocol.MaxRequestBytes, elements: 64 << 10},
	"POST " + protocol.PlanPath:      restoreBody,
	"POST " + protocol.BeginPath:     restoreBody,
	"POST " + protocol.FinishPath:    restoreBody,
	"POST " + protocol.ErasePath:     probeBody,
	"POST " + protocol.ProbePath:     probeBody,
	"POST " + protocol.ChecksumPath:  probeBody,
	"POST " + protocol.AbortPath:     smallBody,
	"POST " + protocol.RowsPath:      {bytes: protocol.MaxBatchBytes, large: true},
}

// checkWhole responds, and returns false, if the route would ignore a part of the request.
func checkWhole(w http.ResponseWriter, r *http.Request, pattern string) bool {
	_, readsBody := bodyLimits[pattern]
	refusal := httpbody.Check(w, r, r.Body, readsBody)
	if refusal != nil {
		fail(w, http.StatusBadRequest, refusal.Error(), refusal.Field)
	}
	return refusal == nil
}

// withoutParameters guards a route that acts on everything, although a parameter may seem to narrow it.
func withoutParameters(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" {
			fail(w, http.StatusBadRequest, "nothing was changed: this route takes no parameters, and cannot be limited to a part", "")
			return
		}
		handle(w, r)
	}
}
