package httpapi

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	collogs "go.opentelemetry.io/proto/slim/otlp/collector/logs/v1"
	"google.golang.org/protobuf/proto"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// TestNoSuccessForWhatIsLost sends random requests to every endpoint that takes events, sound or
// cut, damaged, too large, packed and encoded in any way, and holds each response against what
// the streams have afterwards.
func TestNoSuccessForWhatIsLost(t *testing.T) {
	seeds := uint64(6000)
	if testing.Short() {
		seeds = 600
	}
	f := accountingFront(t)
	succeeded, failed := map[string]int{}, map[string]int{}
	for seed := range seeds {
		s := newShipment(seed)
		ok, err := s.check(f, f.api)
		if err != nil {
			t.Fatalf("seed %d, %s: %v", seed, s, err)
		}
		if ok {
			succeeded[s.endpoint.name]++
		} else {
			failed[s.endpoint.name]++
		}
	}
	for _, e := range endpoints() {
		if succeeded[e.name] == 0 && e.name != "array to a stream" || failed[e.name] == 0 {
			t.Errorf("%s succeeded %d times and failed %d times: both should happen", e.name, succeeded[e.name], failed[e.name])
		}
	}
}

// TestAccountingFindsPlantedBugs puts a faulty server between the check and the API.
func TestAccountingFindsPlantedBugs(t *testing.T) {
	rewrite := func(change func(*httptest.ResponseRecorder)) func(*API, *httptest.ResponseRecorder, *http.Request) {
		return func(api *API, w *httptest.ResponseRecorder, r *http.Request) {
			api.ServeHTTP(w, r)
			change(w)
		}
	}
	for says, bug := range map[string]func(*API, *httptest.ResponseRecorder, *http.Request){
		"is nowhere": func(api *API, w *httptest.ResponseRecorder, r *http.Request) { // stops reading, and calls that the end
			r.Body = io.NopCloser(io.LimitReader(r.Body, 200))
			api.ServeHTTP(w, r)
		},
		"was not read to its end": rewrite(func(w *httptest.ResponseRecorder) {
			if w.Code == http.StatusBadRequest && strings.Contains(w.Body.String(), `"accepted"`) {
				w.Code = http.StatusOK
			}
		}),
		"the response counts": rewrite(func(w *httptest.ResponseRecorder) {
			w.Body = bytes.NewBufferString(strings.Replace(w.Body.String(), `"cut":`, `"forgotten":`, 1))
		}),
	} {
		f := accountingFront(t)
		faulty := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { bug(f.api, w.(*httptest.ResponseRecorder), r) })
		found := false
		for seed := uint64(0); seed < 600 && !found; seed++ {
			_, err := newShipment(seed).check(f, faulty)
			found = err != nil && strings.Contains(err.Error(), says)
		}
		if !found {
			t.Errorf("no seed says %q", says)
		}
	}
}

func accountingFront(t *testing.T) *front {
	return start(t, newFakeStore(t), func(c *Config) {
		c.EventBytes = sampleEventBytes
		c.Bulk.ChunkBytes = 300
		c.Bulk.BatchLines = 4
		c.Bulk.Growth = 2
	})
}

// counts are what a response says, or what is found; unknown where a response does not say.
type counts struct{ accepted, refused, cut int }

const unknown = -1

// outcome is a response, as its sender understands it.
type outcome struct {
	success bool
	counts
}

// check sends the request, and reports whether it succeeded. The error is a broken promise.
func (s *shipment) check(f *front, server http.Handler) (success bool, err error) {
	began := f.store.now()
	w := httptest.NewRecorder()
	r := s.request()
	server.ServeHTTP(w, r)
	if _, sound := server.(*API); sound {
		f.checker.Check(r, w.Result())
	}
	said := s.endpoint.understand(w)
	stored, refused, found := s.find(f, began)
	switch {
	case said.success && s.unreadable:
		return false, fmt.Errorf("status %d for a body that was not read to its end", w.Code)
	case !said.success && s.mustSucceed():
		return false, fmt.Errorf("status %d: %.500s", w.Code, w.Body)
	case !agree(said.accepted, found.accepted) || !agree(said.refused, found.refused) || !agree(said.cut, found.cut):
		return false, fmt.Errorf("the response counts %+v, the streams have %+v: %.500s", said.counts, found, w.Body)
	}
	for _, r := range s.records {
		inStream, inRefused := strings.Count(stored, r.mark), strings.Count(refused, r.mark)
		decided := said.success && strings.Contains(s.text, r.mark)
		switch {
		case decided && inStream+inRefused == 0:
			return false, fmt.Errorf("%s (%s) is nowhere: %.500s", r.mark, r.flaw, w.Body)
		case inStream+inRefused > 1 && !s.unreadable:
			return false, fmt.Errorf("%s (%s) is there twice", r.mark, r.flaw)
		case decided && !s.damaged && (inStream == 1) != s.endpoint.stores(r.flaw):
			return false, fmt.Errorf("%s (%s) is %d times in its stream: %.500s", r.mark, r.flaw, inStream, refused)
		}
	}
	return said.success, nil
}

