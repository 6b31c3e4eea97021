package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

func TestExpiresIsKeptAndNeedsWrite(t *testing.T) {
	expires := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	body := `{"expires":"` + expires + `","data":1}`
	for name, headers := range map[string][]string{
		"single":      {jsonType},
		"bulk":        {"Content-Type: " + ingest.MediaType},
		"conditional": {jsonType, "If-None-Match: *"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAppendTrial(t, newFakeStore(t), appendRoute{})
			a.appender = a.users.Add("reader", "append *", "read *") // a condition reads
			post := func(login, body string) (status int, text string) {
				r := a.do("POST /v1/streams/s/events", body, append([]string{login}, headers...)...)
				return r.StatusCode, r.body
			}
			if _, text := post(a.appender, body); !strings.Contains(text, "needs the permission --write") {
				t.Errorf("a user who may only append gets %s", text)
			}
			if _, text := post(a.writer, `{"expires":"2199-01-01T00:00:00Z","data":1}`); !strings.Contains(text, "20 years") {
				t.Errorf("a TTL of over 100 years gets %s", text)
			}
			if status, text := post(a.writer, body); status/100 != 2 {
				t.Fatalf("status %d: %s", status, text)
			}
			if _, stored := a.only(); stored["expires"] != expires {
				t.Errorf("the event is %v, and should expire at %s", stored, expires)
			}
		})
	}
}
