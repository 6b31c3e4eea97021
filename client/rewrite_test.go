package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/vectors"
)

// farAhead is the timestamp that supersedes the writes of these tests.
const farAhead = 1 << 60

func TestRewriteVectors(t *testing.T) {
	vectors.Run(t, "../sdk/vectors/rewrites.json", map[string]vectors.Kind{
		"writes": inVirtualTime(rewritesOf), "batches": inVirtualTime(resultsOfBatch),
	})
}

func rewritesOf(t *testing.T, given struct {
	Call     string
	Attempts []string
}) any {
	var sent []http.Header
	script := append(given.Attempts, "ok") // for the next write
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		switch {
		case r.URL.Path == "/v1/erasure/begin":
			return reply(200, `{"at":7,"complete":false}`), nil
		case r.URL.Path == "/v1/erasure/finish":
			return reply(200, `{"erasure":{"at":7}}`), nil
		case r.URL.Query().Get("ack") == "each": // AppendBatch asks which events the summary has meant
			if got := labelTimestamps([]http.Header{sent[0], r.Header}); got[1] != "first" {
				t.Errorf("the batch is repeated with the timestamp %q", got[1])
			}
			return namingReply(r, []string{"newer", "newer"}), nil
		}
		if len(sent) == len(script) {
			t.Fatal("a request has come after the last attempt")
		}
		sent = append(sent, r.Header)
		switch outcome := script[len(sent)-1]; {
		case outcome == "superseded":
			return reply(201, `{"superseded_lines":[1,2]}`, fmt.Sprint("Dunlin-Superseded: ", farAhead)), nil
		case outcome == "own":
			return reply(201, `{"superseded_lines":[1,2]}`, "Dunlin-Superseded: "+r.Header.Get("Dunlin-Timestamp")), nil
		case outcome == "ok" && r.Header.Get("Dunlin-Timestamp") == "":
			return reply(201, "{}", fmt.Sprint("Dunlin-Clock: ", farAhead+1)), nil
		default:
			return attemptOutcomes[outcome]()
		}
	}))
	c.cfg.Attempts = 3
	err := rewrittenCall(t, c, given.Call)
	timestamps := labelTimestamps(sent)
	if err := c.Put(t.Context(), "b", "next", Value{}, 0, ""); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Dunlin-Timestamp", "Dunlin-Clock"} {
		if value, _ := strconv.ParseInt(sent[len(sent)-1].Get(name), 10, 64); value >= farAhead {
			t.Errorf("the next write has %s: %d", name, value)
		}
	}
	outcome := verdictOf(err)
	if err != nil && mayHaveApplied(err) {
		outcome = "unknown"
		if errors.Is(err, ErrSuperseded) {
			outcome = "superseded"
		}
	}
	return map[string]any{"timestamps": timestamps, "outcome": outcome}
}

func rewrittenCall(t *testing.T, c *Client, call string) (err error) {
	switch ev := (Event{Stream: "s", Data: []byte("1")}); call {
	case "put":
		err = c.Put(t.Context(), "b", "k", Value{}, 0, "")
	case "delete":
		err = c.Delete(t.Context(), "b", "k", "")
	case "delete stream":
		err = c.DeleteStream(t.Context(), "s", "")
	case "erase stream":
		_, err = c.EraseStream(t.Context(), "s", "")
	case "append":
		_, err = c.Append(t.Context(), "s", ev, "")
	case "append many":
		_, err = c.AppendBatch(t.Context(), []Event{ev, ev}, "")
	default:
		t.Fatalf("the call %q is unknown", call)
	}
	return err
}

