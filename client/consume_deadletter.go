package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// A dead letter must be stored once, whenever the worker crashes. So each attempt must give it the same
// id, and an id contains a time. The bad event's own time will not do, because the dead-letter stream's
// retention period may be past it. The worker therefore takes three steps:
//
//  1. It chooses the present time, and commits it with the letter's key (groupsync.Letter). The node may
//     refuse the letter for the part's budget, or replace the time by that of the event's recent letter.
//  2. It appends the dead letter.
//  3. It commits the cursor after the event, and removes the letter's key in the same commit.
//
// After a crash before step 3, the part's next owner meets the event again, and finds its time in the grant.

const (
	// deadLetterTimeout limits steps 1 and 2, so that a part that waits for them says so.
	deadLetterTimeout = 20 * time.Second
	// letterAgeMax is how long the time of a letter stays in use. Retention could soon delete a dead
	// letter that is appended with an old time.
	letterAgeMax = time.Hour
)

var (
	errBudgetSpent = errors.New("the part has spent its budget of dead letters")
	errNotStored   = errors.New("the group's row has not taken the letter")
	errTooManyHops = fmt.Errorf("the event is a dead letter with %d hops: check that no groups read each other's dead letters", hopsMax)
)

// skips is true of the records of replays, and of the worker's own dead letters if the group's prefix
// covers their stream.
func (w *worker) skips(ev *Event) bool {
	group, is := deadLetterOf(ev)
	own := is && group == w.group && ev.Stream == w.options.DeadLetter
	return own || strings.HasPrefix(ev.Type, replayRecordType)
}

// checkDeadLetterRight reports a missing right at the start. The first bad event may come weeks later.
func (w *worker) checkDeadLetterRight(ctx context.Context) {
	if err := w.c.checkAppendRight(ctx, w.options.DeadLetter); err != nil {
		w.report(fmt.Errorf("a part will wait at its first bad event, because no dead letter can be appended: %w", err))
	}
}

// passBadEvent dead-letters an event that has used up its attempts, and reports whether it has.
func (r *partReader) passBadEvent(a *attempt, failure error, attempts int) bool {
	stream := r.w.options.DeadLetter
	if stream == "" {
		r.stall(a, groupsync.StallBadEvent, "its part stays there until the handler takes it, or a dead-letter stream is given", failure)
		return false
	}
	ev := &a.events[0]
	key := letterKey(r.w.group, ev)
	d := deadLetter{Group: r.w.group, Part: r.progress().Part, Attempts: attempts, Error: cutError(failure), Hops: hopsOf(ev)}
	err := r.deadLetter(key, d, ev)
	switch {
	case errors.Is(err, errBudgetSpent):
		next := fmt.Sprintf(`will come again, since %v (repair the handler, or run "dunlin group resume %s")`, err, r.w.group)
		r.stall(a, groupsync.StallDeadLetterLimit, next, failure)
		return false
	case err != nil:
		err = fmt.Errorf("cannot append its dead letter to %q: %w; the handler's error: %w", stream, err, failure)
		r.stall(a, groupsync.StallDeadLetterRefused, "will come again", err)
		return false
	}
	r.sizer.EndSearch()
	r.passed = passed{letter: key, urgent: true}
	r.report(fmt.Errorf("%s has failed, and was appended to %q as a dead letter: %w", a, stream, failure))
	return true
}

// deadLetter takes steps 1 and 2.
func (r *partReader) deadLetter(key string, d deadLetter, ev *Event) error {
	if d.Hops > hopsMax {
		return errTooManyHops
	}
	ctx, cancel := context.WithTimeout(r.owned, deadLetterTimeout)
	defer cancel()
	c := r.w.c
	stream := r.w.options.DeadLetter
	now := c.cfg.Now().UTC().Truncate(time.Microsecond)
	letter, begun := r.letters().Find(key)
	if begun && now.Sub(letter.Time).Abs() > letterAgeMax {
		_, err := c.Event(ctx, stream, letterID(letter, 0), "quorum")
		if !rejected(err) { // else the dead letter is missing, or the user may only append
			return err
		}
		begun = false
	}
	if !begun {
		letter = groupsync.Letter{Key: key, Time: now}
	}
	letter, err := r.commitLetter(ctx, letter)
	if err != nil {
		return err
	}
	return c.appendDeadLetter(ctx, stream, letter, d, *ev)
}

// commitLetter returns a letter as the group's row has stored it.
func (r *partReader) commitLetter(ctx context.Context, letter groupsync.Letter) (groupsync.Letter, error) {
	if err := r.commitNow(ctx, func(c *groupsync.Commit) { c.DeadLetters = c.DeadLetters.Begin(letter) }); err != nil {
		return letter, err
	}
	grant := r.granted()
	stored, found := grant.DeadLetters.Find(letter.Key)
	switch {
	case found:
		return stored, nil
	case grant.Held != "":
		return letter, errBudgetSpent
	}
	return letter, errNotStored
}

// heldAmong returns the key of the event whose dead letter the budget has refused, if a batch has that event.
func (r *partReader) heldAmong(events []Event) string {
	held := r.granted().Held
	if held != "" && slices.ContainsFunc(events, func(ev Event) bool { return letterKey(r.w.group, &ev) == held }) {
		return held
	}
	return ""
}

// letters never returns nil.
func (r *partReader) letters() *groupsync.DeadLetters {
	if letters := r.progress().DeadLetters; letters != nil {
		return letters
	}
	return new(groupsync.DeadLetters)
}
