package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/eventgen"
)

func TestParseSteps(t *testing.T) {
	got, err := parseSteps("grouped, sensors:1GB,steady", 4e9)
	if want := []step{{"grouped", 4e9}, {"sensors", 1e9}, {"steady", 4e9}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, bad := range []string{"", "groupd", "single:1GB", "sensors:much", "sensors:1kB", "grouped,grouped"} {
		if _, err := parseSteps(bad, 4e9); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestVerifyFindsWrongEvents(t *testing.T) {
	const stored = 50
	logs := eventgen.Logs{Seed: 1, Streams: 1, Run: 1}
	for _, c := range []struct {
		name, want string
		plant      func([]client.Event) []client.Event
	}{
		{"intact", "", func(e []client.Event) []client.Event { return e }},
		{"lost", "but 49 can be read", func(e []client.Event) []client.Event { return e[1:] }},
		{"duplicated", "duplicate", func(e []client.Event) []client.Event { return append(e[1:], e[1]) }},
		{"changed", "never written", func(e []client.Event) []client.Event { return append(e[1:], client.Event{Data: e[0].Data}) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			var events []client.Event
			for n := range int64(stored) {
				data, kind := logs.AppendData(nil, n)
				events = append(events, client.Event{Type: kind, Data: data})
			}
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_ = json.NewEncoder(w).Encode(client.Page{Events: c.plant(events)})
			}))
			defer node.Close()
			f, err := newLogFeed(logs, []string{node.URL})
			if err != nil {
				t.Fatal(err)
			}
			defer f.close()
			checked, err := f.verify(t.Context(), stored)
			switch {
			case c.want == "" && (err != nil || checked != stored):
				t.Errorf("checked %d events: %v", checked, err)
			case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}

func TestExpectFindsWrongReadings(t *testing.T) {
	f := &sensorFeed{series: series{eventgen.Sensors{Seed: 1, Count: 10}, time.Now()}}
	count := f.readingsOf(3, 24)
	if err := f.expect([][][]byte{f.row(3), f.row(13), f.row(23)}, 3, count); err != nil {
		t.Error(err)
	}
	if f.expect([][][]byte{f.row(3), f.row(13)}, 3, count) == nil {
		t.Error("a lost row went unnoticed")
	}
	if f.expect([][][]byte{f.row(3), f.row(13), f.row(33)}, 3, count) == nil {
		t.Error("a wrong row went unnoticed")
	}
}

func TestStoreShareFollowsWholeStacks(t *testing.T) {
	sample := func(count int64, stack ...string) *profile.Sample {
		s := &profile.Sample{Value: []int64{count}}
		for _, name := range stack {
			s.Location = append(s.Location, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: name}}}})
		}
		return s
	}
	p := &profile.Profile{Sample: []*profile.Sample{
		sample(1, "runtime.cgocall", "github.com/cockroachdb/pebble/v2.(*DB).compact"),
		sample(3, "runtime.memmove", "github.com/dunlindb/dunlin/httpapi.(*Server).append"),
	}}
	if got := storeShare(p); got != 0.25 {
		t.Errorf("the store's share is %v, want 0.25", got)
	}
}
