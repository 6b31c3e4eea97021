package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// errOutdated ends a Reception whose open piece has rows that the catalog no longer allows.
var errOutdated = errors.New("replica: the catalog has changed since the packs were received")

// unnamedMax is how many bytes of keys wait for their entries in the directory.
const unnamedMax = 128 << 10

// Reception stores the sealed packs of other replicas as one run, for ranges that this node gains in
// a topology change (ADR 72). It does for their rows what Apply does for others.
//
// It belongs to one goroutine, and Close must follow. After an error other than storage.ErrBadPack,
// only Close may.
type Reception struct {
	r      *Replica
	change schema.Version // its generation, and View.ChangeNumber
	run    *storage.Reception

	leaves    []arrivingLeaf // of the open piece, in order
	partition []byte         // what the keys of the last row's partition begin with
	unnamed   [][]byte       // by committer: entries with a key of each partition that may lack its name
	newest    int64          // the greatest timestamp of the rows so far
	row       record.Row     // scratch
}

// arrivingLeaf is a leaf that gets rows by a piece.
type arrivingLeaf struct {
	record.Leaf
	garbageFrom int64 // the least of its rows
}

// ReceivePacks begins a Reception for the topology change of a view.
func (r *Replica) ReceivePacks(v *schema.View) (*Reception, error) {
	run, err := r.engine.Sealed.Receive()
	if err != nil {
		return nil, err
	}
	r.Directory.AddReceptions(1)
	return &Reception{r: r, change: changeOf(v), run: run, unnamed: make([][]byte, len(r.committers))}, nil
}

func changeOf(v *schema.View) schema.Version {
	return schema.Version{Generation: v.Version.Generation, Number: v.ChangeNumber()}
}

// acceptsPacks reports whether a view lets packs of a leaf be stored.
//
// This replaces the check of the write fence, which stays frozen for as long as the change lasts.
// Rows of a table with indexes need entries, which only Apply writes.
func (r *Replica) acceptsPacks(v *schema.View, l record.Leaf) bool {
	if c := v.Ring.Change(); c == nil || c.Phase != ring.Streaming {
		return false
	}
	t := v.Table(l.Table)
	if t == nil || t.Shape.Space() != l.Space || l.Window < t.Floor || len(t.Indexes) > 0 {
		return false
	}
	me, member := v.Ring.Index(r.env.Self)
	return member && v.Ring.Holds(t.Placement, l.Range, me) && !slices.Contains(v.Ring.Current(t.Placement, l.Range), me)
}

// acceptsPacks is Replica.acceptsPacks, for the Reception's change alone.
func (x *Reception) acceptsPacks(v *schema.View, l record.Leaf) bool {
	return x.r.acceptsPacks(v, l) && changeOf(v) == x.change
}

// Add checks a pack that lies after the last one, and adds it to the open piece. It drops a pack that
// the catalog does not allow, such as one below the retention cutoff, and returns no rows then.
func (x *Reception) Add(ctx context.Context, pack []byte) (rows int, err error) {
	first, err := storage.FirstKeyOfPack(pack)
	if err != nil {
		return 0, err
	}
	leaf, ok := record.LeafOf(first)
	if !ok || !x.acceptsPacks(x.r.views.adopted.Load(), leaf) {
		return 0, nil
	}
	from := record.Never
	rows, err = x.run.Add(pack, func(key, suffix, fragment []byte) error {
		if err := record.DecodeRow(fragment, &x.row); err != nil {
			return err
		}
		from = min(from, garbageInRow(&x.row))
		x.newest = max(x.newest, x.row.Newest())
		x.notePartition(leaf, key, suffix)
		return nil
	})
	if err != nil {
		return 0, err
	}
	if n := len(x.leaves); n == 0 || x.leaves[n-1].Leaf != leaf {
		x.leaves = append(x.leaves, arrivingLeaf{leaf, record.Never})
	}
	last := &x.leaves[len(x.leaves)-1]
	last.garbageFrom = min(last.garbageFrom, from)
	if c := x.r.engine.CommitterOf(leaf.Range); len(x.unnamed[c]) >= unnamedMax {
		return rows, x.whileAccepted(ctx, func() error { return x.writeNames(ctx, c) })
	}
	return rows, nil
}

// notePartition notes the partition of a row, unless the last row had the same.
func (x *Reception) notePartition(leaf record.Leaf, key, suffix []byte) {
	if partition := key[:len(key)-len(suffix)]; !bytes.Equal(partition, x.partition) {
		x.partition = append(x.partition[:0], partition...)
		c := x.r.engine.CommitterOf(leaf.Range)
		x.unnamed[c] = record.AppendEntry(x.unnamed[c], key, nil)
	}
}

