package admin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

type fakeSynopses struct {
	rate int64
	err  error
}

func (f *fakeSynopses) Synopses(_ context.Context, rate int64) (backfill.Report, error) {
	f.rate = rate
	return backfill.Report{Members: []backfill.Member{{Node: "a", Runs: 2}}}, f.err
}

func TestSynopsisRoutes(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	for _, c := range []struct {
		request string
		err     error
		status  int
		rate    int64
		says    string
	}{
		{"GET /v1/synopses?bytes_per_second=2000000", nil, http.StatusOK, 0, `"runs":2`},
		{"POST /v1/synopses", nil, http.StatusOK, backfill.DefaultRate, `"runs":2`},
		{"POST /v1/synopses?bytes_per_second=2000000", nil, http.StatusOK, 2000000, `"runs":2`},
		{"POST /v1/synopses?bytes_per_second=0", nil, http.StatusBadRequest, 0, "at least"},
		{"POST /v1/synopses?bytes_per_second=fast", nil, http.StatusBadRequest, 0, "whole number"},
		{"GET /v1/synopses", errors.New("upgrade first"), http.StatusConflict, 0, "upgrade first"},
	} {
		source := &fakeSynopses{err: c.err}
		s.env.Synopses = source
		if w := do(s, c.request, ""); w.Code != c.status || !strings.Contains(w.Body.String(), c.says) || source.rate != c.rate {
			t.Errorf("%s: status %d at the rate %d: %s", c.request, w.Code, source.rate, w.Body)
		}
	}
}
