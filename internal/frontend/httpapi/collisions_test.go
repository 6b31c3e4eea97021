package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

// TestEqualKeysInOneShipment: the later of two different records is refused with its text, however
// they are batched, and an exact repeat is not.
func TestEqualKeysInOneShipment(t *testing.T) {
	order := func(id int, state string) string {
		return fmt.Sprintf(`{"source":"shop","id":"%d","time":"2026-03-14T06:30:00Z","state":%q}`, id, state)
	}
	for path, header := range map[string]string{
		"/v1/ingest?stream=s&time=time&key=id": jsonType,
		"/v1/streams/s/events":                 "Content-Type: " + typeCloudEvents,
	} {
		for _, between := range []int{0, 600} {
			f := start(t, newFakeStore(t), nil)
			records := []string{order(0, "placed")}
			for i := range between {
				records = append(records, order(i+1, "placed"))
			}
			records = append(records, order(0, "paid"), order(0, "placed"))
			r := f.do("POST "+path, "["+strings.Join(records, ",")+"]", header)
			if !strings.Contains(r.body, `"refused":1,`) && r.Header.Get("Dunlin-Refused") != "1" {
				t.Errorf("%s: %d %v %s", path, r.StatusCode, r.Header, r.body)
			}
			if stored := f.data("s"); len(stored) != between+1 || strings.Contains(strings.Join(stored, ""), "paid") {
				t.Errorf("%s: %d events", path, len(stored))
			}
			if refused := f.refusals(); len(refused) != 1 || string(refused[0].Event) != order(0, "paid") {
				t.Errorf("%s: refused %+v", path, refused)
			}
		}
	}
}

func TestEqualKeysInTwoStreams(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	v := f.want(f.do("POST /v1/ingest?stream_field=s&time=t&key=k", `{"s":"a","t":1773469800,"k":1}{"s":"b","t":1773469800,"k":1}`), 200)
	if v["accepted"] != 2.0 {
		t.Errorf("%v", v)
	}
}

// TestLastLineWithAnIDWins, whichever way its data sorts.
func TestLastLineWithAnIDWins(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, order := range []string{"123", "321", "212", "121"} {
		var body strings.Builder
		for _, data := range order {
			fmt.Fprintf(&body, `{"time":1773469800,"key":"k","data":%c}`+"\n", data)
		}
		f.want(f.do("POST /v1/streams/"+order+"/events", body.String(), "Content-Type: application/x-ndjson"), 200)
		f.wantData(order, order[2:])
	}
}
