package order

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// CountDiscarded reads what is stored of the suspects, after they were merged with it. It counts by table those
// that have lost something to a newer write. After an error, the counts cover the suspects before it. It sorts
// the suspects.
//
// It is stricter than Check: a newer write to another column or element, or of the same value, discards nothing.
func CountDiscarded(ctx context.Context, suspects []Suspect, store Store, gaps storage.Gaps) (byTable map[uint32]int, err error) {
	c := newChecker(suspects, store, gaps)
	defer func() { err = errors.Join(err, c.close()) }()

	byTable = map[uint32]int{}
	for i, s := range suspects {
		if i%rowsPerLook == 0 && ctx.Err() != nil {
			return byTable, ctx.Err()
		}
		k, err := record.ParseKey(s.Key)
		if err != nil {
			return byTable, err
		}
		discarded, err := c.isDiscarded(ctx, s, &k)
		if err != nil {
			return byTable, err
		}
		if discarded {
			byTable[k.Table]++
		}
	}
	return byTable, nil
}

func (c *checker) isDiscarded(ctx context.Context, s Suspect, k *record.Key) (bool, error) {
	if k.Space == record.SpaceHeads {
		return c.isHeadDiscarded(ctx, s, k)
	}
	shadow, err := c.loadRow(s, k)
	if err != nil {
		return false, err
	}
	return hasLost(&c.written, &c.stored, shadow), nil
}

// isHeadDiscarded reports whether a head's static row has lost, or a newer row has survived its tombstones.
func (c *checker) isHeadDiscarded(ctx context.Context, s Suspect, k *record.Key) (bool, error) {
	var written record.Head
	if err := record.DecodeHead(s.Fragment, &written); err != nil {
		return false, err
	}
	if err := c.readHead(k); err != nil {
		return false, err
	}
	if !written.Static.IsZero() && hasLost(&written.Static, &c.head.Static, c.head.StaticShadow()) {
		return true, nil
	}
	if written.Deletion.IsZero() && len(written.Ranges) == 0 {
		return false, nil
	}
	written.Static = record.Row{}
	survivor, err := supersedingHead(ctx, c.store, k, written.Append(nil))
	return survivor > written.Newest(), err
}

// hasLost reports whether a row says something else than a write that was merged into it, because of a newer
// write. shadow is the Head.ShadowAt.
func hasLost(written, stored *record.Row, shadow int64) bool {
	const beforeAnyExpiry = 0 // an expiry is no conflict
	if max(stored.Newest(), shadow) <= written.Newest() {
		return false
	}
	wroteData := written.LiveAt(record.NoShadow, beforeAnyExpiry)
	hasData := stored.LiveAt(shadow, beforeAnyExpiry)
	switch {
	case !hasData:
		return wroteData
	case !wroteData && !written.Deletion.IsZero():
		return true
	}
	visible := stored.Without(shadow)
	return slices.ContainsFunc(written.Cells, func(c record.Cell) bool { return isReplaced(&c, &visible) })
}

// isReplaced reports whether a row has another value than a cell in its place, or a value that the cell deletes.
func isReplaced(c *record.Cell, in *record.Row) bool {
	if c.Column == record.PlaceColumn || c.Hashed {
		return false
	}
	cells := in.CellsOf(c.Column)
	at, found := slices.BinarySearchFunc(cells, c.Path, func(o record.Cell, path []byte) int { return bytes.Compare(o.Path, path) })
	if !found || cells[at].Tombstone {
		return !c.Tombstone
	}
	return c.Tombstone || !bytes.Equal(c.Value, cells[at].Value)
}
