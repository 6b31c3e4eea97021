package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/event"
)

var errEventExpired = errors.New("the event's TTL has ended, so the event is not appended: replay the letter to a program, or dismiss it")

// appendAgain writes a dead letter's event to its stream, with the TTL that it has there. If the event is
// gone, the letter has its TTL, unless a worker or node of release 0.7 has left that out.
func (c *Client) appendAgain(ctx context.Context, ev *Event) error {
	again := Event{ID: ev.ID, Type: ev.Type, Data: ev.Data, Expires: ev.Expires}
	stored, isStored, err := c.storedEvent(ctx, ev)
	if err != nil {
		return err
	}
	if isStored {
		again.Expires = stored.Expires
	} else if end, err := time.Parse(time.RFC3339, ev.Expires); err == nil && !end.After(c.cfg.Now()) {
		return letterFailure{errEventExpired}
	}
	_, err = c.Append(ctx, ev.Stream, again, "quorum")
	if p, ok := errors.AsType[*Problem](err); ok && isStored && p.Field == "expires" {
		again.Expires = "" // the user may only append, so the stored event and its TTL stay
		_, err = c.Append(ctx, ev.Stream, again, "quorum")
	}
	return err
}

// storedEvent also finds nothing if the user may not read the event.
func (c *Client) storedEvent(ctx context.Context, ev *Event) (stored Event, found bool, err error) {
	if _, err := event.ParseID(ev.ID); err != nil {
		return Event{}, false, nil // the append says what is wrong
	}
	stored, err = c.Event(ctx, ev.Stream, ev.ID, "quorum")
	if p, ok := errors.AsType[*Problem](err); ok && (p.Status == http.StatusNotFound || p.Denied()) {
		return Event{}, false, nil
	}
	return stored, err == nil, err
}
