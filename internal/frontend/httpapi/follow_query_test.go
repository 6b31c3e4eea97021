package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// storePushed stores a line as a push does. With the zero time, the node chooses the time.
func (f *front) storePushed(tenant, app, line string, at time.Time, headers ...string) {
	f.t.Helper()
	name, err := labelset.Name(tenant, []labelset.Label{{Name: "app", Value: app}})
	if err != nil {
		f.t.Fatal(err)
	}
	e := client.Event{Data: labelset.AppendData(nil, []byte(line), []labelset.Label{{Name: "trace", Value: "t1"}})}
	if !at.IsZero() {
		e.Time = client.FormatTime(at)
	}
	body, _ := json.Marshal(e)
	f.want(f.do("POST /v1/stream/events?stream="+url.QueryEscape(name), string(body), append(headers, jsonType)...), 201)
}

// followedLines returns the lines of the matches so far.
func (f *front) followedLines(logql string, headers ...string) (lines []string) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	r := f.do("GET /v1/events?after=start&wait=1s&query="+url.QueryEscape(logql), "", headers...)
	f.want(r, 200)
	for text := range strings.Lines(r.body) {
		var m client.Match
		if err := json.Unmarshal([]byte(text), &m); err != nil {
			f.t.Fatal(err)
		}
		line := string(m.Data)
		if p, isPushed := m.Pushed(); isPushed {
			line = fmt.Sprint(p.Labels, p.Metadata, p.Line)
		}
		if m.Line != nil {
			line = *m.Line
		}
		if m.ID != "" {
			lines = append(lines, m.Error+line)
		}
	}
	slices.Sort(lines)
	return lines
}

func TestFollowAQuery(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.want(f.post("a", "{\"data\":{\"n\":\n1}}"), 201)
		f.want(f.post("a", `{"data":{"n":2}}`), 201)
		f.want(f.post("b", `{"data":"text"}`), 201)
		f.storePushed("", "cart", "of nobody", time.Time{})
		f.storePushed("shop", "cart", `of "shop"`, time.Time{})
		f.storePushed("shop", "till", "of the till", time.Time{})
		for _, c := range []struct{ tenant, logql, want string }{
			{"", `{stream=~"a|b"} != "1" | json`, `JSONParserErr"text"; {"n":2}`},
			{"", `{stream="a"} | json | line_format "n is {{.n}}"`, "n is 1; n is 2"},
			{"", `{stream="a"} |= "\n"`, `{"n": 1}`},
			{"", `{app="cart"}`, "map[app:cart] map[trace:t1]of nobody"},
			{"shop", `{app="cart"}`, `map[app:cart] map[trace:t1]of "shop"`},
			{"shop", `{stream=~".+"} |= "of " != "till"`, `map[app:cart] map[trace:t1]of "shop"`},
			{"other", `{app=~".+"}`, ""},
		} {
			if got := strings.Join(f.followedLines(c.logql, labelset.Header+": "+c.tenant), "; "); got != c.want {
				t.Errorf("%s of tenant %q: %s, want %s", c.logql, c.tenant, got, c.want)
			}
		}
		plain := f.do("GET /v1/events?prefix=loki/&after=start&wait=1s", "", labelset.Header+": shop")
		if data, _ := readTail(t, plain.body); len(data) != 2 {
			t.Errorf("a tenant's tail without a query has %q", data)
		}
		for query, want := range map[string]string{
			"query=":                                "query is missing",
			"query=%7B":                             "query has an error",
			"query=vector(1)":                       "cannot be followed",
			`prefix=a&query=%7Bstream%3D%22a%22%7D`: "cannot be combined",
			`after=never&query=%7Bstream%3D%22a%22%7D`: "after is not a valid position",
		} {
			if r := f.do("GET /v1/events?"+query, ""); r.StatusCode != 400 || !strings.Contains(r.body, want) {
				t.Errorf("%s: %d %s", query, r.StatusCode, r.body)
			}
		}
	})
}

func TestFollowedQueryKeepsToRights(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		for i, stream := range []string{"a", "b", "c"} {
			f.want(f.post(stream, fmt.Sprintf(`{"data":%d}`, i)), 201)
		}
		reader := f.users.Add("reader", "read a", "read c")
		if got := f.followedLines(`{stream=~".+"}`, reader); !slices.Equal(got, []string{"0", "2"}) {
			t.Errorf("got %q", got)
		}
		f.want(f.do("GET /v1/events?query="+url.QueryEscape(`{stream="b"}`), "", reader), 403)
		f.want(f.do("GET /v1/events?query=", "", reader), 403)

		r, _ := http.NewRequest(http.MethodGet, f.url+"/v1/events?query="+url.QueryEscape(`{stream=~".+"}`), nil)
		r.Header.Set("Authorization", strings.TrimPrefix(reader, "Authorization: "))
		response, err := f.client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		f.users.Change(access.Change{Kind: access.RevokeGrants, Name: "reader", Grants: kit.Grants(t, "read c")})
		time.AfterFunc(time.Minute, f.stop)
		if text, err := io.ReadAll(response.Body); err == nil {
			t.Errorf("the tail has outlasted its right: %s", text)
		}
	})
}

func TestSettledTailBeginsAfterEarlierEvents(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.want(f.post("s", `{"data":1}`), 201)
		time.Sleep(time.Millisecond)
		data, mark := readTail(t, f.do("GET /v1/events?after=settled&wait=9s", "").body)
		if len(data) > 0 || !strings.HasPrefix(mark.After, mark.Complete+"~") {
			t.Fatalf("%q, %+v", data, mark)
		}
		f.want(f.post("s", `{"data":2}`), 201)
		if data, _ = readTail(t, f.do("GET /v1/events?wait=9s&after="+mark.After, "").body); !slices.Equal(data, []string{"s 2"}) {
			t.Errorf("then %q", data)
		}
	})
}
