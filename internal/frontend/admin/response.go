package admin

import "net/http"

// response is a ResponseWriter that knows whether it can still report a panic.
type response struct {
	http.ResponseWriter
	begun bool
}

// Unwrap is for http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	w.begun = true
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.begun = true
	return w.ResponseWriter.Write(p)
}

// abort responds with a 500. A response that has begun is broken off, so that the client cannot
// take a part for the whole.
func (w *response) abort(err error) {
	if w.begun {
		panic(http.ErrAbortHandler)
	}
	clear(w.Header()) // a length or an encoding would be that of another body
	fail(w, http.StatusInternalServerError, err.Error(), "")
}
