package life

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// deadLetterStream is outside the group's prefix, and outside the model: workers write it between steps.
const deadLetterStream = "failed"

// deadLetter is the data of a dead letter, as the manual describes it.
type deadLetter struct {
	Group  string
	Error  string
	Event  client.Event
	DataID string `json:"data_id"`

	written time.Time // of the letter itself
}

// readDeadLetters returns the dead letters since a time, each with its event's data. known is false if
// a fault has failed the read, or has hidden some data from it.
func (w *world) readDeadLetters(since time.Time) (letters map[eventName][]deadLetter, known bool) {
	r := newRequest(http.MethodGet, "/v1/streams/"+deadLetterStream+"/events")
	r.query.Set("from", r.spell(since))
	stored, known := w.eventPages(r)
	letters = map[eventName][]deadLetter{}
	for _, e := range stored {
		if e.Type == "dunlin.dead_letter_data/"+groupName || e.Type == "dunlin.dead_letter_replayed/"+groupName {
			continue
		}
		var letter deadLetter
		if json.Unmarshal(e.Data, &letter) != nil || e.Type != "dunlin.dead_letter/"+groupName || letter.Group != groupName {
			w.violate(WrongData, "event %s of %q is no dead letter of the group: %s %.300s", e.ID, deadLetterStream, e.Type, e.Data)
			continue
		}
		var err error
		if letter.written, err = time.Parse(time.RFC3339Nano, e.Time); err != nil {
			w.violate(WrongData, "the dead letter %s has no valid time: %v", e.ID, err)
		}
		if letter.DataID != "" {
			i := slices.IndexFunc(stored, func(data client.Event) bool { return data.ID == letter.DataID })
			if i < 0 {
				known = false
				if !w.mayHaveErasedLetter(letter.Event.Stream) {
					w.explainMissingData(e.ID, letter.DataID)
				}
				continue
			}
			letter.Event.Data = stored[i].Data
			w.happened("dead letter of two events")
		}
		name, _ := nameOf(letter.Event.Stream, letter.Event.Data)
		letters[name] = append(letters[name], letter)
	}
	return letters, known
}

// explainMissingData checks that a dead letter may be seen without its data. A worker appends the data
// first, but a read of two replicas can overlap with both appends. So the data is asked for again.
func (w *world) explainMissingData(letterID, dataID string) {
	got := w.send(newRequest(http.MethodGet, "/v1/streams/"+deadLetterStream+"/events/"+dataID))
	responded := w.expect(got, http.StatusOK, http.StatusNotFound)
	if responded && got.status == http.StatusNotFound && !w.group.sloppy {
		w.violate(WrongData, "the dead letter %s lacks its data, %s", letterID, dataID)
	}
}

// checkDeadLetters requires one dead letter at most for each write of an event, and only if a handler
// has failed on that event alone, or has vanished with it.
func (w *world) checkDeadLetters(letters map[eventName][]deadLetter, done ledgerEntries) {
	t := w.table(eventsTable)
	for name, all := range letters {
		w.happened("dead letter")
		for _, letter := range all {
			witnesses := done.failedAlone
			if strings.Contains(letter.Error, "have died") {
				witnesses = done.lostAlone
			}
			if !hasCopy(witnesses, letter.Event) {
				w.violate(WrongData, "no handler has failed on the event of a dead letter: %s of %.40q, with the error %q and the data %.200s",
					letter.Event.ID, name.stream, letter.Error, letter.Event.Data)
				return
			}
		}
		if r := t.event(name); len(all) > 1 && r != nil && !w.mayComeAgain(r, time.Time{}) && !w.group.forgotten[all[0].Event.ID] {
			w.violate(WrongData, "event %s of %.40q has %d dead letters, and was not written again: %s", name.key, name.stream, len(all), r)
			return
		}
	}
}

// mayHaveExpiredLetter reports whether an audit has seen a dead letter of an event that retention may have
// deleted since. For example, a rule of 7 days for * deletes the letter, and a rule for web/* keeps its event.
func (w *world) mayHaveExpiredLetter(name eventName) bool {
	written, seen := w.group.seenLetters[name]
	t := w.table(eventsTable)
	return seen && (written.Before(t.deadLetterCutoff) || written.Before(t.highestCutoff))
}

func hasCopy(events map[eventName][]client.Event, want client.Event) bool {
	name, _ := nameOf(want.Stream, want.Data)
	return slices.ContainsFunc(events[name], func(e client.Event) bool {
		return e.ID == want.ID && e.Type == want.Type && bytes.Equal(e.Data, want.Data)
	})
}

// checkLetterCount holds the group's count against its stream, on a healed cluster without workers.
// The stream also has the letters of earlier groups of that name, which a replay would find too.
func (w *world) checkLetterCount() {
	if w.failed() || w.currentGroup() == nil || w.group.sloppy || w.mayHaveLostRows() {
		return
	}
	read := func() (client.DeadLetterCount, bool) {
		stored, known := w.eventPages(newRequest(http.MethodGet, "/v1/streams/"+deadLetterStream+"/events"))
		return countLetters(stored), known
	}
	before, known := read()
	var shown client.Group
	if !known || !w.askGroup(http.MethodGet, groupPath, nil, &shown) {
		return
	}
	// Retention and repair may change the stream meanwhile.
	if after, known := read(); !known || after != before {
		return
	}
	got := shown.DeadLetters.Count
	switch {
	case got == nil || got.Accuracy != client.WaitingCounted || w.now().Sub(got.CountedAt).Abs() > time.Second:
		w.note("the dead letters have no fresh count: %s", mustJSON(shown.DeadLetters))
	case got.Written != before.Written || got.Waiting != before.Waiting || got.Replayed != before.Replayed,
		got.Failed != before.Failed || got.Dismissed != before.Dismissed:
		w.violate(WrongData, "the consumer group counts the dead letters %s, and its stream has %s", mustJSON(got), mustJSON(before))
	case got.Written > 0:
		w.happened("counted dead letters")
	}
}

// countLetters follows the manual.
func countLetters(stored []client.Event) (count client.DeadLetterCount) {
	dismissed := map[string]bool{} // of each letter that has a record
	var replaced []string
	for _, e := range stored {
		var letter struct{ Replaces []string }
		if e.Type == "dunlin.dead_letter/"+groupName && json.Unmarshal(e.Data, &letter) == nil {
			replaced = append(replaced, letter.Replaces...)
		}
		var record struct {
			Letter    string
			Dismissed bool
		}
		if e.Type == "dunlin.dead_letter_replayed/"+groupName && json.Unmarshal(e.Data, &record) == nil {
			dismissed[record.Letter] = record.Dismissed
		}
	}
	for _, e := range stored {
		if e.Type != "dunlin.dead_letter/"+groupName {
			continue
		}
		count.Written++
		switch isDismissed, finished := dismissed[e.ID]; {
		case finished && slices.Contains(replaced, e.ID):
			count.Failed++
		case isDismissed:
			count.Dismissed++
		case finished:
			count.Replayed++
		default:
			count.Waiting++
		}
	}
	return count
}
