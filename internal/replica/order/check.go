package order

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// Suspect is a row or a head of a write that may be superseded. Key and Fragment alias the write.
type Suspect struct {
	Key, Fragment []byte
	Doubt         Doubt
	Bound         int64 // at least every timestamp that can supersede it
}

// Store is what Check reads of a replica.
type Store interface {
	Cursor(lower, upper []byte) (*storage.Cursor, error)
	// Slice reads a slice of a partition.
	Slice(context.Context, *wire.ReadRequest) wire.ReadAnswer
	// NewestAppend returns the greatest timestamp of a partition's rows if that is after a time, and else 0. It
	// skips older files, which is possible only if the table is append-only: known says whether it is.
	NewestAppend(ctx context.Context, table uint32, partition []byte, after int64) (newest int64, known bool, err error)
	// NoteDamage hears why the stored data of a key cannot be read.
	NoteDamage(key []byte, err error)
}

// rowsPerLook is how many rows are read between two looks at the context.
const rowsPerLook = 64

// Check reads what is stored of the suspects, after they were merged with it, and names those that are
// superseded. It sorts the suspects.
//
// It fails if it runs out of time. A bound would not do then, because that of a repeated write includes the
// write's own first attempt. It names a bound only for damaged data: no retry could read that either, and writes
// must continue.
func Check(ctx context.Context, suspects []Suspect, store Store, gaps storage.Gaps) (_ wire.Newer, err error) {
	c := newChecker(suspects, store, gaps)
	defer func() { err = errors.Join(err, c.close()) }()

	newer := map[wire.RowID]hlc.Timestamp{}
	for i, s := range suspects {
		if i%rowsPerLook == 0 && ctx.Err() != nil {
			return "", ctx.Err()
		}
		timestamp, err := c.superseding(ctx, s)
		if isDamage(err) {
			timestamp, err = s.Bound, c.passDamage(s.Key, err)
		}
		if err != nil {
			return "", err
		}
		if timestamp > 0 {
			id := wire.RowIDOf(s.Key)
			newer[id] = max(newer[id], hlc.Timestamp(timestamp))
		}
	}
	return wire.NewerOf(newer), nil
}

// checker reads the suspects of one write, in the order of their keys. A retried batch consists of nothing but
// suspects, and a read for each would cost many times the write. So they share two cursors, whatever their
// partitions.
type checker struct {
	store       Store
	gaps        storage.Gaps
	first, last []byte // keys

	// walker moves forward through the rows of time windows, and so decodes each pack once.
	walker  *storage.Cursor
	walking bool // it stands at a key
	// finder looks up all other keys, which have Bloom filters.
	finder *storage.Cursor

	headKey, nextHeadKey []byte
	head                 record.Head // of headKey
	written, stored      record.Row
}

// newChecker sorts the suspects.
func newChecker(suspects []Suspect, store Store, gaps storage.Gaps) checker {
	slices.SortFunc(suspects, func(a, b Suspect) int { return bytes.Compare(a.Key, b.Key) })
	return checker{store: store, gaps: gaps, first: suspects[0].Key, last: suspects[len(suspects)-1].Key}
}

func (c *checker) close() (err error) {
	for _, cursor := range [...]*storage.Cursor{c.walker, c.finder} {
		if cursor != nil {
			err = errors.Join(err, cursor.Close())
		}
	}
	return err
}

func isDamage(err error) bool {
	kinds := [...]error{storage.ErrGap, storage.ErrCorrupt, record.ErrCorrupt, record.ErrPoison, errSliceFailed}
	return err != nil && slices.ContainsFunc(kinds[:], func(kind error) bool { return errors.Is(err, kind) })
}

// passDamage reports the damage at a key, and prepares the checker for the next key.
func (c *checker) passDamage(key []byte, damage error) error {
	c.headKey = c.headKey[:0] // c.head may be incomplete
	if errors.Is(damage, storage.ErrGap) || errors.Is(damage, errSliceFailed) {
		return nil // the store knows of it, and no cursor has met it
	}
	c.store.NoteDamage(key, damage)
	err := c.close()
	c.walker, c.finder, c.walking = nil, nil, false
	if isDamage(err) {
		return nil
	}
	return err
}

