package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// hanging is a body that says something and then nothing, until its request ends.
func hanging(r *http.Request, text string) *http.Response {
	out, in := io.Pipe()
	go func() {
		io.WriteString(in, text) // until nobody reads
		<-r.Context().Done()
		in.CloseWithError(r.Context().Err())
	}()
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: out}
}

// TestTailGoesOnElsewhere: with the last mark, whether a node ends the answer, breaks it off,
// refuses for now, cannot be reached, or says nothing any more.
func TestTailGoesOnElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked []string
		start := time.Now()
		event := func(n int) string { return fmt.Sprintf(`{"stream":"s","id":"%d","time":"t","data":%d}`+"\n", n, n) }
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			asked = append(asked, r.URL.Query().Get("after"))
			if r.URL.Path != "/v1/events" || r.URL.Query().Get("prefix") != "s" {
				t.Errorf("asked for %s", r.URL)
			}
			switch len(asked) {
			case 1:
				return reply(200, `{"after":"A"}`+"\n"+event(1)+`{"complete":"B","after":"B"}`+"\n"), nil
			case 2:
				return reply(200, event(2)+event(3)[:9]), nil
			case 3:
				return reply(503, `{"title":"busy"}`, problemJSON), nil
			case 4:
				return nil, errors.New("no route")
			case 5:
				return hanging(r, event(2)+`{"after":"C"}`+"\n"), nil
			}
			return reply(400, `{"type":"urn:dunlin:problem:bad-input","detail":"that is all"}`, problemJSON), nil
		})
		var came []string
		var last error
		for x, err := range c.Tail(t.Context(), TailOptions{Prefix: "s", After: "start"}) {
			if last = err; err != nil {
				break
			}
			if x.Mark != nil {
				came = append(came, x.Mark.After)
			} else {
				came = append(came, x.Stream+x.ID)
			}
		}
		if !slices.Equal(asked, []string{"start", "B", "B", "B", "B", "C"}) || !slices.Equal(came, []string{"A", "s1", "B", "s2", "s2", "C"}) {
			t.Errorf("asked after %q, came %q", asked, came)
		}
		if took := time.Since(start); last == nil || !strings.Contains(last.Error(), "that is all") || took < c.cfg.Stall || took > c.cfg.Stall+5*time.Second {
			t.Errorf("after %s: %v", took, last)
		}
	})
}

// TestTailEnds when its context does, when its caller has enough, and when there is no cluster.
func TestTailEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := virtual(t, func(r *http.Request) (*http.Response, error) { return hanging(r, `{"after":"A"}`+"\n"), nil })
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		marks := 0
		var last error
		for _, err := range c.Tail(ctx, TailOptions{Stream: "s"}) {
			marks++
			last = err
		}
		if !errors.Is(last, context.DeadlineExceeded) || marks < 100 {
			t.Errorf("%d marks, %v", marks, last)
		}
		for range c.Tail(t.Context(), TailOptions{Stream: "s"}) {
			break
		}
		attempts := 0
		c = virtual(t, func(*http.Request) (*http.Response, error) { attempts++; return nil, errors.New("no route") })
		for _, err := range c.Tail(t.Context(), TailOptions{}) {
			last = err
		}
		if attempts != c.cfg.Attempts || !strings.Contains(last.Error(), "no route") {
			t.Errorf("%d attempts, %v", attempts, last)
		}
	})
}

func TestTailFromNowKeepsItsStartThroughAFailover(t *testing.T) {
	for _, after := range []string{"", "now"} {
		synctest.Test(t, func(t *testing.T) {
			clusterTime := func() time.Time { return time.Now().Add(-time.Hour) }
			start := FormatTime(clusterTime().Add(-time.Second))
			var asked []string
			c := virtual(t, func(r *http.Request) (*http.Response, error) {
				if r.Method == http.MethodHead {
					time.Sleep(time.Until(time.Now().Truncate(time.Millisecond).Add(time.Millisecond))) // the header has no nanoseconds
					return reply(200, "", fmt.Sprint("Dunlin-Clock: ", clusterTime().UnixMicro())), nil
				}
				if asked = append(asked, r.URL.Query().Get("after")); len(asked) < 3 {
					return hanging(r, ""), nil
				}
				return reply(200, `{"after":"A"}`+"\n"), nil
			})
			for range c.Tail(t.Context(), TailOptions{After: after}) {
				break
			}
			if want := []string{after, start, start}; !slices.Equal(asked, want) {
				t.Errorf("asked after %q, want %q", asked, want)
			}
		})
	}
}
