package survey

import (
	"context"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/query/survey/eventscan"
)

// This file judges an event that no member's scan has judged, by the same rules.

// The results of Copy.Fate.
const (
	CopySpared       = eventscan.Spared
	CopyErased       = eventscan.Erased
	CopyFollowsEvent = eventscan.FollowsEvent
)

// CopyOf says of which event in an erased stream an event is a dead letter or a refused record, or returns nil.
func CopyOf(erases func(stream string) bool, stream string, id event.ID, typ, data []byte) *Copy {
	return eventscan.CopyOf(erases, stream, id, typ, data)
}

// IsCopyOfMatch reports whether an event is a dead letter or a refused record of one that the query matches.
func (s Selection) IsCopyOfMatch(ctx context.Context, stream string, id event.ID, typ, data []byte) (bool, error) {
	return eventscan.IsCopyOfMatch(ctx, s.Program, s.From, s.To, stream, id, typ, data)
}
