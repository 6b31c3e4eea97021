package group

import (
	"encoding/json"
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// This file has what workers report with their commits. A commit never fails for its report: a
// report that is too large is cut. The limits count bytes of JSON, because that is what fills the
// row, and a control character or a < takes six.

const (
	// partTextMax is shared by a part's cursor, and the stream and error of its stall. Nearly all
	// cursors are short, so the stall loses nothing. Beside the longest cursor, 1 KiB is left for it.
	partTextMax = cursorMax + 1<<10
	// errorRoomMin is the room that a long name of a stream leaves for the error.
	errorRoomMin = 256
	// wordMax limits a reason and an event's id.
	wordMax  = 40
	countMax = 1_000_000_000
	cutMark  = "…"
)

// Stall is the stored form of groupsync.Stall.
type Stall struct {
	Reason   string    `json:"reason"`
	Since    time.Time `json:"since"`
	Attempts int       `json:"attempts"`
	Error    string    `json:"error,omitempty"`
	Stream   string    `json:"stream"`
	ID       string    `json:"id"`
	Events   int       `json:"events"`
}

// DeadLetters is the stored form of groupsync.DeadLetters.
type DeadLetters struct {
	InARow int      `json:"in_a_row,omitempty"`
	Begun  []Letter `json:"begun,omitempty"`
}

// Letter is the stored form of groupsync.Letter.
type Letter struct {
	Key  string    `json:"key"`
	Time time.Time `json:"time"`
}

// report stores the reports of a commit whose cursor the part already has. It returns warnings for
// the worker.
func (p *Part) report(c *groupsync.Commit, now time.Time) (warnings []string) {
	if c.Stall != nil {
		p.Stall = storedStall(c.Stall, partTextMax-len(p.After), now)
	}
	if c.DeadLetters == nil {
		return nil
	}
	var complete bool
	p.DeadLetters, complete = storedDeadLetters(c.DeadLetters)
	if complete {
		return nil
	}
	return []string{fmt.Sprintf("some begun dead letters of part %d were not stored, so a crash may append them twice: "+
		"send at most %d, each with a time after 1970 and a key of up to %d bytes in JSON", c.Part, groupsync.BegunMax, groupsync.KeyMax)}
}

// storedStall fits the stream and the error into room bytes.
func storedStall(sent *groupsync.Stall, room int, now time.Time) *Stall {
	stall := &Stall{
		Reason:   cut(sent.Reason, wordMax, wordMax),
		Since:    sent.Since.UTC(),
		Attempts: clampCount(sent.Attempts),
		Stream:   cut(sent.Stream, room, room-errorRoomMin),
		ID:       cut(sent.ID, wordMax, wordMax),
		Events:   clampCount(sent.Events),
	}
	stall.Error = cut(sent.Error, groupsync.ErrorMax, room-jsonSize(stall.Stream))
	if !storable(stall.Since) || stall.Since.After(now) { // the worker's clock is wrong
		stall.Since = now
	}
	return stall
}

// storedDeadLetters leaves out the letters that do not fit: a cut key would name another event.
// It returns nil if there is nothing to keep, so that a part that has recovered costs no bytes.
func storedDeadLetters(sent *groupsync.DeadLetters) (stored *DeadLetters, complete bool) {
	stored = &DeadLetters{InARow: clampCount(sent.InARow)}
	for _, l := range sent.Begun {
		if len(stored.Begun) < groupsync.BegunMax && jsonSize(l.Key) <= groupsync.KeyMax && storable(l.Time) {
			stored.Begun = append(stored.Begun, Letter{Key: l.Key, Time: l.Time.UTC()})
		}
	}
	complete = len(stored.Begun) == len(sent.Begun)
	if stored.InARow == 0 && len(stored.Begun) == 0 {
		return nil, complete
	}
	return stored, complete
}

func (s *Stall) message() *groupsync.Stall {
	if s == nil {
		return nil
	}
	return &groupsync.Stall{Reason: s.Reason, Since: s.Since, Attempts: s.Attempts, Error: s.Error, Stream: s.Stream, ID: s.ID, Events: s.Events}
}

func (d *DeadLetters) message() *groupsync.DeadLetters {
	if d == nil {
		return nil
	}
	message := &groupsync.DeadLetters{InARow: d.InARow}
	for _, l := range d.Begun {
		message.Begun = append(message.Begun, groupsync.Letter{Key: l.Key, Time: l.Time})
	}
	return message
}

func clampCount(n int) int { return min(max(n, 0), countMax) }

// storable refuses a missing time, and a time that JSON cannot hold: in UTC, 9999-12-31T23:00:00-02:00
// has a year of five digits.
func storable(t time.Time) bool { return t.Unix() > 0 && t.UTC().Year() <= 9999 }

// cut returns valid UTF-8 that has at most bytesMax bytes, and takes at most jsonMax in JSON.
// A text that had to be cut ends with cutMark.
func cut(text string, bytesMax, jsonMax int) string {
	fits := func(s string) bool { return len(s) <= bytesMax && jsonSize(s) <= jsonMax }
	text = strings.ToValidUTF8(text, "\uFFFD")
	if fits(text) {
		return text
	}
	head := func(length int) string { return strings.ToValidUTF8(text[:length], "") + cutMark }
	tooLong := sort.Search(min(len(text), bytesMax), func(length int) bool { return !fits(head(length)) })
	return head(max(tooLong-1, 0))
}

// jsonSize is the length of a string in JSON, without its quotes.
func jsonSize(text string) int {
	quoted, _ := json.Marshal(text) // every string has an encoding
	return len(quoted) - len(`""`)
}
