package fitness

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// soleMember is the record of a cluster of one node, which advances by the minute.
type soleMember struct {
	record
	now hlc.Timestamp
}

func (s *soleMember) pass(d time.Duration) {
	for range d / time.Minute {
		s.now += micros(time.Minute)
		s.advance(tick{now: s.now, elapsed: time.Minute, witnessed: true}, nil, true, skew)
	}
}

func TestAPartTimeSoleMemberCatchesUp(t *testing.T) {
	s := soleMember{now: truth}
	for day := range 60 {
		s.pass(8 * time.Hour)
		if behind := s.now.Time().Sub(s.At); behind < hlc.Day || behind > 4*hlc.Day {
			t.Fatalf("on day %d it deletes %s behind its clock", day, behind)
		}
		s.now += micros(16 * time.Hour)
	}
}

func TestASoleMemberDeletesNothingEarlyWithinADay(t *testing.T) {
	s := soleMember{now: truth}
	s.pass(2 * hlc.Day)
	const leap = 365 * hlc.Day
	s.now += micros(leap)
	s.pass(hlc.Day - time.Minute)
	if early := s.At.Sub(s.now.Time().Add(-leap)); early > 0 {
		t.Errorf("it deletes %s early", early)
	}
}