func agree(said, found int) bool { return said == unknown || said == found }

var dataBase64 = regexp.MustCompile(`"data_base64":"([^"]{0,400})`)

// find returns the text of what the request left in its stream and in dunlin/refused.
func (s *shipment) find(f *front, since time.Time) (stored, refused string, found counts) {
	events := f.read("streams/" + s.stream + "/events")
	found.accepted = len(events)
	stored = strings.Join(events, "\n")
	for _, line := range f.read(refusedQuery + "&from=" + string(event.AppendTime(nil, since))) {
		var r refusal
		if err := json.Unmarshal([]byte(line[strings.IndexByte(line, '{'):]), &r); err != nil {
			f.t.Fatalf("%s: %v", line, err)
		}
		if r.Sender != s.stream {
			continue
		}
		refused += r.Text + string(r.Event) + "\n"
		found.refused++
		if r.Cut {
			found.cut++
		}
	}
	decode := func(text string) string {
		for _, match := range dataBase64.FindAllStringSubmatch(text, -1) {
			plain, _ := base64.StdEncoding.DecodeString(match[1]) // its beginning, if it is cut
			text += string(plain)
		}
		return text
	}
	return decode(stored), decode(refused), found
}

func understandSummary(w *httptest.ResponseRecorder) outcome {
	var r ingest.Result
	_ = json.Unmarshal(w.Body.Bytes(), &r) // a problem counts nothing
	return outcome{w.Code == http.StatusOK, counts{r.Accepted, r.Refused, r.Cut}}
}

// understandLines reads the form whose status is always 200, and whose lines tell.
func understandLines(w *httptest.ResponseRecorder) outcome {
	text := w.Body.String()
	return outcome{w.Code == http.StatusOK && !strings.Contains(text, `"status":"error"`), counts{accepted: strings.Count(text, `"status":"ok"`)}}
}

func understandSingle(w *httptest.ResponseRecorder) outcome {
	if w.Code == http.StatusCreated {
		return outcome{true, counts{accepted: 1}}
	}
	return outcome{}
}

func understandCloudEvents(w *httptest.ResponseRecorder) outcome {
	if w.Code != http.StatusNoContent {
		return understandSummary(w)
	}
	count := func(name string) int {
		n, _ := strconv.Atoi(w.Header().Get(name)) // 0 if it is not there
		return n
	}
	return outcome{true, counts{count("Dunlin-Accepted"), count("Dunlin-Refused"), count("Dunlin-Cut")}}
}

var cutInMessage = regexp.MustCompile(`(\d+) of them truncated`)

func understandLogs(w *httptest.ResponseRecorder) outcome {
	if w.Code != http.StatusOK {
		return outcome{} // and nothing may be stored
	}
	var asJSON struct {
		PartialSuccess struct {
			RejectedLogRecords int `json:",string"`
		}
	}
	var asProto collogs.ExportLogsServiceResponse
	out := outcome{true, counts{accepted: unknown}}
	switch {
	case w.Header().Get("Content-Type") == typeJSON && json.Unmarshal(w.Body.Bytes(), &asJSON) == nil:
		out.refused = asJSON.PartialSuccess.RejectedLogRecords
	case proto.Unmarshal(w.Body.Bytes(), &asProto) == nil:
		out.refused = int(asProto.PartialSuccess.GetRejectedLogRecords())
	default:
		return outcome{}
	}
	if match := cutInMessage.FindStringSubmatch(w.Body.String()); match != nil {
		out.cut, _ = strconv.Atoi(match[1])
	}
	return out
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }
