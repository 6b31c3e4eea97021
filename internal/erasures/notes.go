package erasures

import (
	"context"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// The data of a large dead letter is an event of its own, and only the letter says whose data that is. Once
// both are deleted, no search finds the data's bytes. So members first store a note of the stream, and every
// proof reads the noted streams whole. A note belongs to no erasure, because an erasure by a query may be
// interrupted before it has a record.

// noteAt is the Subject.At of a note. A note is a record that has ended.
const noteAt hlc.Timestamp = -1

// noteDataStreams must precede the deletes of some copies.
func (f *Finisher) noteDataStreams(ctx context.Context, copies []survey.Match) error {
	noted := map[string]bool{}
	for _, m := range copies {
		if m.Copy.DataID == "" || noted[m.Stream] {
			continue
		}
		noted[m.Stream] = true
		now := f.env.Coordinator.Clock()
		if now == 0 {
			return survey.ErrNoClock
		}
		if _, err := f.store(ctx, Record{Subject: Subject{Stream: m.Stream, At: noteAt}, Ended: now}); err != nil {
			return err
		}
	}
	return nil
}

// copiesErased asks the members for the proof of an erasure's copies.
func (f *Finisher) copiesErased(ctx context.Context, d survey.DeletedMatches) ([]survey.Waiting, error) {
	replies, err := f.ask(ctx, request{List: new(noteAt)})
	if err != nil {
		return nil, fmt.Errorf("list the streams of large dead letters: %w", err)
	}
	for _, r := range replies {
		notes, silent := r.Get()
		if silent != nil {
			return []survey.Waiting{{Node: r.Member, Why: whySilent}}, nil
		}
		for _, note := range notes.Records {
			d.DataStreams = append(d.DataStreams, note.Stream)
		}
	}
	slices.Sort(d.DataStreams)
	d.DataStreams = slices.Compact(d.DataStreams)
	d.AlsoWipe = f.env.Groups.TableIDs()
	return f.env.Survey.MatchesErased(ctx, d)
}
