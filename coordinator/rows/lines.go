package rows

import (
	"time"

	"github.com/dunlindb/dunlin/event"
)

// Lines makes the ids of a request's events that bring none: always the same when the
// request is sent again, in the order of its lines within one instant, and others for
// each sender. It belongs to one goroutine.
type Lines struct {
	sender string
	first  uint32 // the place before the first line; 0: none was seen
	buf    []byte
}

// NewLines begins a request of a sender.
func NewLines(sender string) *Lines { return &Lines{sender: sender} }

// Identify gives an event the id of its line: its number in the request, and its text.
// It reports whether the event may double, as it names no time to make an id from.
func (l *Lines) Identify(ev *event.Event, number int, text []byte) (mayDouble bool) {
	switch {
	case l == nil || ev.HasID || ev.HasKey:
		return false
	case !ev.HasTime:
		return true
	}
	ev.ID, ev.HasID = l.id(ev.Time, number, text), true
	return false
}

func (l *Lines) id(t time.Time, number int, text []byte) event.ID {
	l.buf = append(append(append(l.buf[:0], l.sender...), 0), text...)
	hash := event.LineHash(l.buf)
	if l.first == 0 { // other requests of the same instant have other places, whatever hash is
		l.buf = append(l.buf, 0)
		l.first = event.LineHash(l.buf)>>1 | 1
	}
	return event.LineID(t, l.first+uint32(number), hash)
}
