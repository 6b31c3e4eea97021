package group

import (
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

const (
	// leaseMargin is by how much a worker stops before its lease ends. The lease may be renewed by one
	// node's clock and ended by another's, and those differ by up to 5 s by default.
	leaseMargin = 6 * time.Second
	// syncMax limits how much a crash repeats, however long the lease is.
	syncMax       = 5 * time.Second
	syncsPerLease = 6
	// confirmInterval is when a worker that was just told of a shorter lease confirms it.
	confirmInterval = 500 * time.Millisecond
	// leftBytesMax has room for the ids of workersMax workers, unless JSON has to escape them.
	leftBytesMax = workersMax * textMax
)

// Sync applies a worker's request, whose cursors the caller has checked. Repeating the worker's
// latest request is safe. After an error, the state must be discarded.
func (s *State) Sync(r *groupsync.Request, at Stamp) (groupsync.Response, error) {
	if err := s.checkSync(r); err != nil {
		return groupsync.Response{}, err
	}
	s.fenceRollback(r, at.Token)
	s.expireRecent(at.Now)
	s.expirePause(at.Now)
	s.noteStream(r.DeadLetter)
	// A caller whose lease has ended keeps the parts that no other sync has freed: nobody has had them.
	warnings := s.commit(r, at)
	s.renew(r, at.Now)
	if r.Leave {
		s.leave(r.Worker)
	}
	s.noteCrashes(at.Now)
	s.expire(at.Now)
	if len(s.Workers) > workersMax {
		return groupsync.Response{}, Errorf(Conflict, "the group has %d workers, which is the limit: stop some, since only %d can have a part", workersMax, len(s.Parts))
	}
	response := groupsync.Response{
		Prefix: s.Config.Prefix, Type: s.Config.Type, Level: s.Config.Level, Of: len(s.Parts),
		ValidSeconds:      (s.lease() - leaseMargin).Seconds(),
		SyncSeconds:       s.syncInterval(r.Worker, at).Seconds(),
		Parts:             []groupsync.Grant{},
		Warnings:          append(warnings, s.lossWarnings(at.Now)...),
		Protocol:          groupsync.ProtocolReports,
		TracksFailures:    true,
		CountsDeadLetters: true,
	}
	if !r.Leave {
		response.Parts = s.assign(r.Worker, at.Token)
	}
	return response, nil
}

func (s *State) checkSync(r *groupsync.Request) error {
	if err := checkText("worker", r.Worker); err != nil {
		return err
	}
	if r.Seq < 1 {
		return invalid("seq", "is missing or below 1: number the requests of a worker from 1")
	}
	// A request that was delayed would move cursors back.
	if last := max(s.Workers[r.Worker].Seq, s.Left[r.Worker].Seq); r.Seq < last {
		return Errorf(Conflict, "seq is %d, but this worker has already sent %d: give each process a new worker id at each start", r.Seq, last)
	}
	for _, c := range r.Parts {
		if err := s.CheckPart(c.Part); err != nil {
			return err
		}
		if c.Token == 0 {
			return invalid("token", "is missing for part %d: send the token with which the part was granted", c.Part)
		}
	}
	return checkBudget(r.Budget)
}

// fenceRollback renews the tokens if a worker has a later one than the state, as after a restore was
// undone. Sinks may have fenced off the stored token of any part, since parts have moved meanwhile.
func (s *State) fenceRollback(r *groupsync.Request, token int64) {
	if !slices.ContainsFunc(r.Parts, func(c groupsync.Commit) bool { return c.Token > s.Parts[c.Part-1].Token }) {
		return
	}
	for i := range s.Parts {
		s.Parts[i].regrant(token)
	}
}

func (s *State) leave(worker string) {
	if s.Left == nil {
		s.Left = map[string]Worker{}
	}
	bytes := jsonSize(worker)
	for id := range s.Left {
		bytes += jsonSize(id)
	}
	if len(s.Left) < workersMax && bytes <= leftBytesMax { // beyond that, a delayed request can hold parts for one lease
		s.Left[worker] = s.Workers[worker]
	}
	delete(s.Workers, worker)
}

// commit skips the parts that the worker has lost. The response tells it so, by lacking their tokens.
func (s *State) commit(r *groupsync.Request, at Stamp) (warnings []string) {
	for _, c := range r.Parts {
		p := &s.Parts[c.Part-1]
		if p.Owner != r.Worker || p.Token != c.Token {
			p.retractCrash(c.Token)
			continue
		}
		lettersBefore := p.DeadLetters
		p.move(c.After, at.Now)
		warnings = append(warnings, p.report(&c, at.Now)...)
		p.noteTrial(c.Trial, at.Now)
		p.refill(c.Recovered, at.Now)
		if r.Budget != nil {
			s.admitLetters(p, lettersBefore, *r.Budget, at.Now)
		}
		s.noteLetters(r.DeadLetter, lettersBefore, p.DeadLetters)
		if c.Release {
			p.Owner = ""
		}
	}
	return warnings
}

func (s *State) expire(now time.Time) {
	maps.DeleteFunc(s.Workers, func(id string, _ Worker) bool { return !s.alive(id, now) })
	maps.DeleteFunc(s.Left, func(_ string, w Worker) bool { return now.Sub(w.Renewed).Abs() >= s.lease() })
	s.freeOrphans()
}

func (s *State) freeOrphans() {
	for i := range s.Parts {
		if _, known := s.Workers[s.Parts[i].Owner]; !known {
			s.Parts[i].Owner = ""
			s.Parts[i].Trial = nil
		}
	}
}

// syncInterval is up to a tenth shorter by the token's last digits, so that workers that were
// started together do not keep contending for the row.
func (s *State) syncInterval(worker string, at Stamp) time.Duration {
	if s.Workers[worker].LeaseSeconds != 0 {
		return confirmInterval
	}
	interval := min(s.lease()/syncsPerLease, syncMax)
	return (interval - interval*time.Duration(at.Token%100)/1000).Round(time.Millisecond)
}

// assign grants free parts to a worker up to its share, and lists all that it owns.
func (s *State) assign(worker string, token int64) []groupsync.Grant {
	share, owned := s.share(worker)
	grants := []groupsync.Grant{}
	for i := range s.Parts {
		p := &s.Parts[i]
		if p.Owner == "" && owned < share {
			p.Owner = worker
			p.Token = token
			owned++
		}
		if p.Owner == worker {
			grants = append(grants, p.grant(i+1, len(grants) >= share))
		}
	}
	return grants
}

func (p *Part) grant(number int, giveUp bool) groupsync.Grant {
	grant := groupsync.Grant{
		Part: number, Token: p.Token, After: p.After, GiveUp: giveUp,
		Stall: p.Stall.message(), DeadLetters: p.DeadLetters.message(), Crash: p.Crash.message(),
	}
	if p.Hold != nil {
		grant.Held = p.Hold.Key
	}
	return grant
}

// share returns how many parts a worker should own, and how many it does. Each part of the remainder
// goes to the first worker that asks, and stays there: reserving it for a certain worker would move
// more parts, and that worker may be dead.
func (s *State) share(worker string) (share, owned int) {
	counts := map[string]int{}
	for _, p := range s.Parts {
		counts[p.Owner]++
	}
	owned = counts[worker]
	if s.Workers[worker].Stopping || s.Pause != nil {
		return 0, owned
	}
	staying := maps.Clone(s.Workers)
	maps.DeleteFunc(staying, func(_ string, w Worker) bool { return w.Stopping })
	share = len(s.Parts) / len(staying)
	remainder := len(s.Parts) % len(staying)
	for other := range staying {
		// If too many workers own more than the even share, the lowest ids keep their extra part.
		if counts[other] > share && (owned <= share || other < worker) {
			remainder--
		}
	}
	if remainder > 0 {
		share++
	}
	return share, owned
}
