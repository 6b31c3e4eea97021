package group

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// Describe returns the group as users see it. Only a sync removes dead workers from the state, so
// Describe applies the leases itself.
func (s *State) Describe(name string, now time.Time) client.Group {
	g := client.Group{Name: name, GroupConfig: s.Config, Creator: s.Creator, Overtaken: s.describeLoss(now)}
	g.Workers = s.LiveWorkers(now)
	g.Pause = s.describePause(now)
	for i, p := range s.Parts {
		position := client.GroupPosition{Part: i + 1, After: p.After, GroupProgress: p.progress(now)}
		if s.alive(p.Owner, now) {
			position.Worker = p.Owner
		} else {
			g.UnownedParts++
		}
		// A part that a pause has taken back is not stalled. Its next owner still continues the stall.
		if p.Stall != nil && (g.Pause == nil || position.Worker != "") {
			position.Stall = p.describeStall(name, i+1, position.Worker != "")
			g.StalledParts++
		}
		if i == 0 || position.Complete.Before(g.Complete) {
			g.Complete = position.Complete
		}
		g.LagSeconds = max(g.LagSeconds, position.LagSeconds)
		g.ProgressAgeSeconds = max(g.ProgressAgeSeconds, position.ProgressAgeSeconds)
		g.Positions = append(g.Positions, position)
	}
	return g
}

func (p *Part) progress(now time.Time) client.GroupProgress {
	age := func(t time.Time) float64 { return float64(max(now.Sub(t), 0).Milliseconds()) / 1000 }
	complete := p.complete()
	lag := age(complete)
	if complete.Unix() <= 0 { // a group at the start is not decades behind
		lag = age(p.Reset)
	}
	return client.GroupProgress{Complete: complete, LagSeconds: lag, ProgressAgeSeconds: age(p.Moved)}
}

// LiveWorkers counts the workers whose leases have not ended.
func (s *State) LiveWorkers(now time.Time) (workers int) {
	for id := range s.Workers {
		if s.alive(id, now) {
			workers++
		}
	}
	return workers
}

// keepsUpWithin is above the lag of a healthy part, whose watermarks and syncs each come every 5 s.
const keepsUpWithin = 15 * time.Second

// PartsBehind returns the indexes of the parts that lack a worker or a recent watermark.
func (s *State) PartsBehind(now time.Time) []int {
	var behind []int
	for i, p := range s.Parts {
		if !s.alive(p.Owner, now) || now.Sub(p.complete()) > keepsUpWithin {
			behind = append(behind, i)
		}
	}
	return behind
}

// LastSeek returns when the group was created, or a seek last set one of its cursors.
func (s *State) LastSeek() time.Time {
	return slices.MaxFunc(s.Parts, func(a, b Part) int { return a.Reset.Compare(b.Reset) }).Reset
}
