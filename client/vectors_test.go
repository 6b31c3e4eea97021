package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/test/vectors"
)

// The vectors of batch sizes run in client/internal/batching.

func TestIDVectors(t *testing.T) {
	vectors.Run(t, "../sdk/vectors/ids.json", map[string]vectors.Kind{
		"new":          vectors.Of(newIDs),
		"given":        vectors.Of(givenID),
		"conditional":  vectors.Of(conditionalID),
		"dead_letters": vectors.Of(deadLetterIDs),
	})
}

func TestErrorVectors(t *testing.T) {
	vectors.Run(t, "../sdk/vectors/errors.json", map[string]vectors.Kind{
		"responses": inVirtualTime(classify),
		"writes":    inVirtualTime(outcomeOfWrite),
	})
}

func TestNameVectors(t *testing.T) {
	vectors.Run(t, "../sdk/vectors/names.json", map[string]vectors.Kind{
		"names":  inVirtualTime(fateOfName),
		"groups": inVirtualTime(pathOfGroup),
	})
}

func inVirtualTime[G any](compute func(*testing.T, G) any) vectors.Kind {
	return vectors.Of(func(t *testing.T, given G) (got any) {
		synctest.Test(t, func(t *testing.T) { got = compute(t, given) })
		return got
	})
}

func newIDs(_ *testing.T, given struct {
	Time        int64 `json:",string"`
	Incarnation uint32
	Skip, Count int
}) any {
	c := &Client{ids: event.NewIDs(given.Incarnation)}
	ids := make([]event.ID, given.Skip+given.Count)
	for i := range ids {
		ids[i] = c.NewID(time.Unix(0, given.Time))
	}
	return ids[given.Skip:]
}

func givenID(_ *testing.T, given struct{ Text string }) any {
	id, err := event.ParseID(given.Text)
	if err != nil {
		return "refused"
	}
	return map[string]any{"id": id, "time": fmt.Sprint(id.Time().UnixNano())}
}

func conditionalID(t *testing.T, given struct {
	Last event.ID
	Now  int64 `json:",string"`
}) any {
	c := virtual(t, nil)
	c.cfg.Now = func() time.Time { return time.Unix(0, given.Now) }
	id, err := c.identifyAfter(given.Last, new(Event))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(id.Time().UnixNano())
}

func deadLetterIDs(_ *testing.T, given struct {
	Group, Stream, ID string
	Time              int64 `json:",string"`
}) any {
	key := letterKey(given.Group, &Event{Stream: given.Stream, ID: given.ID})
	letter := groupsync.Letter{Key: key, Time: time.Unix(0, given.Time)}
	return map[string]string{"key": key, "id": letterID(letter, 0), "data_id": letterID(letter, 1)}
}

func classify(t *testing.T, given struct {
	Status  int
	Headers map[string]string
	Body    string
}) any {
	attempts := 0
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		resp := reply(200, "{}") // for the target of a redirect
		if r.URL.Path == "/v1/kv" {
			attempts++
			resp = reply(given.Status, given.Body)
			for name, value := range given.Headers {
				resp.Header.Set(name, value)
			}
		}
		resp.Request = r
		return resp, nil
	}))
	c.cfg.Attempts = 2
	err := c.Put(t.Context(), "b", "k", Value{}, 0, "")
	p, ok := errors.AsType[*Problem](err)
	if !ok {
		t.Fatalf("the error is %v, want a *Problem", err)
	}
	return map[string]any{
		"class": classOf(p), "retried": attempts > 1, "may_be_applied": p.MayHaveApplied,
		"ends_worker": rejected(err), "pause": retryAfter(err).Seconds(),
	}
}

// classOf reads a problem as a program must, since the Go client has only one type of error.
func classOf(p *Problem) string {
	switch {
	case p.Retryable():
		return "unavailable"
	case p.Denied():
		return "denied"
	case errors.Is(p, ErrConditionFailed):
		return "condition failed"
	case p.Status == http.StatusNotFound:
		return "not found"
	case p.Status/100 == 4:
		return "invalid"
	}
	return "other"
}

