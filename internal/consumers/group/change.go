package group

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
)

// AdmitChange returns why a user who may use the group, and is no administrator, may not change or drop it.
func (s *State) AdmitChange(user *access.Role) error {
	if user.Is(s.Creator) {
		return nil
	}
	return Errorf(Denied, "%s may use this consumer group, but not change it or drop it: only its creator and administrators may", user.Name)
}

// Set changes the users, the lease and the dead-letter streams. After an error, the state is unchanged.
func (s *State) Set(change client.GroupChange, at Stamp) error {
	if change.Users == nil && change.LeaseSeconds == 0 && change.DeadLetterStreams == nil {
		return invalid("body", "changes nothing: give users, dead_letter_streams, or a lease_seconds of %d to %d", leaseSecondsMin, leaseSecondsMax)
	}
	next := s.Config
	next.LeaseSeconds = cmp.Or(change.LeaseSeconds, next.LeaseSeconds)
	if change.Users != nil {
		next.Users = slices.Compact(slices.Sorted(slices.Values(change.Users)))
	}
	if err := checkConfig(&next); err != nil {
		return err
	}
	if change.DeadLetterStreams != nil {
		declared, err := declaredStreams(change.DeadLetterStreams)
		if err != nil {
			return err
		}
		s.LetterStreams = declared
	}
	s.Config.Users = next.Users
	s.setLease(next.LeaseSeconds)
	return nil
}