// namingReply acknowledges a batch, and names for each event no timestamp, a newer one, or its own.
func namingReply(r *http.Request, named []string) *http.Response {
	own, _ := strconv.ParseInt(r.Header.Get("Dunlin-Timestamp"), 10, 64)
	timestamps := map[string]int64{"newer": farAhead, "own": own}
	var lines strings.Builder
	var greatest int64
	var superseded []string
	for i, name := range named {
		fmt.Fprintf(&lines, `{"line":%d,"status":"ok","superseded":%d}`+"\n", i+1, timestamps[name])
		greatest = max(greatest, timestamps[name])
		if timestamps[name] > 0 {
			superseded = append(superseded, strconv.Itoa(i+1))
		}
	}
	if r.URL.Query().Get("ack") == "each" {
		return reply(200, lines.String())
	}
	summary := fmt.Sprintf(`{"accepted":%d,"superseded_lines":[%s]}`, len(named), strings.Join(superseded, ","))
	return reply(200, summary, fmt.Sprint("Dunlin-Superseded: ", greatest))
}

func resultsOfBatch(t *testing.T, given struct {
	Lost  bool
	Named []string
}) any {
	var sent []http.Header
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		sent = append(sent, r.Header)
		if given.Lost && len(sent) == 1 {
			return attemptOutcomes["lost"]()
		}
		return namingReply(r, given.Named), nil
	}))
	events := slices.Repeat([]Event{{Stream: "s", Data: []byte("1")}}, len(given.Named))
	stored, err := c.AppendBatch(t.Context(), events, "")
	superseded := []int{}
	if failed, ok := errors.AsType[*BatchError](err); ok && failed.Problem.MayHaveApplied {
		superseded = failed.Superseded
	} else if err != nil {
		t.Fatal(err)
	}
	raised := slices.ContainsFunc(labelTimestamps(sent), func(label string) bool { return label != "first" })
	return map[string]any{"stored": stored, "superseded": superseded, "raised": raised}
}

// TestPartlyStoredBatchIsNotRaised: a 429 refuses only some lines, and the others may have been deleted since.
func TestPartlyStoredBatchIsNotRaised(t *testing.T) {
	const partly = `{"accepted":1,"failed":1,"errors":[{"line":2,"error":{"type":"urn:dunlin:problem:overloaded","status":429}}]}`
	synctest.Test(t, func(t *testing.T) {
		var sent []http.Header
		c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
			sent = append(sent, r.Header)
			if len(sent) == 1 {
				return reply(429, partly, "Content-Type: application/json"), nil
			}
			return namingReply(r, []string{"newer", "none"}), nil
		}))
		ev := Event{Stream: "s", Data: []byte("1")}
		accepted, err := c.AppendBatch(t.Context(), []Event{ev, ev}, "")
		if got := fmt.Sprint(labelTimestamps(sent)); got != "[first first first]" || accepted != 1 || !errors.Is(err, ErrSuperseded) {
			t.Errorf("the timestamps are %s, and the result is %d, %v", got, accepted, err)
		}
	})
}

// TestMembersOfALostBatchAreNotRaised: each member retries alone, and must remember the shared attempt.
func TestMembersOfALostBatchAreNotRaised(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		calls := c.startAll("erased", "kept")
		c.next().response <- reply(502, "bad gateway")
		time.Sleep(c.cfg.PauseMax)
		for _, retry := range c.received(2) {
			if retry.URL.Query().Get("stream") == "kept" {
				retry.acknowledge()
				continue
			}
			retry.response <- reply(201, "{}", fmt.Sprint("Dunlin-Superseded: ", farAhead))
		}
		c.wantStored(calls[1])
		c.received(0)
		if !errors.Is(calls[0].err, ErrSuperseded) {
			t.Errorf("the erased event's call is %+v", calls[0])
		}
	})
}

func labelTimestamps(sent []http.Header) (labels []string) {
	values := map[string]int64{}
	for _, h := range sent {
		value, _ := strconv.ParseInt(h.Get("Dunlin-Timestamp"), 10, 64)
		label := "first"
		switch {
		case value == 0:
			label = "none"
		case value > farAhead:
			label = "above"
		}
		if known, ok := values[label]; ok && known != value {
			label = "another " + label
		}
		values[label] = value
		labels = append(labels, label)
	}
	return labels
}

