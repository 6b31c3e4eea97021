package httpapi

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/push"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const (
	pushRoute = "POST " + pushPath
	pushAt    = "1767323045000000000" // 2026-01-02T03:04:05Z
	cartName  = `loki/default/prod/{app="cart",namespace="prod",service_name="cart"}`
	cartJSON  = `{"app":"cart","namespace":"prod"}`
)

// pushJSON is a request with one stream, whose lines share an instant.
func pushJSON(labels string, lines ...string) string {
	var values []string
	for _, line := range lines {
		values = append(values, fmt.Sprintf(`[%q,%q]`, pushAt, line))
	}
	return `{"streams":[{"stream":` + labels + `,"values":[` + strings.Join(values, ",") + `]}]}`
}

// pushProto is pushJSON in protobuf, not yet compressed.
func pushProto(labels string, lines ...string) []byte {
	field := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	stream := field(1, []byte(labels))
	for _, line := range lines {
		stream = append(stream, field(2, field(1, protowire.AppendVarint([]byte{1 << 3}, 1767323045)), field(2, []byte(line)))...)
	}
	return field(1, stream)
}

// pushed returns the data of a stream's events, in order.
func (f *front) pushed(stream string, headers ...string) string {
	f.t.Helper()
	r := f.do("GET /v1/stream/events?limit=10000&stream="+url.QueryEscape(stream), "", headers...)
	var page struct {
		Events []struct{ Data json.RawMessage }
	}
	if err := json.Unmarshal([]byte(r.body), &page); err != nil || r.StatusCode != 200 {
		f.t.Fatalf("%d %s: %v", r.StatusCode, r.body, err)
	}
	var all []string
	for _, e := range page.Events {
		all = append(all, string(e.Data))
	}
	return strings.Join(all, " ")
}

func (f *front) wantText(r reply, status int, text string) {
	f.t.Helper()
	if r.StatusCode != status || !strings.Contains(r.body, text) {
		f.t.Fatalf("%d %.500s, want %d with %q", r.StatusCode, r.body, status, text)
	}
}

// TestPushInEveryEncoding stores the same events, so each request is a retry of the first.
func TestPushInEveryEncoding(t *testing.T) {
	lines := []string{"z", "a", "a", `{"m":1}`}
	asJSON := pushJSON(cartJSON, lines...)
	block := s2.EncodeSnappy(nil, pushProto(`{namespace="prod", app="cart"}`, lines...))
	all := start(t, newFakeStore(t), nil)
	for name, c := range map[string]struct {
		route, body string
		headers     []string
	}{
		"Promtail":        {pushRoute, string(block), []string{protobufType}},
		"Alloy":           {pushRoute, string(block), []string{protobufType, "Content-Encoding: snappy"}},
		"snappy in gzip":  {pushRoute, string(packed("gzip", block)), []string{protobufType, "Content-Encoding: gzip"}},
		"no type":         {pushRoute, string(block), nil},
		"wrong type":      {pushRoute, string(block), []string{jsonType}},
		"JSON":            {pushRoute, asJSON, []string{"Content-Type: application/json; charset=utf-8"}},
		"Fluent Bit":      {pushRoute, string(packed("gzip", []byte(asJSON))), []string{jsonType, "Content-Encoding: gzip"}},
		"JSON in snappy":  {pushRoute, string(s2.EncodeSnappy(nil, []byte(asJSON))), []string{jsonType, "Content-Encoding: snappy"}},
		"curl -d":         {pushRoute, asJSON, []string{"Content-Type: " + typeForm}},
		"a level of read": {"POST /r/one" + pushPath, asJSON, []string{jsonType}},
		"tenant default":  {pushRoute + "?w=all", asJSON, []string{jsonType, "X-Scope-OrgID: default"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, f := range []*front{start(t, newFakeStore(t), nil), all} {
				f.wantText(f.do(c.route, c.body, c.headers...), 204, "")
				if got := f.pushed(cartName); got != `"z" "a" "a" {"m":1}` {
					t.Errorf("stored %s", got)
				}
			}
		})
	}
}

// TestPushErrors: shippers retry a 503, and drop their batch at a 400 or 413.
func TestPushErrors(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	sound := pushJSON(cartJSON, "a")
	block := string(s2.EncodeSnappy(nil, pushProto(`{app="cart"}`, "a", "b")))
	for _, c := range []struct {
		route, body, header string
		status              int
		text                string
	}{
		{pushRoute, sound[:len(sound)-1], jsonType, 400, "ends in the middle"},
		{pushRoute, sound + sound, jsonType, 400, "not valid JSON at byte"},
		{pushRoute, `{"level":"info"}`, jsonType, 400, "/v1/ingest"},
		{pushRoute, block[:len(block)-1], protobufType, 400, "snappy"},
		{pushRoute, string(pushProto(`{app="cart"}`, "a")), protobufType, 400, "snappy"},
		{pushRoute, "\xff\xff\xff\x1f\x00a", protobufType, 400, "snappy"}, // claims 64 MiB
		{pushRoute, string(s2.EncodeSnappy(nil, []byte("\x0a\x7fshort"))), protobufType, 400, "PushRequest"},
		{pushRoute, sound, "Content-Encoding: br", 503, "use gzip"},
		{pushRoute, sound, "X-Scope-OrgID: ${TENANT}", 503, "placeholder"},
		{pushRoute, sound, "X-Scope-OrgID: " + strings.Repeat("t", 151), 503, "at most 150"},
		{pushRoute, sound, "X-Scope-OrgID: shop|ops", 503, "several tenants"},
		{"GET " + lokiPath + "query_range?query=%7Bapp%3D%22cart%22%7D", "", "X-Scope-OrgID: shop|ops", 400, "several tenants"},
		{pushRoute + "?w=9", sound, jsonType, 503, "replicas"},
		{pushRoute + "?tenant=a", sound, jsonType, 503, "not a parameter"},
		{"POST /r/one" + pushPath, sound, "Origin: https://other.example", 503, "cross-origin"},
		{"PUT " + pushPath, sound, jsonType, 503, "use POST"},
	} {
		r := f.do(c.route, c.body, c.header)
		f.wantText(r, c.status, c.text)
		if media := r.Header.Get("Content-Type"); !strings.HasPrefix(media, "text/plain") {
			t.Errorf("%s: the error is in %s", c.text, media)
		}
	}
	if len(store.commits) > 0 {
		t.Errorf("a refused request has written %v rows", store.commits)
	}
	store.commit = func(int) error { return &quorum.UnavailableError{Need: 2, Alive: 1} }
	f.wantText(f.do(pushRoute, sound, jsonType), 503, "replicas")
}

