package eventscan

import (
	"fmt"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
)

// TestForgedLetterNamesNoOtherEvent: anybody who may append to a stream can write a dead letter into it.
func TestForgedLetterNamesNoOtherEvent(t *testing.T) {
	at := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	failed := event.KeyID(at, []byte("failed")).String()
	key := []byte(groupsync.LetterKey("g", "mine", failed))
	own, victim := event.KeySeqID(at, key, 1).String(), event.KeyID(at, []byte("victim")).String()
	for named, want := range map[string]string{own: own, victim: ""} {
		data := fmt.Appendf(nil, `{"group":"g","data_id":%q,"event":{"stream":"mine","id":%q,"data":null}}`, named, failed)
		target := copies{erases: Origin{Stream: "mine"}.has}
		got := target.copyOf("failed", event.KeySeqID(at, key, 0), content{typ: []byte(groupsync.LetterType + "g"), data: data}, 0)
		if got == nil || got.DataID != want {
			t.Errorf("a letter that names %s is %+v", named, got)
		}
	}
}

// TestOriginLeadsToDataWithoutALetter: a worker may die after it has stored the data of a large event.
func TestOriginLeadsToDataWithoutALetter(t *testing.T) {
	at := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	failed := event.KeyID(at, []byte("failed")).String()
	key := []byte(groupsync.LetterKey("g", "mine", failed))
	want := event.KeySeqID(at, key, 1).String()
	data := fmt.Appendf(nil, `{"group":"g","attempts":1,"error":"","data_id":%q,"event":{"stream":"mine","id":%q,"data":null}}`, want, failed)
	target := copies{erases: Origin{Stream: "mine"}.has}
	got := target.copyOf("failed", event.KeySeqID(at, key, 2), content{typ: []byte(groupsync.DataType + "g"), data: data}, 0)
	if got == nil || got.DataID != want {
		t.Errorf("the origin leads to %+v", got)
	}
}