// TestPartlyAcceptedBatchIsRewritten: the count of a failed batch must not include hidden events.
func TestPartlyAcceptedBatchIsRewritten(t *testing.T) {
	const partly = `{"accepted":1,"superseded_lines":[1],"errors":[{"line":2,"error":{"type":"urn:dunlin:problem:bad-input","status":400}}]}`
	var sent []http.Header
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		sent = append(sent, r.Header)
		if len(sent) > 1 {
			return reply(200, `{"accepted":1}`), nil
		}
		return reply(422, partly, "Content-Type: application/json", fmt.Sprint("Dunlin-Superseded: ", farAhead)), nil
	}))
	accepted, err := c.AppendBatch(t.Context(), []Event{{Stream: "s", Data: []byte("1")}, {Data: []byte("2")}}, "")
	bad, ok := errors.AsType[*BatchError](err)
	if got := fmt.Sprint(labelTimestamps(sent)); got != "[first above]" || accepted != 1 || !ok || bad.Index != 1 {
		t.Errorf("the timestamps are %s, and the result is %d, %v", got, accepted, err)
	}
}

// TestOnlySupersededEventsAreRaised: the others have taken effect, and a higher timestamp would undo their delete.
func TestOnlySupersededEventsAreRaised(t *testing.T) {
	const failed = `{"failed":1,"errors":[{"line":1,"error":{"type":"urn:dunlin:problem:bad-input","status":400}}]}`
	for name, c := range map[string]struct {
		summary, rewrite string
		want             string
	}{
		"the rewrite is stored":  {`{"accepted":3,"superseded_lines":[2]}`, "", "raised [hidden], accepted 3, failed -1"},
		"the rewrite fails":      {`{"accepted":3,"superseded_lines":[2]}`, failed, "raised [hidden], accepted 2, failed 1"},
		"the node lists no line": {`{"accepted":3}`, "", "raised [], accepted 2, failed 1"},
	} {
		raised := []string{}
		db := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
			if r.URL.Query().Get("ack") == "each" {
				return namingReply(r, []string{"none", "newer", "none"}), nil
			}
			if labelTimestamps([]http.Header{r.Header})[0] == "first" {
				return reply(200, c.summary, fmt.Sprint("Dunlin-Superseded: ", farAhead)), nil
			}
			var ev Event
			for lines := json.NewDecoder(r.Body); lines.Decode(&ev) == nil; {
				raised = append(raised, ev.Stream)
			}
			if c.rewrite != "" {
				return reply(422, c.rewrite, "Content-Type: application/json"), nil
			}
			return reply(200, `{"accepted":1}`), nil
		}))
		data := []byte("1")
		accepted, err := db.AppendBatch(t.Context(), []Event{{Stream: "a", Data: data}, {Stream: "hidden", Data: data}, {Stream: "b", Data: data}}, "")
		index := -1
		if bad, ok := errors.AsType[*BatchError](err); ok && bad.Problem.MayHaveApplied {
			index = bad.Index
		} else if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := fmt.Sprintf("raised %v, accepted %d, failed %d", raised, accepted, index); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestOnlyWaitingMembersAreRewritten: an event whose caller has left must not rise above a later delete.
func TestOnlyWaitingMembersAreRewritten(t *testing.T) {
	withBusyClient(t, func(t *testing.T, c *busyClient) {
		impatient, leave := context.WithCancel(t.Context())
		c.start(impatient, "left", Event{}, "")
		calls := c.startAll("hidden", "visible")
		shared := c.next()
		leave()
		hidden := func(line int) string {
			return strings.Replace(shared.ok(line), "}", fmt.Sprintf(`,"superseded":%d}`, farAhead), 1)
		}
		synctest.Wait()
		shared.response <- reply(200, hidden(1)+hidden(2)+shared.ok(3))
		second := c.received(1)[0]
		if got := fmt.Sprint(second.URL.RawQuery, labelTimestamps([]http.Header{second.Header})); got != "stream=hidden[above]" || calls[0].returned {
			t.Errorf("the second write is %s, and its call is %+v", got, calls[0])
		}
		second.acknowledge()
		c.wantStored(calls...)
		c.received(0)
	})
}
