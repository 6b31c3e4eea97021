package group

import (
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// This file finds an event that kills its worker, as by exhausting the worker's memory. A healthy part
// pays nothing for that, and so the first crash has no suspect:
//
//  1. An owner's lease ends without a release. The part gets a Crash.
//  2. While the part has a Crash, its owner announces each batch as a Trial before it calls the handler.
//  3. A second owner vanishes. Its Trial goes into the Crash, and the next owner tries those events one by one.
//  4. Each owner that vanishes with the same single event raises the Crash's count, by which a worker
//     decides to park the event.
//
// A lease also ends for other reasons, which must not count against an event. An owner that has said
// that it is stopping leaves no Crash. An owner that was only cut off removes the Crash with its next
// sync. A handler that returns from the event, even with an error, resets the count.

const (
	// crashKeptFor ends the trials of a part in a backlog, whose watermark stands still. It is well above
	// syncMax, the work that a crash repeats. If the event comes later still, the next crash is closer to it.
	crashKeptFor = 15 * time.Second
	// trialStreamMax limits the name of a trial's stream, which only people read.
	trialStreamMax = 256
)

// Trial is the stored form of groupsync.Trial.
type Trial struct {
	Key    string `json:"key"`
	Stream string `json:"stream"`
	ID     string `json:"id"`
	Events int    `json:"events"`
}

// Crash is the stored form of groupsync.Crash.
type Crash struct {
	Key    string    `json:"key,omitempty"`
	Events int       `json:"events,omitempty"`
	Count  int       `json:"count,omitempty"`
	At     time.Time `json:"at"` // when the last lease was ended
	// FirstToken and LastToken are those of the first and the last owner that have vanished.
	FirstToken int64 `json:"first_token"`
	LastToken  int64 `json:"last_token"`
}

// noteCrashes must run before expire removes the workers whose leases have ended.
func (s *State) noteCrashes(now time.Time) {
	for i := range s.Parts {
		p := &s.Parts[i]
		owner, known := s.Workers[p.Owner]
		if known && !owner.Stopping && !s.alive(p.Owner, now) {
			p.noteCrash(now)
		}
	}
}

func (p *Part) noteCrash(now time.Time) {
	if p.Crash == nil {
		p.Crash = &Crash{FirstToken: p.Token}
	}
	crash, trial := p.Crash, p.Trial
	crash.At = now
	crash.LastToken = p.Token
	if trial == nil {
		return
	}
	if trial.Key != crash.Key || trial.Events != 1 {
		crash.Count = 0
	}
	if trial.Events == 1 {
		crash.Count++
	}
	crash.Key = trial.Key
	crash.Events = trial.Events

	stall := groupsync.Stall{Reason: groupsync.StallCrashed, Since: now, Attempts: 1, Stream: trial.Stream, ID: trial.ID, Events: trial.Events}
	if p.Stall != nil {
		stall.Since = p.Stall.Since
		stall.Attempts += p.Stall.Attempts
	}
	p.Stall = storedStall(&stall, partTextMax-len(p.After), now)
}

// retractCrash takes the token of a commit by a former owner, which proves that this owner lives.
func (p *Part) retractCrash(token int64) {
	if p.Crash != nil && p.Crash.FirstToken <= token && token <= p.Crash.LastToken {
		p.Crash = nil
	}
}

// noteTrial applies the owner's commit, whose cursor the part already has.
func (p *Part) noteTrial(sent *groupsync.Trial, now time.Time) {
	ended := p.Trial
	p.Trial = storedTrial(sent)
	switch crash := p.Crash; {
	case crash == nil:
	case p.hasPassed(crash.At), p.Moved.Equal(now) && now.Sub(crash.At).Abs() >= crashKeptFor:
		p.Crash = nil
	case ended != nil && ended.Key == crash.Key && (p.Trial == nil || *p.Trial != *ended):
		crash.Count = 0
	}
}

func storedTrial(sent *groupsync.Trial) *Trial {
	if sent == nil {
		return nil
	}
	return &Trial{
		Key:    cut(sent.Key, groupsync.KeyMax, groupsync.KeyMax),
		Stream: cut(sent.Stream, trialStreamMax, trialStreamMax),
		ID:     cut(sent.ID, wordMax, wordMax),
		Events: clampCount(sent.Events),
	}
}

func (c *Crash) message() *groupsync.Crash {
	if c == nil {
		return nil
	}
	return &groupsync.Crash{Key: c.Key, Events: c.Events, Count: c.Count}
}
