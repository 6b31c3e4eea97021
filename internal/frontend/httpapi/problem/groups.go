package problem

import (
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/consumers/group"
)

var groupProblems = map[group.Kind]struct {
	kind   string
	status int
}{
	group.Invalid:     {"bad-input", http.StatusBadRequest},
	group.Conflict:    {"conflict", http.StatusConflict},
	group.NotFound:    {"not-found", http.StatusNotFound},
	group.Denied:      {"no-right", http.StatusForbidden},
	group.Unavailable: {"unavailable", http.StatusServiceUnavailable},
}

// groupProblem maps a refused request about a consumer group.
func groupProblem(err *group.Error) client.Problem {
	as := groupProblems[err.Kind]
	p := New(as.kind, as.status, err.Detail)
	p.Field = err.Field
	return p
}
