package httpapi

import (
	"math"
	"net/http"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
)

// writes reports whether a request stores or deletes its user's rows.
func (n need) writes(r *http.Request) bool {
	switch r.Method {
	case http.MethodPost, http.MethodPut, http.MethodDelete:
		return n.right == access.Append || n.right == access.Write
	}
	return false
}

// typicalCompression is about the ratio at which logs compress.
const typicalCompression = 10

// estimateBytes guesses the size of a request's decoded body. The result is negative if the length is unknown.
func estimateBytes(r *http.Request) int64 {
	encoding := r.Header.Get("Content-Encoding")
	if r.ContentLength < 0 || encoding == "" || encoding == "identity" {
		return r.ContentLength
	}
	return min(r.ContentLength, math.MaxInt64/typicalCompression) * typicalCompression
}

// admitWrite applies the user's write rate limit. The request has no permit yet, and its body is unread.
func (w *answer) admitWrite(r *http.Request) error {
	w.usage = w.caller.Usage().NewWrite()
	err := w.usage.Admit(r.Context(), estimateBytes(r), usage.Evictable{Holder: w.holder})
	if err == nil || r.ProtoMajor != 1 {
		return err
	}
	if r.ContentLength >= 0 && r.ContentLength <= unfoldShipped && r.Header.Get("Expect") == "" {
		w.skipBody(r)
	} else {
		w.Header().Set("Connection", "close") // net/http would otherwise wait for the body before it responds
	}
	return err
}
