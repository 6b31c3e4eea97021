package group

import (
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// report returns the grant that follows a commit with reports, as the next request reads it from the row.
func (s *stored) report(stall groupsync.Stall, letters groupsync.DeadLetters) (grant groupsync.Grant, warnings []string) {
	s.create(1)
	first, err := s.sync(groupsync.Request{Worker: "w", Seq: 1})
	s.must(err)
	commit := groupsync.Commit{Part: 1, Token: first.Parts[0].Token, After: first.Parts[0].After, Stall: &stall, DeadLetters: &letters}
	second, err := s.sync(groupsync.Request{Worker: "w", Seq: 2, Parts: []groupsync.Commit{commit}})
	s.must(err)
	third, err := s.sync(groupsync.Request{Worker: "w", Seq: 3})
	s.must(err)
	return third.Parts[0], second.Warnings
}

func TestReportsWithinTheLimitsAreKeptWhole(t *testing.T) {
	at := time.Date(2026, 1, 1, 2, 3, 4, 5000, time.UTC)
	stall := groupsync.Stall{
		Reason: groupsync.StallDeadLetterRefused, Since: at, Attempts: 3, Error: strings.Repeat("\x00", groupsync.ErrorMax),
		Stream: strings.Repeat("é", 512), ID: "2cdf7600-1f6b-11f1-be23-e8160039594a", Events: 50,
	}
	letters := groupsync.DeadLetters{InARow: 2, Begun: []groupsync.Letter{{Key: strings.Repeat("k", groupsync.KeyMax), Time: at}}}
	s := &stored{t: t}
	got, warnings := s.report(stall, letters)
	if !reflect.DeepEqual(got.Stall, &stall) || !reflect.DeepEqual(got.DeadLetters, &letters) || warnings != nil {
		t.Errorf("got %+v and %+v, with the warnings %q", got.Stall, got.DeadLetters, warnings)
	}
	shown := s.state().Describe("g", s.at.Now).Positions[0].Stall
	same := groupsync.Stall{Reason: shown.Reason, Since: shown.Since, Attempts: shown.Attempts, Error: shown.Error, Stream: shown.Stream, ID: shown.ID, Events: shown.Events}
	if same != stall {
		t.Errorf("users see %+v", shown)
	}
}

func TestNoCommitFailsForItsReport(t *testing.T) {
	texts := rapid.Custom(func(t *rapid.T) string {
		piece := rapid.SampledFrom([]string{"a", "<", "\x1b", "é", "😀", "\xff.", "\u2028", `"`}).Draw(t, "piece")
		return rapid.String().Draw(t, "head") + strings.Repeat(piece, rapid.SampledFrom([]int{0, 255, 1024, 1025, 20_000}).Draw(t, "times"))
	})
	times := rapid.SampledFrom([]time.Time{
		{}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.FixedZone("", 3600)), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC),
		time.Date(9999, 12, 31, 23, 0, 0, 0, time.FixedZone("", -7200)), time.Date(0, 1, 1, 0, 0, 0, 0, time.FixedZone("", 7200)),
	})
	rapid.Check(t, func(t *rapid.T) {
		sent := groupsync.Stall{Since: times.Draw(t, "since"), Attempts: rapid.Int().Draw(t, "attempts"), Error: texts.Draw(t, "error"), Stream: texts.Draw(t, "stream")}
		letter := groupsync.Letter{Key: texts.Draw(t, "key"), Time: times.Draw(t, "time")}
		s := &stored{t: t}
		got, warnings := s.report(sent, groupsync.DeadLetters{Begun: []groupsync.Letter{letter}})

		whole := strings.ToValidUTF8(sent.Error, "\uFFFD")
		head, marked := strings.CutSuffix(got.Stall.Error, cutMark)
		cutWell := marked && strings.HasPrefix(whole, head) && len(head) >= errorRoomMin/6-len(cutMark)
		switch stall := got.Stall; {
		case len(stall.Error) > groupsync.ErrorMax || !utf8.ValidString(stall.Error), stall.Error != whole && !cutWell:
			t.Fatalf("the error is stored as %q", stall.Error)
		case stall.Since.After(s.at.Now) || stall.Since.Unix() <= 0 || stall.Attempts < 0:
			t.Fatalf("the stall is stored as %+v", stall)
		case (got.DeadLetters == nil) != (len(warnings) == 1):
			t.Fatalf("the letter is stored as %+v, with the warnings %q", got.DeadLetters, warnings)
		}
	})
}
