package client

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// attemptOutcomes are what may become of a write's attempt. sdk/vectors/errors.json uses these names.
var attemptOutcomes = map[string]func() (*http.Response, error){
	"ok":      func() (*http.Response, error) { return reply(200, `{"id":"1"}`, `ETag: "v2"`), nil },
	"refused": func() (*http.Response, error) { return nil, &net.OpError{Op: "dial", Err: errors.New("refused")} },
	"lost":    func() (*http.Response, error) { return nil, io.ErrUnexpectedEOF },
	"proxy":   func() (*http.Response, error) { return reply(502, "bad gateway"), nil },
	"unavailable": func() (*http.Response, error) {
		return reply(503, `{"type":"urn:dunlin:problem:unavailable"}`, problemJSON), nil
	},
	"invalid": func() (*http.Response, error) {
		return reply(400, `{"type":"urn:dunlin:problem:bad-input"}`, problemJSON), nil
	},
	"condition": func() (*http.Response, error) {
		return reply(412, `{"type":"urn:dunlin:problem:condition-failed"}`, problemJSON), nil
	},
	"timestamp": func() (*http.Response, error) {
		return reply(400, `{"type":"urn:dunlin:problem:bad-input","field":"Dunlin-Timestamp"}`, problemJSON), nil
	},
	"timeout": func() (*http.Response, error) {
		return reply(504, `{"type":"urn:dunlin:problem:timeout","may_have_applied":true}`, problemJSON), nil
	},
}

// TestConditionalRetries: a write is sent again only where a second attempt cannot mislead. These
// are the cases that the shared vectors lack: refused connections, and a condition that only Go has.
func TestConditionalRetries(t *testing.T) {
	for _, test := range []struct{ write, attempts, want string }{
		{"put", "refused unavailable ok", "applied"},
		{"put", "refused invalid", "not applied"},
		{"append", "timeout refused ok", "applied"},
		{"append to any", "timeout", "unknown"},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts, bodies := strings.Fields(test.attempts), map[string]bool{}
			c := virtual(t, func(r *http.Request) (*http.Response, error) {
				if len(attempts) == 0 || r.URL.Query().Get("conditional") != "1" || r.Header.Get("Dunlin-Timestamp") != "" {
					t.Fatalf("%v: unexpected request %s", test, r.URL)
				}
				body, _ := io.ReadAll(r.Body)
				bodies[string(body)] = true
				outcome := attemptOutcomes[attempts[0]]
				attempts = attempts[1:]
				return outcome()
			})
			var err error
			switch events := []Event{{Data: []byte("1")}}; test.write {
			case "put":
				_, err = c.PutIf(t.Context(), "b", "k", Value{}, 0, Condition{Match: "v1"})
			case "append":
				_, err = c.AppendIf(t.Context(), "s", events, Condition{NoneMatch: true})
			default:
				_, err = c.AppendIf(t.Context(), "s", events, Condition{Match: "*"})
			}
			if got := verdictOf(err); got != test.want || len(attempts) > 0 || len(bodies) != 1 {
				t.Errorf("%v: %s (%v), with %d bodies, and %v left", test, got, err, len(bodies), attempts)
			}
		})
	}
}

func verdictOf(err error) string {
	switch {
	case err == nil:
		return "applied"
	case errors.Is(err, ErrOutcomeUnknown):
		return "unknown"
	case errors.Is(err, ErrConditionFailed):
		return "condition failed"
	}
	return "not applied"
}

func TestAppendIfMakesIDsAboveTheVersion(t *testing.T) {
	last := event.LastID(time.Now().Add(time.Minute)) // from a client whose clock is fast
	c := virtual(t, func(r *http.Request) (*http.Response, error) {
		if got := r.Header.Get("If-Match"); got != `"`+last.String()+`"` {
			t.Errorf("If-Match: %s", got)
		}
		lines := json.NewDecoder(r.Body)
		for range 3 {
			var ev struct{ ID event.ID }
			if err := lines.Decode(&ev); err != nil || ev.ID.Compare(last) <= 0 {
				t.Errorf("%s after %s: %v", ev.ID, last, err)
			}
			last = ev.ID
		}
		return reply(201, "{}"), nil
	})
	events := []Event{{Data: []byte("1")}, {Data: []byte("[\n2]")}, {Data: []byte("3")}}
	if _, err := c.AppendIf(t.Context(), "s", events, Condition{Match: last.String()}); err != nil || events[0].ID != "" {
		t.Errorf("%v, and the caller's event has the id %q", err, events[0].ID)
	}
	for _, cond := range []Condition{{}, {Match: "*", NoneMatch: true}, {Match: "no id"}} {
		if _, err := c.AppendIf(t.Context(), "s", events, cond); err == nil {
			t.Errorf("%+v is accepted", cond)
		}
	}
}

// A version often comes from a shell, with the quotes and the line ending of its header.
func TestSpellingsOfAVersion(t *testing.T) {
	for match, want := range map[string]string{
		"v1": `"v1"`, `"v1"`: `"v1"`, " \"v1\"\r\n": `"v1"`, "*\n": "*",
		" ": "", `""`: "", `W/"v1"`: "", `"v1", "v2"`: "", "v1\nv2": "", "\ufeffv1": "",
	} {
		sent := ""
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			sent = r.Header.Get("If-Match")
			return attemptOutcomes["ok"]()
		})
		err := c.DeleteIf(t.Context(), "b", "k", Condition{Match: match})
		if sent != want || want == "" && verdictOf(err) != "not applied" {
			t.Errorf("%q is sent as %q, want %q: %v", match, sent, want, err)
		}
	}
}