func outcomeOfWrite(t *testing.T, given struct {
	Call     string
	Attempts []string
}) any {
	left := given.Attempts
	c := virtual(t, telling(func(*http.Request) (*http.Response, error) {
		if len(left) == 0 || attemptOutcomes[left[0]] == nil {
			t.Fatalf("a request has come, and the attempts that are left are %q", left)
		}
		outcome := attemptOutcomes[left[0]]
		left = left[1:]
		return outcome()
	}))
	c.cfg.Attempts = 3
	var err error
	switch ev := (Event{Data: []byte("1")}); given.Call {
	case "put":
		err = c.Put(t.Context(), "b", "k", Value{}, 0, "")
	case "append":
		_, err = c.Append(t.Context(), "s", ev, "")
	case "put if":
		_, err = c.PutIf(t.Context(), "b", "k", Value{}, 0, Condition{NoneMatch: true})
	case "append if":
		_, err = c.AppendIf(t.Context(), "s", []Event{ev}, Condition{NoneMatch: true})
	default:
		t.Fatalf("the call %q is unknown", given.Call)
	}
	if len(left) > 0 {
		t.Errorf("the attempts %q were not made", left)
	}
	p, ok := errors.AsType[*Problem](err)
	switch {
	case ok && p.MayHaveApplied && !strings.HasSuffix(given.Call, " if"):
		return "unknown" // only a conditional write has ErrOutcomeUnknown
	case ok && p.MayHaveApplied != errors.Is(err, ErrOutcomeUnknown):
		return "MayHaveApplied contradicts ErrOutcomeUnknown"
	}
	return verdictOf(err)
}

// nameUses are the calls that send a name, each with the parameter or field that must have it. The
// errors say nothing, since the node of fateOfName refuses every request.
var nameUses = map[string]struct {
	field, path string
	call        func(ctx context.Context, c *Client, name string)
}{
	"append": {"stream", "/v1/stream/events", func(ctx context.Context, c *Client, name string) {
		_, _ = c.Append(ctx, name, Event{Data: []byte("1")}, "")
	}},
	"append many": {"stream", "/v1/events", func(ctx context.Context, c *Client, name string) {
		_, _ = c.AppendBatch(ctx, []Event{{Stream: name, Data: []byte("1")}}, "")
	}},
	"type": {"type", "/v1/stream/events", func(ctx context.Context, c *Client, name string) {
		_, _ = c.Append(ctx, "s", Event{Type: name, Data: []byte("1")}, "")
	}},
	"read": {"stream", "/v1/stream/events", func(ctx context.Context, c *Client, name string) {
		_, _ = c.Page(ctx, name, ReadOptions{}, 1, "")
	}},
	"prefix": {"prefix", "/v1/events", func(ctx context.Context, c *Client, name string) {
		for range c.Tail(ctx, TailOptions{Prefix: name}) {
			break
		}
	}},
	"bucket": {"bucket", "/v1/kv", func(ctx context.Context, c *Client, name string) { _, _ = c.Get(ctx, name, "k", "") }},
	"key":    {"key", "/v1/kv", func(ctx context.Context, c *Client, name string) { _ = c.Delete(ctx, "b", name, "") }},
}

func fateOfName(t *testing.T, given struct {
	Text      string
	Repeat    int
	Surrogate bool
	Skip      []string
}) any {
	name := strings.Repeat(given.Text, max(given.Repeat, 1))
	if given.Surrogate {
		name += "\xed\xa0\x80"
	}
	for _, use := range given.Skip {
		if _, known := nameUses[use]; !known {
			t.Fatalf("the use %q is unknown", use)
		}
	}
	fates := map[string][]string{}
	for useName, use := range nameUses {
		if slices.Contains(given.Skip, useName) {
			continue
		}
		fate := "refused"
		use.call(t.Context(), virtual(t, telling(func(r *http.Request) (*http.Response, error) {
			received, valid := receiveName(t, r, use.field)
			switch {
			case r.URL.EscapedPath() != use.path:
				fate = "sent to " + r.URL.EscapedPath()
			case valid && received == name:
				fate = "intact"
			case valid:
				fate = "changed to " + received
			}
			return attemptOutcomes["invalid"]()
		})), name)
		fates[fate] = append(fates[fate], useName)
	}
	if len(fates) == 1 {
		for fate := range fates {
			return fate
		}
	}
	return fates
}

// receiveName reads a name as a node does, which refuses one that is empty or not UTF-8. The Go
// client leaves both checks to the node.
func receiveName(t *testing.T, r *http.Request, field string) (name string, valid bool) {
	name = r.URL.Query().Get(field)
	body, err := io.ReadAll(r.Body)
	if err != nil || !utf8.Valid(body) {
		return "", false
	}
	if name == "" && len(body) > 0 {
		line, _, _ := strings.Cut(string(body), "\n")
		var fields map[string]any
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Errorf("the line %q: %v", line, err)
		}
		name, _ = fields[field].(string)
	}
	return name, name != "" && utf8.ValidString(name)
}

func pathOfGroup(t *testing.T, given struct{ Text string }) any {
	path := "refused"
	c := virtual(t, func(r *http.Request) (*http.Response, error) {
		path = r.URL.EscapedPath()
		return attemptOutcomes["invalid"]()
	})
	if err := c.Consume(t.Context(), given.Text, ConsumeOptions{}, nil); err == nil {
		t.Error("the worker has ended without an error")
	}
	return path
}
