package client

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
)

// gatewayPages are what a gateway may send while it has no route to a node.
var gatewayPages = map[string]func() *http.Response{
	"404":         func() *http.Response { return reply(404, "404 page not found") },
	"413":         func() *http.Response { return reply(413, "too large") },
	"500":         func() *http.Response { return reply(500, "") },
	"a problem":   func() *http.Response { return reply(403, `{"type":"about:blank"}`, problemJSON) },
	"200 as HTML": func() *http.Response { return reply(200, "<h1>Back soon</h1>\n", "Content-Type: text/html") },
	"200 as JSON": func() *http.Response { return reply(200, `{"status":"maintenance"}`+"\n") },
}

func forEachGatewayPage(t *testing.T, test func(t *testing.T, page func() *http.Response)) {
	for name, page := range gatewayPages {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, page) }) })
	}
}

func oneLine() func() ([]byte, error) {
	var end error
	return func() ([]byte, error) {
		defer func() { end = io.EOF }()
		return []byte(`{"key":"k","data":1}`), end
	}
}

func TestAnEstablishedTailOutlastsAGateway(t *testing.T) {
	forEachGatewayPage(t, func(t *testing.T, page func() *http.Response) {
		requests := 0
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			if requests++; requests > 1 && requests < 20 {
				return page(), nil
			}
			return reply(200, `{"after":"`+r.URL.Query().Get("after")+`+"}`+"\n"), nil
		})
		var marks []string
		for x, err := range c.Tail(t.Context(), TailOptions{After: "A"}) {
			if err != nil {
				t.Fatal(err)
			}
			if marks = append(marks, x.Mark.After); len(marks) == 2 {
				break
			}
		}
		if !slices.Equal(marks, []string{"A+", "A++"}) {
			t.Errorf("the watermarks are %q", marks)
		}
	})
}

func TestATailAtAWrongAddressEnds(t *testing.T) {
	forEachGatewayPage(t, func(t *testing.T, page func() *http.Response) {
		requests := 0
		c := virtual(t, func(*http.Request) (*http.Response, error) {
			if requests++; requests > DefaultConfig().Attempts {
				t.Fatal("the tail does not end")
			}
			return page(), nil
		})
		var last error
		for _, err := range c.Tail(t.Context(), TailOptions{After: "start"}) {
			last = err
		}
		if last == nil {
			t.Error("the tail has ended without an error")
		}
	})
}

func TestLoadRetriesAGatewayWithinItsAttempts(t *testing.T) {
	forEachGatewayPage(t, func(t *testing.T, page func() *http.Response) {
		for pages, accepted := range map[int]int{7: 1, 8: 0} {
			c := virtual(t, func(r *http.Request) (*http.Response, error) {
				io.Copy(io.Discard, r.Body)
				if pages--; pages >= 0 {
					return page(), nil
				}
				return reply(200, `{"through":1}`), nil
			})
			result, err := c.Load(t.Context(), oneLine(), LoadOptions{Stream: "s"})
			if result.Accepted != accepted || (err == nil) != (accepted == 1) {
				t.Errorf("got %+v and %v, want %d accepted", result, err, accepted)
			}
		}
	})
}

func TestAGatewayAcknowledgesNoWrite(t *testing.T) {
	forEachGatewayPage(t, func(t *testing.T, page func() *http.Response) {
		c := virtual(t, telling(func(*http.Request) (*http.Response, error) { return page(), nil }))
		ev := Event{Stream: "s", Data: []byte("1")}
		if _, err := c.Append(t.Context(), "s", ev, ""); err == nil {
			t.Error("Append has succeeded")
		}
		if accepted, err := c.AppendBatch(t.Context(), []Event{ev}, ""); err == nil || accepted != 0 {
			t.Errorf("AppendBatch: %d accepted, %v", accepted, err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		c := virtual(t, telling(func(*http.Request) (*http.Response, error) { return gatewayPages["200 as HTML"](), nil }))
		if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); !errors.Is(err, errForeignSuccess) {
			t.Errorf("Put: %v", err)
		}
	})
}
