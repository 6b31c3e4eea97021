package portprobe

import (
	"fmt"
	"net/http"
	"sync"
)

// Move is where to connect instead, if a given port is confirmed as a listener.
type Move struct {
	If Listener
	To string // HOST:PORT
}

// Transport probes a port before each request until it has a result. So a long-running command
// also finds the HTTP port of a node that was down when the command started.
type Transport struct {
	Next  http.RoundTripper
	Moves map[string]Move // by the given HOST:PORT

	results sync.Map // of Result, by the given HOST:PORT
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	given := req.URL.Host
	move, inDoubt := t.Moves[given]
	if !inDoubt {
		return t.Next.RoundTrip(req)
	}
	result, known := t.results.Load(given)
	if !known {
		if result = Probe(req.Context(), given, move.If); result != Unknown {
			t.results.Store(given, result)
		}
	}
	if result == Confirmed {
		req = req.Clone(req.Context())
		req.URL.Host = move.To
		req.Host = move.To
	}
	resp, err := t.Next.RoundTrip(req)
	if err != nil && result == Unknown {
		err = fmt.Errorf("%w (if that is not the node's HTTP port, give %s)", err, move.To)
	}
	return resp, err
}
