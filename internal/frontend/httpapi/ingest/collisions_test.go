package ingest

import (
	"encoding/binary"
	"testing"

	"github.com/dunlindb/dunlin/event"
)

func TestRepeatedEventIsRememberedAnew(t *testing.T) {
	var ids idTable
	collides := func(id int, data string) bool {
		var l line
		binary.BigEndian.PutUint32(l.id[:], uint32(id))
		_, collides := ids.claim([]byte("s"), &l, &event.Event{Data: []byte(data)})
		return collides
	}
	for id := range 2 * collisionWindow {
		collides(id, "first")
	}
	if collides(0, "first") || collides(2*collisionWindow, "first") {
		t.Fatal("a repeat or a new event collides")
	}
	if !collides(0, "second") {
		t.Error("another version may share a write with the repeat, two lines before it")
	}
}
