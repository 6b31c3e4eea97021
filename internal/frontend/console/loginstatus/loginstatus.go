// Package loginstatus maps a refused login or a missing permission to an HTTP status, so that the
// admin API and the console, which share a port, refuse alike.
package loginstatus

import (
	"errors"
	"net/http"

	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// Prepare returns the status with which to refuse r, and adds the headers that go with it.
func Prepare(response http.Header, r *http.Request, err error) int {
	switch {
	case errors.Is(err, login.ErrMissing), errors.Is(err, login.ErrWrong):
		login.Challenge(response, r)
		return http.StatusUnauthorized
	case errors.Is(err, login.ErrNotJoined):
		return http.StatusServiceUnavailable
	case errors.As(err, new(*bounds.FullError)):
		return http.StatusTooManyRequests
	}
	return http.StatusForbidden
}
