package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// baseline says that this replica has all rows of a range that arrived at a peer before a mark.
//
// Baselines are stored with the rows, and so behind them in one log. Whatever takes rows back, such
// as a power loss with periodic durability, takes back the baselines that cover them. A baseline that
// is old or missing only makes anti-entropy read more.
type baseline struct {
	subject baselineSubject
	mark    uint64
}

type baselineSubject struct {
	placement string
	peer      ring.NodeID
	changed   schema.Version // the last change of the range's replicas
}

func baselineOf(peer ring.NodeID, q *tally.Query, r tally.Range) baselineSubject {
	return baselineSubject{q.Placement, peer, schema.Version{Generation: q.Generation, Number: r.Changed}}
}

// A range's baselines are one record below all tables: a version, the fingerprint of the view, and the list.
const (
	baselinePrefix  = "\x00\x00\x00\x00baseline/"
	baselineVersion = 1
)

func baselineKey(id token.RangeID) []byte {
	return binary.BigEndian.AppendUint16([]byte(baselinePrefix), uint16(id))
}

// placementFingerprint stands for how a view places its keyspaces. A node may stop after it has
// stored a catalog that changes this, and before committerSums.adopt has removed the baselines.
func placementFingerprint(v *schema.View) (sum uint64) {
	seen := map[string]bool{}
	for _, t := range v.Tables() {
		if !seen[t.Keyspace] {
			seen[t.Keyspace] = true
			sum += xxhash.Sum64String(t.Keyspace + "\x00" + v.Ring.PlacementName(t.Placement))
		}
	}
	return sum
}

func encodeBaselines(fingerprint uint64, all []baseline) []byte {
	b := binary.BigEndian.AppendUint64([]byte{baselineVersion}, fingerprint)
	for _, one := range all {
		b = wire.AppendBytes(b, []byte(one.subject.placement))
		b = append(b, one.subject.peer[:]...)
		b = binary.AppendUvarint(b, one.subject.changed.Generation)
		b = binary.AppendUvarint(b, one.subject.changed.Number)
		b = binary.AppendUvarint(b, one.mark)
	}
	return b
}

// decodeBaselines returns none if the record is unreadable, or of another fingerprint.
func decodeBaselines(fingerprint uint64, b []byte) (all []baseline) {
	d := wire.Decoder{B: b}
	d.Require(d.Uint8() == baselineVersion && d.Uint64() == fingerprint)
	for !d.Bad && len(d.B) > 0 {
		var one baseline
		one.subject.placement = string(d.Bytes())
		copy(one.subject.peer[:], d.Take(len(one.subject.peer)))
		one.subject.changed = schema.Version{Generation: d.Uvarint(), Number: d.Uvarint()}
		one.mark = d.Uvarint()
		all = append(all, one)
	}
	if d.Bad {
		return nil
	}
	return all
}

// load reads the committer's baselines. Those that cannot be read are left out: their ranges are
// then compared in full, and the scrub reports the damage.
func (t *committerSums) load(v *schema.View) {
	cursor, err := t.engine.Cursor(baselineKey(0), baselineKey(token.Ranges))
	if err != nil {
		return
	}
	defer cursor.Close()
	fingerprint := placementFingerprint(v)
	for ok := cursor.Seek(baselineKey(0)); ok; ok = cursor.Next() {
		id := token.RangeID(binary.BigEndian.Uint16(cursor.Key()[len(baselinePrefix):]))
		value, err := cursor.Value()
		if err == nil && t.owns(id) {
			t.mu.Lock()
			t.baselines[id] = decodeBaselines(fingerprint, value)
			t.mu.Unlock()
		}
	}
}

// baseline returns the mark of a range's baseline; 0 if there is none.
func (t *committerSums) baseline(id token.RangeID, of baselineSubject) uint64 {
	for _, b := range t.baselines[id] {
		if b.subject == of {
			return b.mark
		}
	}
	return 0
}

// AdvanceBaselines records in memory that this replica has all that arrived at a peer before some
// marks, in the placement of a query. Ranges whose epochs have ended are skipped.
func (s *Sums) AdvanceBaselines(ctx context.Context, peer ring.NodeID, q *tally.Query, all []tally.Advance) error {
	id := func(i int) token.RangeID { return all[i].ID }
	err := s.onCommitters(ctx, len(all), id, func(t *committerSums, i int) {
		if t.epochs[id(i)] != all[i].Epoch {
			return
		}
		next := baseline{baselineOf(peer, q, all[i].Range), all[i].Mark}
		replaced := func(b baseline) bool { return b.subject == next.subject || b.subject.changed != next.subject.changed }
		t.mu.Lock()
		defer t.mu.Unlock()
		t.baselines[id(i)] = append(slices.DeleteFunc(t.baselines[id(i)], replaced), next)
	})
	if err != nil {
		return fmt.Errorf("replica: advance baselines: %w", err)
	}
	return nil
}

// SaveBaselines stores the baselines of the ranges that have dirty leaves, without a sync. After a
// restart the other ranges are compared by their hashes.
func (s *Sums) SaveBaselines(ctx context.Context) error {
	for i := range s.committers {
		t := s.committers[i]
		err := s.engine.Rewrite(ctx, i, func(b *storage.Batch) error {
			if len(t.baselines) == 0 {
				return nil
			}
			fingerprint := placementFingerprint(s.views.committers[i].view)
			for id, all := range t.baselines {
				if s.leaves.ranges[id].dirty.count.Load() > 0 {
					b.Set(baselineKey(id), encodeBaselines(fingerprint, all))
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("replica: save baselines: %w", err)
		}
	}
	return nil
}
