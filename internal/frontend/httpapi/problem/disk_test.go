package problem

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// TestFullDisk says so, with the type and the status at which programs keep their data.
func TestFullDisk(t *testing.T) {
	p := OfWrite(&quorum.UnavailableError{Need: 2, Alive: 1, Sent: true, DiskFull: true, Detail: "node n: 3 MiB are free"})
	if p.Type != TypePrefix+"unavailable" || !p.DiskFull || p.Status != http.StatusServiceUnavailable || !p.MayHaveApplied || *p.Need != 2 {
		t.Errorf("%+v", p)
	}
	if !strings.HasPrefix(p.Detail, "a replica's disk is full") || !strings.Contains(p.Detail, "node n") {
		t.Errorf("the detail is %q", p.Detail)
	}
}
