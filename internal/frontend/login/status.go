package login

import (
	"errors"
	"net/http"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// RefusalStatus returns the status with which to refuse r, and adds the headers that go with it.
// The admin API and the console share a port, and so refuse alike.
func RefusalStatus(response http.Header, r *http.Request, err error) int {
	switch {
	case errors.Is(err, ErrMissing), errors.Is(err, ErrWrong):
		Challenge(response, r)
		return http.StatusUnauthorized
	case errors.Is(err, ErrNotJoined):
		return http.StatusServiceUnavailable
	case errors.As(err, new(*bounds.FullError)):
		return http.StatusTooManyRequests
	}
	return http.StatusForbidden
}
