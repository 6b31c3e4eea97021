package deadletters

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
)

// newestMax limits the letters that a count lists.
const newestMax = 100

// tally counts a group's letters among the events of one stream, which come newest first. A letter and its
// record have the same time, and come in either order. So the tally settles the letters of each time together.
type tally struct {
	group, stream string
	lists         bool // the newest letters are wanted

	count  client.DeadLetterCount
	newest []client.DeadLetter

	time    time.Time
	letters []letter
	records map[string]groupsync.Record // by the letter's id

	// replaced has the letters to come whose replay has failed, each with whether its event still waits.
	replaced map[string]bool
}

type letter struct {
	id       event.ID
	data     []byte // nil unless the letter may be listed
	replaces []string
}

func (t *tally) add(id event.ID, kind, data []byte) {
	if !id.Time().Equal(t.time) {
		t.settle()
		t.time = id.Time()
	}
	switch string(kind) {
	case groupsync.LetterType + t.group:
		found := letter{id: id, replaces: replacedBy(data)}
		if t.lists && len(t.newest)+len(t.letters) < newestMax {
			found.data = bytes.Clone(data)
		}
		t.letters = append(t.letters, found)
	case groupsync.RecordType + t.group:
		var record groupsync.Record
		if json.Unmarshal(data, &record) != nil {
			return // a replay ignores it too
		}
		if t.records == nil {
			t.records = map[string]groupsync.Record{}
		}
		t.records[record.Letter] = record
	}
}

// replacedBy returns the ids of the letters whose failed replay has written a letter.
func replacedBy(data []byte) []string {
	if !bytes.Contains(data, []byte(`"replaces"`)) { // most letters need no decoding
		return nil
	}
	var stored struct{ Replaces []string }
	_ = json.Unmarshal(data, &stored) // a malformed letter replaces none
	return stored.Replaces
}

// settle must not follow a read that has stopped early, which may lack a record of its last letters.
func (t *tally) settle() {
	for _, l := range t.letters {
		t.count.Written++
		record, finished := t.records[l.id.String()]
		waits, failed := t.replaced[l.id.String()]
		delete(t.replaced, l.id.String())
		switch {
		case finished && failed:
			t.count.Failed++
		case record.Dismissed:
			t.count.Dismissed++
		case finished:
			t.count.Replayed++
		default:
			t.count.Waiting++
			waits = true
			t.list(l)
		}
		if waits {
			t.count.Oldest = t.time.UTC()
		}
		t.noteReplaced(l.replaces, waits)
	}
	t.letters = t.letters[:0]
	clear(t.records)
}

func (t *tally) noteReplaced(ids []string, waits bool) {
	if t.replaced == nil {
		t.replaced = map[string]bool{}
	}
	for _, id := range ids {
		t.replaced[id] = t.replaced[id] || waits
	}
}

func (t *tally) list(l letter) {
	if l.data == nil {
		return
	}
	var stored struct {
		Error string
		Event struct{ Stream, ID string }
	}
	_ = json.Unmarshal(l.data, &stored) // a malformed letter is listed without its event, as by a replay
	t.newest = append(t.newest, client.DeadLetter{
		ID: l.id.String(), Time: client.FormatTime(t.time), DeadLetterStream: t.stream,
		Error: shorten(stored.Error), Stream: shorten(stored.Event.Stream), EventID: shorten(stored.Event.ID),
	})
}

// shorten limits a text of a letter, which any writer of the stream can have made.
func shorten(text string) string {
	if len(text) <= groupsync.ErrorMax {
		return text
	}
	return string(bytes.ToValidUTF8([]byte(text[:groupsync.ErrorMax]), nil)) + "…"
}
