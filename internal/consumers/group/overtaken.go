package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// overtakenFor is how long a loss is shown. A group that has caught up looks healthy, so the notice
// must outlast a weekend.
const overtakenFor = 7 * 24 * time.Hour

// Overtaken is the stored form of a client.GroupOvertaken.
type Overtaken struct {
	At        time.Time `json:"at"`
	Before    time.Time `json:"before"`
	Confirmed bool      `json:"confirmed,omitempty"`
}

// Overtake records a loss. Several nodes may report the same loss, in any order.
func (s *State) Overtake(o Overtaken) {
	if s.soughtAfter(o.At) {
		return
	}
	if shown := s.shownLoss(o.At); shown != nil {
		o.Confirmed = o.Confirmed || shown.Confirmed
		if !o.Before.After(shown.Before) && o.At.Sub(shown.At) < time.Hour {
			o.At = shown.At // workers log each new text
		}
		if shown.Before.After(o.Before) {
			o.Before = shown.Before
		}
	}
	s.Overtaken = &o
}

// shownLoss returns nil once the notice has ended.
func (s *State) shownLoss(now time.Time) *Overtaken {
	o := s.Overtaken
	if o == nil || now.Sub(o.At) > overtakenFor || s.soughtAfter(o.At) {
		return nil
	}
	return o
}

// soughtAfter reports whether every cursor was set after a time, by a seek or by the group's creation.
func (s *State) soughtAfter(t time.Time) bool {
	return !slices.ContainsFunc(s.Parts, func(p Part) bool { return !p.Reset.After(t) })
}

func (s *State) describeLoss(now time.Time) *client.GroupOvertaken {
	o := s.shownLoss(now)
	if o == nil {
		return nil
	}
	format := "Retention overtook the group at %s: events from before %s expired while they were waiting."
	if !o.Confirmed {
		format = "The group may have lost events: at %s, those from before %s expired while it was behind."
	}
	message := fmt.Sprintf(format, o.At.UTC().Format(time.RFC3339), o.Before.UTC().Format(time.RFC3339))
	return &client.GroupOvertaken{At: o.At, Before: o.Before, Confirmed: o.Confirmed, Message: message}
}

// lossWarnings are for the response to a sync.
func (s *State) lossWarnings(now time.Time) []string {
	if loss := s.describeLoss(now); loss != nil {
		return []string{loss.Message}
	}
	return nil
}