// superseding returns the timestamp that a suspect would have to exceed, or 0 if it has taken effect.
func (c *checker) superseding(ctx context.Context, s Suspect) (int64, error) {
	k, err := record.ParseKey(s.Key)
	if err != nil {
		return 0, err
	}
	if k.Space == record.SpaceHeads {
		return supersedingHead(ctx, c.store, &k, s.Fragment)
	}
	shadow, err := c.loadRow(s, &k)
	if err != nil {
		return 0, err
	}
	return c.written.SupersededIn(&c.stored, shadow), nil
}

// loadRow makes c.written and c.stored those of a suspect, and returns the row's Head.ShadowAt.
func (c *checker) loadRow(s Suspect, k *record.Key) (shadow int64, err error) {
	shadow = record.NoShadow
	if s.Doubt == MayBeDeleted {
		if err := c.readHead(k); err != nil {
			return 0, err
		}
		shadow = c.head.ShadowAt(k.Suffix)
	}
	if err := c.readRow(s.Key, k); err != nil {
		return 0, err
	}
	return shadow, record.DecodeRow(s.Fragment, &c.written)
}

// readHead makes c.head that of a key's partition.
func (c *checker) readHead(k *record.Key) error {
	shape := record.Shape{Table: k.Table}
	c.nextHeadKey = shape.AppendHeadKey(c.nextHeadKey[:0], k.Token, k.Partition)
	if bytes.Equal(c.nextHeadKey, c.headKey) {
		return nil
	}
	c.headKey, c.nextHeadKey = c.nextHeadKey, c.headKey
	c.head = record.Head{}
	fragment, err := c.find(c.headKey)
	if err != nil || fragment == nil {
		return err
	}
	return record.DecodeHead(bytes.Clone(fragment), &c.head) // the head outlives the cursor's next move
}

// readRow makes c.stored the row of a key.
func (c *checker) readRow(key []byte, k *record.Key) (err error) {
	var fragment []byte
	if k.Space == record.SpaceWindows {
		fragment, err = c.walkTo(key, key[:len(key)-len(k.Suffix)])
	} else {
		fragment, err = c.find(key)
	}
	if err != nil {
		return err
	}
	if fragment == nil { // it lies below the retention cutoff
		c.stored = record.Row{}
		return nil
	}
	return record.DecodeRow(fragment, &c.stored)
}

// find returns the stored fragment of a key, or nil.
func (c *checker) find(key []byte) (_ []byte, err error) {
	if c.gaps.Has(key) {
		return nil, storage.ErrGap
	}
	if c.finder == nil {
		if c.finder, err = c.store.Cursor(key, successor(key)); err != nil {
			return nil, err
		}
	}
	if !c.finder.Find(key) {
		return nil, c.finder.Err()
	}
	return c.finder.Value()
}

// walkTo is find for keys that come in ascending order. prefix is the key's window and partition.
func (c *checker) walkTo(key, prefix []byte) (_ []byte, err error) {
	if c.gaps.Has(key) {
		return nil, storage.ErrGap
	}
	if c.walker == nil {
		if c.walker, err = c.store.Cursor(c.first, successor(c.last)); err != nil {
			return nil, err
		}
	}
	isBefore := func() bool { return bytes.Compare(c.walker.Key(), key) < 0 }
	// A partition's rows are mostly neighbors, and a step costs less than a seek. But only a seek passes other
	// partitions without decoding their packs.
	if c.walking && isBefore() && bytes.HasPrefix(c.walker.Key(), prefix) {
		c.walking = c.walker.Next()
	}
	if !c.walking || isBefore() {
		c.walking = c.walker.Seek(key)
	}
	if !c.walking || !bytes.Equal(c.walker.Key(), key) {
		return nil, c.walker.Err()
	}
	return c.walker.Value()
}

// successor returns the least key that is greater than one.
func successor(key []byte) []byte { return append(slices.Clip(key), 0) }
