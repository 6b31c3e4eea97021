package late

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// notePrefix begins the keys of notes, which lie below all tables. A note's value is when it was made.
const notePrefix = "\x00\x00\x00\x00late/"

// note names an event and one of its ingest times. It lacks the stream's name, so that an erasure
// finds nothing to remove here.
type note struct {
	table, window uint32
	token         token.Token
	ingested      hlc.Timestamp
	suffix        []byte

	made hlc.Timestamp // no part of the key
}

// key is the prefix | table u32 | window u32 | token u64 | ingest time u64 | the suffix of the row's key.
func (n *note) key() []byte {
	b := append(make([]byte, 0, len(notePrefix)+24+len(n.suffix)), notePrefix...)
	b = binary.BigEndian.AppendUint32(b, n.table)
	b = binary.BigEndian.AppendUint32(b, n.window)
	b = binary.BigEndian.AppendUint64(b, uint64(n.token))
	b = binary.BigEndian.AppendUint64(b, uint64(n.ingested))
	return append(b, n.suffix...)
}

var errNote = errors.New("late: a note cannot be decoded")

// parseNote is the inverse of note.key. The note aliases the key.
func parseNote(key []byte) (n note, err error) {
	rest, ok := bytes.CutPrefix(key, []byte(notePrefix))
	d := wire.Decoder{B: rest}
	n.table, n.window = d.Uint32(), d.Uint32()
	n.token, n.ingested = token.Token(d.Uint64()), hlc.Timestamp(d.Uint64())
	n.suffix = d.Rest()
	if !ok || d.Bad {
		return n, errNote
	}
	return n, nil
}

// Notes are the notes of one replica.
type Notes struct {
	Engine *storage.Engine
	Self   ring.NodeID
	Clock  *hlc.Clock
	// Horizon is a range's GC horizon, in Unix seconds.
	Horizon func(token.RangeID) int64

	resolved atomic.Bool // the Resolver knows of every stored note
}

// Stage adds a note to the batch that stores a row, if tails may have missed the row on this replica,
// or a version that its deletion uncovers. The receiver may be nil.
func (s *Notes) Stage(b *storage.Batch, v *schema.View, past *Past, key, fragment []byte) {
	if !s.Concern(v, key) {
		return
	}
	k, err := record.ParseKey(key)
	if err != nil {
		return
	}
	var row record.Row
	if record.DecodeRow(fragment, &row) != nil {
		return
	}
	var times []hlc.Timestamp
	if !record.Frees(k.Space, fragment) {
		times = []hlc.Timestamp{winnerIngested(&row), lastIngested(&row)}
	}
	if ingested, ok := uncoveredBy(b, key, row.Deletion); ok {
		times = append(times, ingested)
	}
	for _, ingested := range slices.Compact(times) {
		// All replicas have had the events below the horizon (ADR 27), so these only replace damaged ones.
		if !past.Has(ingested) || ingested.Seconds() < s.Horizon(k.Token.Range()) {
			continue
		}
		// The first copy has made its own note if it was late. Another would keep this replica from testifying.
		if b.Holds(key, fragment) {
			return
		}
		n := note{table: k.Table, window: k.Window, token: k.Token, ingested: ingested, suffix: k.Suffix}
		b.Set(n.key(), binary.BigEndian.AppendUint64(nil, uint64(s.Clock.Last())))
		s.resolved.Store(false)
	}
}

// Concern reports whether rows of a key's partition can need notes. The receiver may be nil.
func (s *Notes) Concern(v *schema.View, key []byte) bool {
	if space, _ := record.KeySpace(key); s == nil || space != record.SpaceWindows {
		return false
	}
	// An offline table counts, since it may come back to tails that have read it.
	table, _ := record.KeyTable(key)
	t := v.Table(table)
	if t == nil || t.Identity() != schema.EventsTable || t.Restoring() {
		return false
	}
	at, _ := record.KeyToken(key)
	return s.isRead(v, t, at.Range())
}

// isRead reports whether tails read a range here. They do not while a new replica is being filled.
func (s *Notes) isRead(v *schema.View, t *schema.TableView, id token.RangeID) bool {
	self, isMember := v.Ring.Index(s.Self)
	return isMember && (v.Ring.Flipped() || slices.Contains(v.Ring.Current(t.Placement, id), self))
}

// awaitStaged returns when all that committers have staged can be read.
func (s *Notes) awaitStaged(ctx context.Context) error {
	for i := range s.Engine.Committers() {
		if err := s.Engine.Between(ctx, i, func() error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

// list returns the first notes from a key on.
func (s *Notes) list(from []byte, most int) (all []note, err error) {
	cursor, err := s.Engine.Cursor([]byte(notePrefix), record.After([]byte(notePrefix)))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	for ok := cursor.Seek(from); ok && len(all) < most; ok = cursor.Next() {
		n, malformed := parseNote(bytes.Clone(cursor.Key()))
		value, err := cursor.Value()
		if err := cmp.Or(err, malformed); err != nil {
			return nil, err
		}
		d := wire.Decoder{B: value}
		n.made = hlc.Timestamp(d.Uint64())
		all = append(all, n)
	}
	return all, cursor.Err()
}

// has reports whether a note is stored.
func (s *Notes) has(n *note) (bool, error) {
	value, err := s.Engine.Get(n.key())
	return len(value) > 0, err
}

// remove deletes notes. It does not sync: a note that a crash brings back is resolved again.
func (s *Notes) remove(ctx context.Context, notes []note) error {
	byCommitter := map[int][][]byte{}
	for i := range notes {
		committer := s.Engine.CommitterOf(notes[i].token.Range())
		byCommitter[committer] = append(byCommitter[committer], notes[i].key())
	}
	for committer, keys := range byCommitter {
		err := s.Engine.Rewrite(ctx, committer, func(b *storage.Batch) error {
			for _, key := range keys {
				b.Delete(key)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
