package antientropy

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// A leaf of a window is hashed from the sums that sealed runs store, and from its unsealed rows. Equal
// sums prove equal rows. Unequal sums prove nothing, since a row counts once for each run that has some
// of it: a session then reads the leaf, and recount.go keeps the result. ADR 61 has the proof.

// unsummedMax is how many bytes without a sum are read in one piece, to complete the sums of a leaf.
const unsummedMax = 1 << 20

// sumLeaf returns the content of a leaf by its sums. usable is false if the leaf must be read: its sums
// are unknown, some of it may be missing, or it has something to purge.
func (lr *leafReader) sumLeaf(ctx context.Context, urgent bool, l record.Leaf) (sum storage.LeafSum, usable bool, err error) {
	v := lr.env.Replica.View()
	if l.Space != record.SpaceWindows || v == nil || lr.env.Gaps.Has(l.Range) {
		return sum, false, nil
	}
	sum, known, err := lr.env.Engine.Sealed.SumLeaf(l, unsummedMax)
	if err != nil {
		return sum, false, err
	}
	lr.metrics.rowsRead.Add(float64(sum.Read))
	lr.metrics.sealedRead.Add(float64(sum.ReadSealed))

	dropped := droppedColumns(v, l)
	now := max(lr.env.Clock.Physical().Unix(), lr.purge.Horizon(l.Range), lr.purge.Expired())
	sum.Dropped = uint64(len(dropped))
	usable = known && !hasGarbage(&sum, now, dropped) && !lr.env.Gaps.Has(l.Range)
	return sum, usable, lr.throttle.spend(ctx, urgent, sum.ReadBytes+(sum.Read+sum.Runs)*rowCost)
}

// hasGarbage reports whether something of a leaf may be dropped at a Unix second. Sums count all that
// is stored, which is not the canonical form then.
func hasGarbage(sum *storage.LeafSum, now int64, dropped record.Columns) bool {
	return min(sum.Oldest, sum.Expires) <= now || sum.MayHave(dropped)
}

// sumDirty gives a dirty leaf its present content, if its sums are usable at a horizon.
func (lr *leafReader) sumDirty(ctx context.Context, about *message.Subject, l *record.LeafState) error {
	if l.Clean {
		return nil
	}
	sum, usable, err := lr.sumLeaf(ctx, about.Urgent, l.Leaf)
	if usable && sum.Oldest > about.Horizon {
		l.LeafContent, l.Clean = sum.LeafContent, true
	}
	return err
}

// withoutEqualSums drops those of some differences that are only for want of a hash. Both sides add
// up their dirty leaves now, so a session need not wait for hashing, and reads no sealed row of these.
func (s *session) withoutEqualSums(ctx context.Context, rows []difference) ([]difference, error) {
	unhashed := func(d difference) bool { return d.Space == record.SpaceWindows && d.here && d.there && !d.hashed }
	if s.full || s.a.env.Replica.View() == nil || !slices.ContainsFunc(rows, unhashed) {
		return rows, nil
	}
	theirs, err := s.theirs(ctx, message.Sums)
	if err != nil {
		return nil, err
	}
	ours, err := s.a.env.Leaves.InRange(ctx, s.subject.ID)
	if err != nil {
		return nil, err
	}
	seenAt(ours, s.subject.Horizon)
	var left []difference
	for _, d := range rows {
		own, peer := findLeaf(ours, d.Leaf), findLeaf(theirs, d.Leaf)
		if unhashed(d) && own != nil && peer != nil && peer.Clean {
			if err := s.a.reader.sumDirty(ctx, &s.subject, own); err != nil {
				return nil, err
			}
			if own.Clean && own.Equal(&peer.LeafContent) {
				continue
			}
		}
		left = append(left, d)
	}
	return left, nil
}

func findLeaf(sorted []record.LeafState, l record.Leaf) *record.LeafState {
	at, found := slices.BinarySearchFunc(sorted, l, func(s record.LeafState, l record.Leaf) int { return s.Compare(l) })
	if !found {
		return nil
	}
	return &sorted[at]
}

// distrustSums takes back that leaves are clean whose sealed rows were not read.
func distrustSums(leaves []record.LeafState) {
	for i := range leaves {
		leaves[i].Clean = leaves[i].Clean && !leaves[i].Summed
	}
}
