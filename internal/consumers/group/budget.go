package group

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// This file decides whether a part may write a dead letter, and with which time. A worker commits each
// dead letter before it appends the letter, so the node refuses a letter by leaving it out of the row.
// The rules are here, and not in the workers, so that they outlive a worker and exist once for all languages.

const (
	// spendingSlots is the resolution of a budget's period. A letter counts for the period, and for up to
	// one slot longer. A single counter that restarts each period would let an outage spend two budgets.
	spendingSlots = 8

	// A failed event that comes again within recentFor gets the id of its first dead letter, if that
	// letter is among the group's last recentMax.
	recentFor = time.Hour
	recentMax = 100
)

// Spent is what a part has used of its budget.
type Spent struct {
	Slots []Spending `json:"slots"` // oldest first
}

// Spending is dead letters that count against a part's budget until the same time.
type Spending struct {
	Until   int64 `json:"until"` // Unix seconds
	Letters int   `json:"letters"`
}

// Hold says that a part's budget has refused the dead letter of an event. No spending expires during a
// hold: an outage of a day must not cost 24 budgets.
type Hold struct {
	Key string    `json:"key"`
	At  time.Time `json:"at"`
	// Letters is how much the part had spent. The success of another event resets the letters in a row,
	// which must not end the hold.
	Letters int `json:"letters"`
}

func checkBudget(b *groupsync.Budget) error {
	if b != nil && (b.Letters < 1 || b.PeriodSeconds < 1 || b.PeriodSeconds > groupsync.PeriodSecondsMax) {
		return invalid("budget", "needs at least 1 letter, and a period_seconds of 1 to %d", groupsync.PeriodSecondsMax)
	}
	return nil
}

// refill returns spent letters to the budget. recovered is as in groupsync.Commit.
func (p *Part) refill(recovered string, now time.Time) {
	switch {
	case p.Hold == nil:
	case p.Hold.Key == recovered: // the outage is over
		p.Hold = nil
		p.Spent = nil
	case p.hasPassed(p.Hold.At): // the event was deleted, or a worker of release 0.5 has handled it
		p.Hold = nil
	default:
		return
	}
	left := slices.DeleteFunc(p.Spent.slots(), func(s Spending) bool { return s.Until <= now.Unix() })
	p.Spent = nil
	if len(left) > 0 {
		p.Spent = &Spent{Slots: left}
	}
}

func (s *Spent) slots() []Spending {
	if s == nil {
		return nil
	}
	return s.Slots
}

// hasPassed reports whether the cursor is after all events that a worker can have had at a time.
func (p *Part) hasPassed(t time.Time) bool { return p.complete().After(t.Add(leaseMargin)) }

// admitLetters goes through the begun letters that a commit has just stored. before is what the row had.
func (s *State) admitLetters(p *Part, before *DeadLetters, budget groupsync.Budget, now time.Time) {
	if p.DeadLetters == nil {
		return
	}
	var admitted []Letter
	for _, letter := range p.DeadLetters.Begun {
		recent := slices.IndexFunc(s.Recent, letter.sameKey)
		switch {
		case recent >= 0:
			admitted = append(admitted, s.Recent[recent])
		case before != nil && slices.ContainsFunc(before.Begun, letter.sameKey):
			admitted = append(admitted, letter)
		case p.spent() >= budget.Letters:
			p.Hold = &Hold{Key: letter.Key, At: now, Letters: p.spent()}
		default:
			p.Hold = nil // this worker has a larger budget
			p.spend(budget, now)
			s.remember(letter)
			admitted = append(admitted, letter)
		}
	}
	p.DeadLetters.Begun = admitted
}

func (l Letter) sameKey(other Letter) bool { return l.Key == other.Key }

// spent also counts the letters in a row, because a handler that hangs until its timeout fails too slowly
// to spend a budget within the period.
func (p *Part) spent() (letters int) {
	for _, s := range p.Spent.slots() {
		letters += s.Letters
	}
	if p.Hold != nil {
		letters = max(letters, p.Hold.Letters)
	}
	return max(letters, p.DeadLetters.InARow)
}

func (p *Part) spend(budget groupsync.Budget, now time.Time) {
	period := int64(budget.PeriodSeconds)
	slot := (period + spendingSlots - 1) / spendingSlots
	until := (now.Unix()/slot+1)*slot + period
	slots := p.Spent.slots()
	count := len(slots)
	if count == 0 || (slots[count-1].Until < until && count <= spendingSlots) {
		p.Spent = &Spent{Slots: append(slots, Spending{Until: until, Letters: 1})}
		return
	}
	last := &slots[count-1]
	last.Until = max(last.Until, until)
	last.Letters++
}

func (s *State) remember(letter Letter) {
	s.Recent = append(s.Recent, letter)
	s.Recent = s.Recent[max(len(s.Recent)-recentMax, 0):]
}

func (s *State) expireRecent(now time.Time) {
	s.Recent = slices.DeleteFunc(s.Recent, func(l Letter) bool { return now.Sub(l.Time).Abs() >= recentFor })
}

// atLimit is also true of a part whose worker applies the limit itself, as in release 0.5.
func (p *Part) atLimit() bool {
	return p.Hold != nil || (p.Stall != nil && p.Stall.Reason == groupsync.StallDeadLetterLimit)
}

// Resume gives a new budget to a part, or to all parts if number is 0. It changes only the parts that
// wait at their limit, and returns their numbers.
func (s *State) Resume(number int, at Stamp) (resumed []int, err error) {
	if number != 0 {
		if err := s.CheckPart(number); err != nil {
			return nil, err
		}
	}
	resumed = []int{}
	for i := range s.Parts {
		if p := &s.Parts[i]; p.atLimit() && (number == 0 || number == i+1) {
			p.resume(at)
			resumed = append(resumed, i+1)
		}
	}
	return resumed, nil
}

func (p *Part) resume(at Stamp) {
	p.Hold = nil
	p.Spent = nil
	p.Stall = nil
	if p.DeadLetters != nil {
		p.DeadLetters.InARow = 0
	}
	p.regrant(at.Token) // or the owner's next commit would bring back its letters in a row
}

// Forget gives some events a new dead letter at their next failure. A replay calls it first: a failure
// that rewrote a letter which counts as replayed would never be replayed itself.
func (s *State) Forget(keys []string, at Stamp) error {
	if len(keys) == 0 || len(keys) > groupsync.ForgetMax {
		return invalid("keys", "has %d keys: give 1 to %d", len(keys), groupsync.ForgetMax)
	}
	named := func(l Letter) bool { return slices.Contains(keys, l.Key) }
	s.Recent = slices.DeleteFunc(s.Recent, named)
	for i := range s.Parts {
		p := &s.Parts[i]
		if p.Crash != nil && slices.Contains(keys, p.Crash.Key) {
			p.Crash = nil // or the event would be parked before the repaired handler has seen it
		}
		if p.DeadLetters != nil && slices.ContainsFunc(p.DeadLetters.Begun, named) {
			p.DeadLetters.Begun = slices.DeleteFunc(p.DeadLetters.Begun, named)
			p.regrant(at.Token)
		}
	}
	return nil
}
