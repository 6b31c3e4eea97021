package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/dunlindb/dunlin/event"
)

// appendAgain writes a dead letter's event to its stream. A letter does not have its event's TTL, so that
// comes from the stored event, which the append would otherwise make permanent.
func (c *Client) appendAgain(ctx context.Context, ev *Event) error {
	expires, err := c.expiryOf(ctx, ev)
	if err != nil {
		return err
	}
	again := Event{ID: ev.ID, Type: ev.Type, Data: ev.Data, Expires: expires}
	_, err = c.Append(ctx, ev.Stream, again, "quorum")
	if p, ok := errors.AsType[*Problem](err); ok && p.Field == "expires" {
		again.Expires = "" // the user may only append, so the stored event and its TTL stay
		_, err = c.Append(ctx, ev.Stream, again, "quorum")
	}
	return err
}

// expiryOf returns "" also for an event that is gone, or that the user may not read.
func (c *Client) expiryOf(ctx context.Context, ev *Event) (string, error) {
	if _, err := event.ParseID(ev.ID); err != nil {
		return "", nil // the append says what is wrong
	}
	stored, err := c.Event(ctx, ev.Stream, ev.ID, "quorum")
	if p, ok := errors.AsType[*Problem](err); ok && (p.Status == http.StatusNotFound || p.Denied()) {
		return "", nil
	}
	return stored.Expires, err
}
