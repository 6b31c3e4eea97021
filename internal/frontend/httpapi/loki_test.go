package httpapi

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

const lokiEvents = `{"stream":"shop/pay","time":"2026-03-14T06:00:00Z","key":"a","type":"ERROR","data":{"status":504,"took":{"ms":1.5}}}
{"stream":"shop/cart","time":"2026-03-14T06:01:00Z","key":"b","type":"INFO","data":{"status":200,"took":{"ms":2}}}
{"stream":"shop/pay","time":"2026-03-14T06:02:00.0000001Z","key":"c","data":"plain \"text\"\n<b>"}
{"stream":"payroll","time":"2026-03-14T06:03:00Z","key":"d","type":"raise","data":{"salary":7}}
`

// lokiPushes are by tenant. Their times are 06:00 to 06:05 on the day of lokiEvents, and an hour or a month earlier.
var lokiPushes = map[string]string{
	"": `{"streams":[
{"stream":{"namespace":"prod","app":"cart","pod":"cart-1","stream":"stdout"},"values":[
  ["1773468000000000000","level=info msg=added took=12ms items=2",{"trace_id":"4bf9"}],
  ["1773468060000000000","level=error msg=\"no stock\" took=1.5s app=other"]]},
{"stream":{"namespace":"prod","app":"cart","pod":"cart-2","stream":"stderr"},"values":[["1773468120000000500","{\"level\":\"warn\",\"items\":3,\"user\":{\"id\":7}}"]]},
{"stream":{"namespace":"prod","app":"cart","pod":"cart-0","retired":"yes"},"values":[["1773464400000000000","stopping"],["1770868800000000000","starting"]]},
{"stream":{"namespace":"dev","app":"pay \"2\""},"values":[["1773468300000000000","ok"]]}]}`,
	"acme": `{"streams":[{"stream":{"job":"secret","host":"a1"},"values":[["1773468000000000000","hidden"]]}]}`,
}

// TestLokiRequests replays testdata/loki. A request is a path, and then a header or a parameter on each line.
// The files whose names start with "pushed" also have lokiPushes.
func TestLokiRequests(t *testing.T) {
	duration := regexp.MustCompile(`"execTime":[\d.]+`)
	datadriven.Walk(t, "testdata/loki", func(t *testing.T, file string) {
		f, login := start(t, newFakeStore(t), nil), ""
		f.want(f.do("POST /v1/events", lokiEvents, "Content-Type: "+ingest.MediaType), 200)
		for tenant, body := range lokiPushes {
			if strings.HasPrefix(filepath.Base(file), "pushed") {
				f.want(f.do("POST "+pushPath, body, jsonType, labelset.Header+": "+tenant), 204)
			}
		}
		datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
			lines := strings.Split(d.Input, "\n")
			form, headers := url.Values{}, []string{"Content-Type: " + typeForm}
			for _, line := range lines[1:] {
				if name, value, ok := strings.Cut(line, "="); ok {
					form.Add(name, value)
				} else {
					headers = append(headers, line)
				}
			}
			if d.HasArg("user") {
				if login == "" {
					login = f.users.Add("team", "read shop/pay", "read shop/c*", "read pay", "write payroll", "read loki/default/dev/*")
				}
				headers = append(headers, login)
			}
			request, body := "GET "+lines[0]+"?"+form.Encode(), ""
			if d.Cmd == "post" {
				request, body = "POST "+lines[0], form.Encode()
			}
			r := f.do(request, body, headers...)
			media := r.Header.Get("Content-Type")
			if media == typeJSON && !json.Valid([]byte(r.body)) {
				t.Errorf("invalid JSON: %s", r.body)
			}
			if warnings := r.Header.Get(headerWarnings); warnings != "" {
				media += "\n" + headerWarnings + ": " + warnings
			}
			r.body = strings.ReplaceAll(r.body, runtime.Version(), "go")
			return fmt.Sprintf("%d %s\n%s", r.StatusCode, media, duration.ReplaceAllString(r.body, `"execTime":0`))
		})
	})
}
