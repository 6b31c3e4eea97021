package httpapi

import (
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// checkKey refuses an Idempotency-Key if a retry would store the events again. A retry is recognised only by
// the ids of all its events. Otherwise it still fails, unless the condition holds again and the ids rise again.
func (c *conditionalAppend) checkKey(w *answer, r *http.Request) error {
	lacksID := func(e newEvent) bool { return e.id == event.ID{} }
	hasFixedID := func(e newEvent) bool { return e.given != nil || (c.key != "" && !lacksID(e)) }
	if c.holdsAfterwards() && !slices.ContainsFunc(c.events, hasFixedID) {
		return keyError(r, keyNeedsTime)
	}
	if c.key != "" && slices.ContainsFunc(c.events, lacksID) {
		c.dropKeyedIDs()
		w.warn(keyOnCondition)
	}
	return nil
}

// holdsAfterwards reports whether the condition holds for a last event that it does not name, as "If-Match: *" does.
func (c *conditionalAppend) holdsAfterwards() bool { return c.precondition.holds("an id that is new") }

// deriveKeyedID gives the next event an id from the request's key, if it has one. The id is among the lowest of its
// instant, unlike those of rows.Lines, so that a later append at the same time can still follow it.
// The hash has only 30 bits, but a collision replaces nothing: decide writes only above the last id.
func (c *conditionalAppend) deriveKeyedID(e *newEvent, at time.Time, text []byte) {
	e.hash = event.LineHash(append([]byte(c.key), text...))
	if c.key != "" {
		e.keyed = event.LineID(at, uint32(len(c.events)), e.hash)
	}
}

// raiseKeyedIDs moves keyed ids just above an id of the same instant that If-Match names, and reports
// whether it has moved any. A retry has the same header, and so arrives at the same ids.
//
// The low ids must be tried first. A client that has lost a response may read the stream, and repeat
// the request with its own event as the version. Raised ids would store that event again.
func (c *conditionalAppend) raiseKeyedIDs() (raised bool) {
	previous := c.highestMatch()
	for i := range c.events {
		e := &c.events[i]
		if e.keyed != (event.ID{}) && e.keyed.Compare(previous) <= 0 {
			id := raisedID(e.keyed.Time(), e.hash, previous)
			if id.Compare(previous) <= 0 { // no id of the event's instant is high enough
				return raised
			}
			e.keyed, raised = id, true
		}
		previous = e.ownID()
	}
	return raised
}

// highestMatch returns the highest id that If-Match names, or zero.
func (c *conditionalAppend) highestMatch() (highest event.ID) {
	for _, cond := range c.precondition {
		if cond.header != headerIfMatch {
			continue
		}
		for _, version := range cond.versions {
			if id, err := event.ParseID(version); err == nil && id.Compare(highest) > 0 {
				highest = id
			}
		}
	}
	return highest
}

// dropKeyedIDs reports whether an event had a keyed id.
func (c *conditionalAppend) dropKeyedIDs() (dropped bool) {
	for i := range c.events {
		dropped = dropped || c.events[i].keyed != event.ID{}
		c.events[i].keyed = event.ID{}
	}
	return dropped
}
