package httpapi

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
)

// The stream has the only permit for bulk requests, and lines for more than an hour at its limit.
func TestAPacedStreamYieldsItsPermit(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Bulk.Requests = 1 })
	noisy, quiet := f.users.Add("noisy", "append *"), f.users.Add("quiet", "append *")
	f.users.Change(access.Change{Kind: access.SetLimit, Name: "noisy", WriteRate: 1000})
	line := `{"stream":"s","data":"` + strings.Repeat("x", 5000) + `"}` + "\n"
	stream := f.begin("POST /v1/events?ack=errors", noisy, io.MultiReader(strings.NewReader(strings.Repeat(line, 1000))))
	defer stream.Body.Close()

	for range 20 { // a busy machine may miss one wait of the stream
		if f.do("POST /v1/events", line, quiet, "Content-Type: application/x-ndjson").StatusCode == http.StatusOK {
			return
		}
	}
	t.Error("the other user did not get the permit")
}