// Full reports whether the open piece should be installed.
func (x *Reception) Full() bool { return x.run.Full() }

// Pending returns the key of the last row of the open piece; nil if that is empty. The key is valid
// until the next Add.
func (x *Reception) Pending() []byte {
	if len(x.leaves) == 0 {
		return nil
	}
	return x.run.Last()
}

// whileAccepted runs f if the catalog still allows all of the open piece. No view is adopted meanwhile, so
// nothing removes a range, a window or a table, and no index is created.
func (x *Reception) whileAccepted(ctx context.Context, f func() error) error {
	if err := x.r.views.adopting.lock(ctx); err != nil {
		return err
	}
	defer x.r.views.adopting.unlock()
	v := x.r.views.adopted.Load()
	if slices.ContainsFunc(x.leaves, func(l arrivingLeaf) bool { return !x.acceptsPacks(v, l.Leaf) }) {
		return errOutdated
	}
	return f()
}

// writeNames writes the entries of a committer's partitions, ahead of their rows.
func (x *Reception) writeNames(ctx context.Context, committer int) error {
	staged := false
	err := x.r.engine.Rewrite(ctx, committer, func(b *storage.Batch) error {
		staged = true
		for rest := x.unnamed[committer]; len(rest) > 0; {
			var key []byte
			key, _, rest, _ = record.NextEntry(rest) // notePartition has written it
			if name := x.r.committers[committer].names.Need(key); name != nil {
				b.Set(name, nil)
				x.r.metrics.entries.Inc()
			}
		}
		return nil
	})
	if err != nil && staged {
		x.r.Directory.Lose()
	}
	x.unnamed[committer] = x.unnamed[committer][:0]
	return err
}

// Install makes the rows of the open piece visible and durable.
//
// A file cannot be ingested in the batch that marks its leaves. So the marks are written before it,
// which covers a crash, and again after it, which ends the hashes and epochs that began in between.
// Until then no hash of those leaves is recorded.
func (x *Reception) Install(ctx context.Context) error {
	if len(x.leaves) == 0 {
		return nil
	}
	if err := x.run.Prepare(); err != nil {
		return fmt.Errorf("replica: write received packs: %w", err)
	}
	err := x.whileAccepted(ctx, func() (err error) {
		for c := range x.unnamed {
			if err := x.writeNames(ctx, c); err != nil {
				return err
			}
		}
		defer func() {
			failed := x.markLeaves(context.WithoutCancel(ctx), false)
			err = cmp.Or(err, failed)
		}()
		if err := x.markLeaves(ctx, true); err != nil {
			return err
		}
		return x.run.Install()
	})
	x.leaves = x.leaves[:0]
	return err
}

// markLeaves makes the leaves of the open piece dirty, and ends the epochs of their ranges: received rows
// are in no sum of applied fragments. pending says that the rows are yet to arrive.
func (x *Reception) markLeaves(ctx context.Context, pending bool) (err error) {
	for i := range x.r.committers {
		c := &x.r.committers[i]
		var changed []token.RangeID
		failed := x.r.engine.Rewrite(ctx, i, func(b *storage.Batch) error {
			if c.leaves.failed.Swap(false) {
				c.leaves.rewriteDirty(b)
			}
			c.bounds.NoteUnseen(x.newest)
			c.storeBound(b, x.r.views.committers[i].view)
			var ended token.Set
			for _, l := range x.leaves {
				if !c.sums.owns(l.Range) {
					continue
				}
				if !ended.Has(l.Range) {
					ended.Add(l.Range)
					c.sums.forget(b, l.Range)
				}
				c.leaves.markReceived(b, l, pending)
			}
			changed = c.leaves.takeChanged()
			return nil
		})
		x.r.Leaves.ranges.settled(changed)
		if failed != nil {
			c.leaves.failed.Store(true)
			c.bounds.Lose()
		}
		err = cmp.Or(err, failed)
	}
	return err
}

// markReceived marks a leaf that gets rows by packs. The leaf does not count as recently written: no such
// rows are on their way to other replicas.
func (m *leafTracker) markReceived(b *storage.Batch, l arrivingLeaf, pending bool) {
	s := m.set(l.Leaf)
	m.noteGarbage(b, s, l.Range, l.garbageFrom)
	m.markDirty(b, s, l.Range)
	delete(m.cuts, l.Leaf)
	if pending {
		m.arriving[l.Leaf] = struct{}{}
	} else {
		delete(m.arriving, l.Leaf)
	}
}

// Close ends the run with the pieces that were installed.
func (x *Reception) Close() error {
	defer x.r.Directory.AddReceptions(-1)
	return x.run.Close()
}