func TestPushBombs(t *testing.T) {
	if testing.Short() {
		t.Skip("it compresses 64 MiB twice")
	}
	f := start(t, newFakeStore(t), nil)
	zeros := make([]byte, push.MaxBytes+1)
	f.wantText(f.do(pushRoute, string(s2.EncodeSnappy(nil, zeros)), protobufType), 413, "smaller batches")
	f.wantText(f.do(pushRoute, string(packed("gzip", zeros)), jsonType, "Content-Encoding: gzip"), 413, "smaller batches")
	// This request is within the limit, but larger than all memory for bodies.
	padded := append([]byte(pushJSON(cartJSON, "a")), strings.Repeat(" ", 30<<20)...)
	f.wantText(f.do(pushRoute, string(s2.EncodeSnappy(nil, padded)), jsonType, "Content-Encoding: snappy"), 204, "")
}

// TestPushWithinAPrefix: neither the header nor a label leads out of what the user may write.
func TestPushWithinAPrefix(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	root := f.users.Add("root", "read *")
	dev := f.users.Add("dev", "append loki/shop/dev/*")
	for _, c := range []struct {
		tenant, labels string
		status         int
	}{
		{"shop", `{"namespace":"dev"}`, 204},
		{"shop", `{"namespace":"prod","job":"dev"}`, 503},
		{"shop", `{"namespace":"dev/x"}`, 503},
		{"shop/dev", `{"namespace":"prod"}`, 503},
		{"bank", `{"namespace":"dev"}`, 503},
	} {
		f.wantText(f.do(pushRoute, pushJSON(c.labels, "a"), jsonType, dev, "X-Scope-OrgID: "+c.tenant), c.status, "")
	}
	f.wantText(f.do(pushRoute, pushJSON(`{"namespace":"dev"}`, "a"), jsonType, dev), 503, "the request has no X-Scope-OrgID")
	if streams := f.do("GET /v1/streams", "", root).body; strings.Count(streams, "loki/") != 1 || !strings.Contains(streams, "loki/shop/dev/{") {
		t.Errorf("stored: %s", streams)
	}
}

// TestPushRefusals: a refused line takes no other with it, and the status is not 204.
func TestPushRefusals(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) {
		c.EventBytes = 10_000
		c.Bulk.BadLines = 4
	})
	future := fmt.Sprint(time.Now().Add(48 * time.Hour).UnixNano())
	body := `{"streams":[` +
		`{"stream":{"query":"` + strings.Repeat("x", 70_000) + `"},"values":[` + strings.Repeat(`["`+pushAt+`","long labels"],`, 4) + `["` + pushAt + `","long labels"]]},` +
		`{"stream":` + cartJSON + `,"values":[["1767323045","seconds"],["` + future + `","future"],["` + pushAt + `","` + strings.Repeat("y", 10_000) + `"],"no entry",["` + pushAt + `","sound"]]}]}`
	v := f.want(f.do(pushRoute, body, jsonType), 200)
	if v["accepted"] != 1.0 || v["refused"] != 9.0 || v["cut"] != 1.0 || f.pushed(cartName) != `"sound"` {
		t.Fatalf("%v; stored %s", v, f.pushed(cartName))
	}
	refusals := f.refusals()
	for i, want := range [][2]string{
		4: {"limits.key_bytes", `"data":"long labels"`}, {"nanoseconds", `"data":"seconds"`}, {"events.max_future", `"data":"future"`},
		{"larger than 10000", `cart`}, {"entry must be", "no entry"},
	} {
		if r := refusals[i]; !strings.Contains(r.Reason, want[0]) || !strings.Contains(string(r.Event)+r.Text, want[1]) {
			t.Errorf("refusal %d is %.300v, want %q", i, r, want)
		}
	}
}

func TestLokiOTLPIsStoredOnce(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, records := range [][]string{{logAt(0, "b")}, {logAt(0, "b")}, {logAt(0, "b"), logAt(0, "a"), logAt(0, "a")}} {
		f.wantText(f.do("POST "+lokiLogsPath, logsJSON("cart", records...), jsonType, "X-Scope-OrgID: shop"), 200, "{}")
	}
	if got := f.pushed(`loki/shop/-/{service_name="cart"}`); got != `"b" "a" "a"` {
		t.Errorf("stored %s", got)
	}
}
