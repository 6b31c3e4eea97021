package deadletters

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/group"
)

func TestTallyMatchesRecordsInAnyOrder(t *testing.T) {
	type stored struct {
		id         event.ID
		kind, data string
	}
	rapid.Check(t, func(t *rapid.T) {
		got := &tally{group: "g", lists: true}
		var want client.DeadLetterCount
		at := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
		for range rapid.IntRange(0, 80).Draw(t, "times") {
			at = at.Add(-time.Microsecond)
			events := []stored{{event.KeySeqID(at, []byte("other"), 0), groupsync.LetterType + "g2", "{}"}}
			for i := range rapid.IntRange(0, 6).Draw(t, "letters") {
				id := event.KeySeqID(at, fmt.Append(nil, i), 0)
				events = append(events, stored{id, groupsync.LetterType + "g", `{"error":"e"}`})
				want.Written++
				record := stored{id: event.KeySeqID(at, fmt.Append(nil, "record", i), 0), kind: groupsync.RecordType + "g"}
				switch rapid.IntRange(0, 3).Draw(t, "state") {
				case 0:
					want.Replayed++
					record.data = fmt.Sprintf(`{"letter":%q}`, id)
				case 1:
					want.Dismissed++
					record.data = fmt.Sprintf(`{"letter":%q,"dismissed":true}`, id)
				default:
					want.Waiting++
					want.Oldest = at
					record.data = "[]"
				}
				events = append(events, record)
			}
			for _, e := range rapid.Permutation(events).Draw(t, "order") {
				got.add(e.id, []byte(e.kind), []byte(e.data))
			}
		}
		got.settle()
		if got.count != want || len(got.newest) > newestMax || (want.Written <= newestMax && len(got.newest) != int(want.Waiting)) {
			t.Fatalf("got %+v and %d letters, want %+v", got.count, len(got.newest), want)
		}
	})
}

func TestFailedReplaysKeepTheTimeOfTheFirstFailure(t *testing.T) {
	first := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	id := func(n int) event.ID { return event.KeySeqID(first.Add(time.Duration(n)*time.Hour), []byte("k"), 0) }
	for newest, want := range map[string]client.DeadLetterCount{
		`{}`:                                {Written: 4, Failed: 3, Waiting: 1, Oldest: first},
		fmt.Sprintf(`{"letter":%q}`, id(3)): {Written: 4, Failed: 3, Replayed: 1},
		fmt.Sprintf(`{"letter":%q,"dismissed":true}`, id(3)): {Written: 4, Failed: 3, Dismissed: 1},
	} {
		got := &tally{group: "g"}
		got.add(id(3), []byte(groupsync.RecordType+"g"), []byte(newest))
		for n := 3; n > 0; n-- {
			got.add(id(n), []byte(groupsync.LetterType+"g"), fmt.Appendf(nil, `{"replaces":[%q]}`, id(n-1)))
			got.add(id(n-1), []byte(groupsync.RecordType+"g"), fmt.Appendf(nil, `{"letter":%q}`, id(n-1)))
		}
		got.add(id(0), []byte(groupsync.LetterType+"g"), fmt.Appendf(nil, `{"event":{"data":{"replaces":[%q]}}}`, id(0)))
		got.settle()
		if got.count != want {
			t.Errorf("with the record %s: got %+v, want %+v", newest, got.count, want)
		}
	}
}

func TestOnlyACompleteCountSaysThatNoLetterWaits(t *testing.T) {
	known := &group.LetterStreams{Streams: []group.LetterStream{{Name: "failed"}}}
	unnamed := &group.Letter{Key: "k"}
	doubtful := &group.LetterStreams{Streams: known.Streams, Unnamed: unnamed}
	some := client.DeadLetterCount{Waiting: 2}
	for name, c := range map[string]struct {
		streams          *group.LetterStreams
		result           *Result
		accuracy, advice string // no accuracy: no count
	}{
		"an older group":              {nil, nil, "", "group set g --dead-letter"},
		"a failed read":               {known, nil, "", "not been able to read"},
		"an unnamed letter":           {doubtful, &Result{Unnamed: unnamed}, "", "group set g --dead-letter"},
		"an unnamed letter and more":  {doubtful, &Result{Unnamed: unnamed, Count: some}, client.WaitingAtLeast, "without naming"},
		"an unnamed letter was found": {doubtful, &Result{Unnamed: unnamed, UnnamedIn: "failed"}, client.WaitingCounted, ""},
		"a letter after the count":    {doubtful, &Result{}, "", "without naming"},
		"another letter was found":    {doubtful, &Result{Unnamed: &group.Letter{Key: "j"}, UnnamedIn: "failed"}, "", "without naming"},
		"a long stream":               {known, &Result{Unfinished: true}, "", "Only the newest"},
		"a long stream with letters":  {known, &Result{Unfinished: true, Count: some}, client.WaitingAtLeast, "Only the newest"},
		"no letters":                  {known, &Result{}, client.WaitingCounted, ""},
	} {
		got := Describe("g", c.streams, c.result, time.Now())
		if (got.Count == nil) != (c.accuracy == "") || (got.Count != nil && got.Count.Accuracy != c.accuracy) || !strings.Contains(got.Advice, c.advice) {
			t.Errorf("%s: got %+v with %+v", name, got, got.Count)
		}
	}
}
