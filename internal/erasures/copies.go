package erasures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const whyCopies = "is searching for dead letters and refused records"

var errTableGone = errors.New("a table has changed during the search")

// deletesAtOnce limits one write.
const deletesAtOnce = 500

// copySearch is the position of a search for copies, and what has happened so far. It has no query.
type copySearch struct {
	cursor     []byte
	done       bool
	silent     bool          // some member was not searched
	unsearched bool          // some place was not
	deleted    hlc.Timestamp // when the last delete was accepted
	used       time.Time
	held       []string // streams with deleted copies, which workers may still have
}

// copies selects the copies of a record's streams. For an erasure by a query it selects none.
func (r *Record) copies() survey.Selection {
	return survey.Selection{Began: r.At, From: r.From, To: r.To, Copies: &survey.Origin{Stream: r.Stream, Prefix: r.Prefix}}
}

// deleteCopies deletes the copies on the next page of a search. After an error, the page comes again.
func (f *Finisher) deleteCopies(ctx context.Context, search *copySearch, s survey.Selection, of Subject) (err error) {
	if s.Table, err = f.eventsTable(); err != nil {
		return err
	}
	page, err := f.env.Survey.Matches(ctx, s, search.cursor)
	if err != nil {
		return err
	}
	var doomed []survey.Match
	for _, m := range page.Matches {
		covered, err := f.covers(ctx, s, of, m)
		if err != nil {
			return err
		}
		if covered {
			doomed = append(doomed, m)
		}
	}
	if err := f.noteDataStreams(ctx, doomed); err != nil {
		return err
	}
	for _, m := range doomed {
		if !slices.Contains(search.held, m.Stream) {
			search.held = append(search.held, m.Stream)
		}
	}
	// Also before the deletes: after an interruption, no search finds these streams again.
	if err := f.release(ctx, search); err != nil {
		return err
	}
	for some := range slices.Chunk(doomed, deletesAtOnce) {
		if err := f.deleteMatches(ctx, search, some); err != nil {
			return err
		}
	}
	if err := f.release(ctx, search); err != nil {
		return err
	}
	search.held = nil
	search.cursor = page.Next
	search.done = page.Next == nil
	search.silent = search.silent || page.Silent
	search.unsearched = search.unsearched || len(page.Unsearched) > 0
	return nil
}

// release takes the copies from the groups that read them. Such a group's stall may quote a copy, and so its event.
func (f *Finisher) release(ctx context.Context, search *copySearch) error {
	for _, stream := range search.held {
		now := f.env.Coordinator.Clock()
		if now == 0 {
			return survey.ErrNoClock
		}
		released, err := f.env.Groups.Release(ctx, group.Erasure{Stream: stream, Deleted: now.Time()})
		if released.Changed {
			search.deleted = max(search.deleted, now, f.env.Coordinator.Clock())
		}
		if err != nil {
			return fmt.Errorf("take the copies from the workers of consumer groups: %w", err)
		}
	}
	return nil
}

// covers spares the copies of events that were written to an erased stream afterwards.
func (f *Finisher) covers(ctx context.Context, s survey.Selection, of Subject, m survey.Match) (bool, error) {
	switch {
	case m.Copy == nil:
		return false, nil
	case m.Copy.Undecided:
		data, err := f.read(ctx, m.Table, m.Stream, m.Copy.DataID)
		if data == nil || err != nil {
			return false, err
		}
		return s.MatchesCopy(ctx, m.Copy, data)
	case of.ByQuery() && (m.Copy.ID != "" || m.Timestamp <= int64(of.At)): // a later refusal is a later write
		return f.confirmCopy(ctx, s, m)
	}
	if fate := m.Copy.Fate(m.Timestamp, int64(of.At)); fate != survey.CopyFollowsEvent {
		return fate == survey.CopyErased, nil
	}
	data, err := f.read(ctx, s.Table, m.Copy.Stream, m.Copy.ID)
	return data == nil && err == nil, err
}

