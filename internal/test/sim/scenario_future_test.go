package sim

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
)

// futureFinding returns the doctor's finding about timestamps in the future, if it has one.
func (s leakStory) futureFinding() (api.Finding, bool) {
	findings := doctor.Diagnose(s.examine(0), doctor.Options{}).Findings
	i := slices.IndexFunc(findings, func(f api.Finding) bool { return f.Check == "future-timestamps" })
	if i < 0 {
		return api.Finding{}, false
	}
	return findings[i], true
}

// writeInTheFuture has the last node take requests alone, with a clock that is 12 hours ahead. Then all nodes
// run with the right time.
func (s leakStory) writeInTheFuture(requests ...request) {
	const ahead, alone = 12 * time.Hour, 2
	for i := range 3 {
		s.c.Stop(i)
	}
	s.jump(alone, ahead)
	s.c.Start(alone)
	time.Sleep(30 * time.Second)
	for _, r := range requests {
		r.node, r.query = alone, url.Values{"w": {"one"}}
		s.unrelated(r)
	}
	s.c.Stop(alone)
	s.jump(alone, -ahead)
	for i := range 3 {
		s.c.Start(i)
	}
	time.Sleep(2 * time.Minute)
}

// TestRemedyForFutureTimestamps follows the advice of the doctor, and of a refused erasure.
func TestRemedyForFutureTimestamps(t *testing.T) {
	runLeakStory(t, 3, everyday, func(s leakStory) {
		const stream, value = "/v1/streams/late", "/v1/kv/b/x"
		s.writeInTheFuture(
			request{method: http.MethodPut, path: value, body: []byte("1")},
			request{method: http.MethodPost, path: stream + "/events", contentType: "application/json", body: []byte(`{"data":"` + s.password + `"}`)},
		)
		finding, _ := s.futureFinding()
		if len(finding.Nodes) != 3 || !strings.Contains(finding.Detail, "dunlin.events ('late'); dunlin.kv ('b', 'x').") {
			s.t.Fatalf("the doctor finds %+v", finding)
		}
		if _, err := s.api.EraseStream(s.t.Context(), "late", ""); err == nil || !strings.Contains(err.Error(), "stop its producers") {
			s.t.Errorf("the erasure: %v", err)
		}

		// Whatever is written to such a key, the session token of the response is one that nodes accept.
		address := "http://" + netip.AddrPortFrom(s.c.machines[0].address, httpPort).String()
		for _, condition := range []string{"", "*"} {
			put, err := http.NewRequestWithContext(s.t.Context(), http.MethodPut, address+value, strings.NewReader("2"))
			s.check(err)
			if condition != "" {
				put.Header.Set("If-Match", condition)
			}
			response, err := s.client.http.Do(put)
			s.check(err)
			s.check(response.Body.Close())
			token, err := strconv.ParseInt(response.Header.Get("Dunlin-Clock"), 10, 64)
			if ahead := time.Until(time.UnixMicro(token)); err != nil || response.StatusCode != http.StatusOK || ahead > 5*time.Second {
				s.t.Errorf("with If-Match %q: status %d, and a token that is %s ahead: %v", condition, response.StatusCode, ahead, err)
			}
		}

		s.unrelated(request{method: http.MethodDelete, path: stream})
		s.unrelated(request{method: http.MethodDelete, path: value})
		s.await("the end of the finding", func() bool {
			_, found := s.futureFinding()
			return !found
		})
		written := s.unrelated(request{method: http.MethodPut, path: value, body: []byte("3")})
		timestamp, err := strconv.ParseInt(written.header.Get("Dunlin-Timestamp"), 10, 64)
		if ahead := time.Until(time.UnixMicro(timestamp)); err != nil || ahead > 5*time.Second {
			s.t.Errorf("a new value is stamped %s ahead: %v", ahead, err)
		}
		at, err := s.api.EraseStream(s.t.Context(), "late", "")
		s.check(err)
		s.awaitGone(func() ([]api.Waiting, error) { return s.api.Erased(s.t.Context(), "late", at) })
	})
}
