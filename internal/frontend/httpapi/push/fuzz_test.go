package push

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/otlp"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

func fewEntries() []sent { return randomEntries(rand.New(rand.NewPCG(1, 0)))[:3] }

func wantDamaged(t *testing.T, err error) {
	t.Helper()
	if !errors.As(err, new(*problem.DamagedError)) {
		t.Fatalf("a shipper would retry for ever: %v", err)
	}
}

// FuzzJSON: if no record is refused, there is an event for each entry that encoding/json finds.
func FuzzJSON(f *testing.F) {
	f.Add(asJSON(fewEntries()))
	f.Add([]byte(`{"streams":[{"labels":"{a=\"b\", \"c.d\"=\"\\n\"}","entries":[{"ts":"2026-01-02T03:04:05Z","line":"lvl=\"warn\" [error] \ud800"}]}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		records, err := JSON(body, options)
		if err != nil {
			wantDamaged(t, err)
			return
		}
		events := collect(t, records)
		var plain struct {
			Streams []struct{ Values, Entries []json.RawMessage }
		}
		if json.Unmarshal(body, &plain) != nil {
			return
		}
		entries := 0
		for _, s := range plain.Streams {
			entries += len(s.Values) + len(s.Entries)
		}
		for _, e := range events {
			if e.err != "" {
				return
			}
		}
		if len(events) < entries {
			t.Fatalf("%d events for %d entries", len(events), entries)
		}
	})
}

// FuzzProtobuf: a request gives the same records from a block of snappy.
func FuzzProtobuf(f *testing.F) {
	f.Add(asProtobuf(fewEntries()))
	f.Fuzz(func(t *testing.T, body []byte) {
		records, err := Protobuf(body, options)
		if err != nil {
			wantDamaged(t, err)
			return
		}
		if plain, packed := collect(t, records), decode(t, s2.EncodeSnappy(nil, body)); !reflect.DeepEqual(plain, packed) {
			t.Fatalf("%v, but from snappy %v", plain, packed)
		}
	})
}

// FuzzDecode: the memory that a body takes is in proportion to it.
func FuzzDecode(f *testing.F) {
	f.Add(s2.EncodeSnappy(nil, asProtobuf(fewEntries())), false)
	f.Add(s2.EncodeSnappy(nil, asJSON(fewEntries())), true)
	f.Fuzz(func(t *testing.T, body []byte, declaresJSON bool) {
		hold := func(bytes int) error {
			if bytes > 25*len(body) {
				t.Fatalf("%d bytes for a body of %d", bytes, len(body))
			}
			return nil
		}
		records, err := Decode(Body{Bytes: body, JSON: declaresJSON, Hold: hold}, options)
		if err != nil {
			wantDamaged(t, err)
			return
		}
		collect(t, records)
	})
}

// FuzzOTLP: each log record stays one record.
func FuzzOTLP(f *testing.F) {
	f.Add([]byte(otlpRequest))
	attribute := func(key string) []byte {
		return append(message(1, []byte(key)), message(2, message(1, []byte("v")))...)
	}
	record := message(2, message(5, message(1, []byte("line"))), message(6, attribute("a")))
	f.Add(message(1, message(1, message(1, attribute("service.name"))), message(2, record)))
	f.Fuzz(func(t *testing.T, body []byte) {
		request, err := otlp.Decode(body, otlp.Options{EventBytes: 1 << 20})
		if err != nil {
			return
		}
		want := 0
		for range request.Records() {
			want++
		}
		if got := collect(t, OTLP(request.Records(), options)); len(got) != want {
			t.Fatalf("%d records of %d", len(got), want)
		}
	})
}