// confirmCopy runs the query on a copy again if a member of release 0.8 may have found it. The line filters of
// that release match how a string is stored, and no preview shows the copies.
func (f *Finisher) confirmCopy(ctx context.Context, s survey.Selection, m survey.Match) (bool, error) {
	if f.env.View().Features >= schema.FeatureRelease09 {
		return true, nil
	}
	row, err := f.readRow(ctx, m.Table, m.Stream, m.ID, quorum.Quorum)
	if row == nil || row.Liveness.Timestamp > m.Timestamp { // the tombstone hides nothing that a read shows
		return err == nil, err
	}
	id, _ := event.ParseID(m.ID) // readRow has checked it
	return s.IsCopyOfMatch(ctx, m.Stream, id, rows.Cell(row, schema.EventsType), rows.Cell(row, schema.EventsData))
}

// read returns an event's data, or nil if no replica has the event.
func (f *Finisher) read(ctx context.Context, table uint32, stream, id string) ([]byte, error) {
	row, err := f.readRow(ctx, table, stream, id, quorum.All)
	if row == nil {
		return nil, err
	}
	return rows.Cell(row, schema.EventsData), nil
}

func (f *Finisher) readRow(ctx context.Context, table uint32, stream, id string, level quorum.Level) (*record.Row, error) {
	parsed, err := event.ParseID(id)
	t := f.env.View().Table(table)
	if err != nil || t == nil {
		return nil, errTableGone
	}
	suffix := rows.EventSuffix(t, parsed)
	found, err := f.env.Coordinator.Read(ctx, &coordinator.ReadRequest{
		Table: t, Partition: rows.StreamPartition([]byte(stream)), Start: suffix, End: rows.Beyond(suffix), MaxRows: 1,
		Options: coordinator.ReadOptions{Level: level},
	})
	if err != nil || len(found.Rows) == 0 {
		return nil, err
	}
	return &found.Rows[0].Row, nil
}

func (f *Finisher) deleteMatches(ctx context.Context, search *copySearch, matches []survey.Match) error {
	return f.write(ctx, 0, &search.deleted, func(w *coordinator.Write, maker *rows.Maker) error {
		for _, m := range matches {
			t := w.View().Table(m.Table)
			if t == nil {
				return errTableGone
			}
			// The data was written before its letter, but perhaps through a node whose clock is ahead.
			timestamps := map[string]int64{m.ID: m.Timestamp, m.Copy.DataID: max(m.Timestamp, int64(w.Timestamp()))}
			for text, timestamp := range timestamps {
				id, err := event.ParseID(text)
				if err != nil {
					continue // the letter has its data itself
				}
				err = maker.DeleteVersion(w, t, []byte(m.Stream), id, timestamp)
				retired := errors.As(err, new(*coordinator.RetiredError)) // retention has deleted it since the search
				if err != nil && !retired {
					return err
				}
			}
		}
		return nil
	})
}

// deleteMissed deletes an erasure's streams again, with its timestamp. A member has events without a
// tombstone if, for example, a stream was only in hints when the client listed the prefix.
func (f *Finisher) deleteMissed(ctx context.Context, r *Record, table uint32) error {
	page := survey.NamePage{Names: [][]byte{[]byte(r.Stream)}}
	for after := []byte(nil); ; after = page.Names[len(page.Names)-1] {
		var err error
		if r.Prefix != "" {
			page, err = f.env.Survey.StoredNames(ctx, survey.NameQuery{Table: table, Prefix: []byte(r.Prefix), After: after, Most: deletesAtOnce})
		}
		if len(page.Names) == 0 || err != nil {
			return err
		}
		err = f.write(ctx, r.At, &r.Deleted, func(w *coordinator.Write, maker *rows.Maker) (err error) {
			for i := 0; i < len(page.Names) && err == nil; i++ {
				err = maker.DeleteStream(w, page.Names[i], time.Time{}, false)
			}
			return err
		})
		if !page.More || err != nil {
			return err
		}
	}
}

// write raises accepted before it commits, since a write that fails may still take effect.
func (f *Finisher) write(ctx context.Context, timestamp hlc.Timestamp, accepted *hlc.Timestamp, fill func(*coordinator.Write, *rows.Maker) error) error {
	w, err := f.env.Coordinator.NewWrite(ctx, coordinator.WriteOptions{Level: quorum.Quorum, Timestamp: timestamp})
	if err != nil {
		return err
	}
	defer w.Release()
	if err := fill(w, new(rows.Maker)); err != nil || w.Rows() == 0 {
		return err
	}
	*accepted = max(*accepted, w.Born())
	result, err := f.env.Coordinator.Commit(ctx, w)
	if err != nil {
		return err
	}
	return result.Err()
}
