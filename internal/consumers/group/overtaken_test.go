package group

import (
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
)

func TestLagAfterASeek(t *testing.T) {
	at := Stamp{Now: time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)}
	for after, want := range map[string]float64{"1970-01-01T00:00:00Z": 60, "1970-01-01T00:00:00Z~half": 60, "2026-01-01T00:00:00Z": 86460} {
		if got := New(client.GroupConfig{Parts: 1}, "", after, at).Describe("g", at.Now.Add(time.Minute)).LagSeconds; got != want {
			t.Errorf("%s: the lag is %v, want %v", after, got, want)
		}
	}
}

func TestTheNoticeOfALoss(t *testing.T) {
	s := &stored{t: t}
	s.create(2)
	cutoff := s.at.Now.AddDate(0, 0, -3)
	var seq int64
	// expect also lets a minute pass.
	expect := func(want ...string) {
		t.Helper()
		seq++
		response, err := s.sync(groupsync.Request{Worker: "w", Seq: seq})
		s.must(err)
		shown := s.state().Describe("g", s.at.Now).Overtaken
		if !slices.Equal(response.Warnings, want) || (shown != nil) != (len(want) > 0) {
			t.Errorf("the warnings are %q and the notice is %+v, want %q", response.Warnings, shown, want)
		}
		s.at.Now = s.at.Now.Add(time.Minute)
	}
	overtake := func(at time.Time, confirmed bool) {
		s.must(s.update(func(state *State) error {
			state.Overtake(Overtaken{At: at, Before: cutoff, Confirmed: confirmed})
			return nil
		}))
	}
	expect()
	overtake(s.at.Now, false)
	expect("The group may have lost events: at 2026-01-02T00:01:00Z, those from before 2025-12-30T00:00:00Z expired while it was behind.")

	// Other nodes report the same loss.
	const confirmed = "Retention overtook the group at 2026-01-02T00:01:00Z: events from before 2025-12-30T00:00:00Z expired while they were waiting."
	overtake(s.at.Now, true)
	overtake(s.at.Now, false)
	expect(confirmed)

	s.seek(1, "sought")
	expect(confirmed)
	beforeSeek := s.at.Now.Add(-2 * time.Minute)
	s.seek(0, "sought")
	expect()
	overtake(beforeSeek, true)
	expect()

	overtake(s.at.Now, false)
	s.at.Now = s.at.Now.Add(overtakenFor)
	expect("The group may have lost events: at 2026-01-02T00:06:00Z, those from before 2025-12-30T00:00:00Z expired while it was behind.")
	expect()
}
