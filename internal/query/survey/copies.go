package survey

import (
	"context"

	"github.com/dunlindb/dunlin/internal/query/survey/eventscan"
)

// Origin is the streams whose dead letters and refused records a search finds. If it names none, the search
// finds those of Selection.Program's matches. Without a program it finds none, and a check only drops their
// old versions.
type Origin = eventscan.Origin

// Copy says of which event a match is a dead letter or a refused record.
type Copy = eventscan.Copy

func (s Selection) scanner(ctx context.Context, store EventStore) (*eventscan.Scanner, error) {
	if s.Copies == nil {
		return eventscan.New(ctx, store, s.Program, s.From, s.To)
	}
	return eventscan.NewCopies(ctx, store, *s.Copies, s.Program, s.From, s.To)
}

// MatchesCopy judges a Copy that is Undecided, by the data of the event that its DataID names.
func (s Selection) MatchesCopy(ctx context.Context, c *Copy, data []byte) (bool, error) {
	return c.Matches(ctx, s.Program, s.From, s.To, data)
}
