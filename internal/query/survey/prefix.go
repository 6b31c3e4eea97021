package survey

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// DeletedPrefix is the partitions whose names have a prefix, and the one timestamp of their deletions.
type DeletedPrefix struct {
	Table  uint32        `json:"table"`
	Prefix []byte        `json:"prefix"`
	At     hlc.Timestamp `json:"at"`
}

// prefixSweep checks all partitions of a prefix.
//
// A sweep is not told which partitions were deleted. It finds them again, so it also notices a
// partition that the erasure has missed.
type prefixSweep struct {
	DeletedPrefix
	// passed is, by table, the name up to which nothing is left. Once the horizon has passed the
	// deletion, nothing older can arrive but from a copy, and those are checked first (tablesOf). So
	// no name is checked twice. Only Step uses passed.
	passed map[uint32][]byte
}

const sweepPageNames = 5000

// PrefixErased is Erased for all that was written up to a time to any partition with a prefix.
func (k *Surveyor) PrefixErased(ctx context.Context, d DeletedPrefix) ([]Waiting, error) {
	return k.askWaiting(ctx, question{DeletedPrefix: &d})
}

func (k *Surveyor) lookAtPrefix(d DeletedPrefix) []Waiting {
	k.forgetReads(d.Table, func(name string) bool { return strings.HasPrefix(name, string(d.Prefix)) })
	s := &prefixSweep{DeletedPrefix: d, passed: map[uint32][]byte{}}
	advance := func(ctx context.Context) ([]Waiting, []storage.Span, error) { return k.advance(ctx, s) }
	return k.lookAtSweep(k.keyOf("prefix", d.Table, d.At, d.Prefix), advance)
}

// advance returns what a sweep waits for, or else the spans to wipe.
func (k *Surveyor) advance(ctx context.Context, s *prefixSweep) (waiting []Waiting, spans []storage.Span, err error) {
	covered, uncovered, err := k.tablesOf(s.Table)
	if err != nil {
		return nil, nil, err
	}
	all := token.AllRanges()
	unsettled, err := k.awaitWrites(s.At, slices.Collect(all.All())...)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range uncovered {
		if t.Restoring() {
			return k.here(whyUncovered(t, "")), nil, nil
		}
		// These tables are checked before the horizon has passed too, because a person has to act.
		name, _, err := k.firstLeft(ctx, t.ID, s.DeletedPrefix, nil)
		if err != nil {
			return nil, nil, err
		}
		if name != nil {
			return k.here(whyUncovered(t, fmt.Sprintf("the stream %q", name))), nil, nil
		}
		spans = append(spans, k.spansOf(t.ID, s.Prefix)...)
	}
	if len(unsettled) > 0 {
		return unsettled, nil, nil
	}
	if k.mayReceivePacks(s.Table) {
		return k.here(whyReceiving), nil, nil
	}
	for _, t := range covered {
		if waiting, err := k.sweepTable(ctx, s, t.ID); len(waiting) > 0 || err != nil {
			return waiting, nil, err
		}
		spans = append(spans, k.spansOf(t.ID, s.Prefix)...)
	}
	return nil, append(spans, droppedSpans(k.env.View())...), nil
}

// sweepTable returns nothing if nothing is left in a table that the deletions have reached.
func (k *Surveyor) sweepTable(ctx context.Context, s *prefixSweep, table uint32) ([]Waiting, error) {
	name, passed, err := k.firstLeft(ctx, table, s.DeletedPrefix, s.passed[table])
	s.passed[table] = passed
	if name == nil || err != nil {
		return nil, err
	}
	return k.whyStored(ctx, table, name, s.At)
}

// whyStored explains a partition of which something is left.
func (k *Surveyor) whyStored(ctx context.Context, table uint32, name []byte, at hlc.Timestamp) ([]Waiting, error) {
	missed, err := k.env.Names.Undeleted(ctx, table, name, at)
	if !missed || err != nil {
		return k.here(whyRows), err
	}
	why := fmt.Sprintf("has events of the stream %q, which the erasure has not deleted", name)
	return []Waiting{{Node: k.env.Self, Why: why, Missed: string(name)}}, nil
}

// firstLeft finds the first partition after a name of which something is left; nil: there is none.
// passed is the last name of which nothing is.
func (k *Surveyor) firstLeft(ctx context.Context, table uint32, d DeletedPrefix, after []byte) (name, passed []byte, err error) {
	passed = after
	for {
		page, err := k.env.Names.StoredNames(ctx, table, d.Prefix, passed, sweepPageNames)
		if err != nil {
			return nil, passed, err
		}
		for _, name := range page {
			left, _, err := k.left(ctx, table, name, d.At)
			if left || err != nil {
				return name, passed, err
			}
			passed = name
		}
		if len(page) < sweepPageNames {
			return nil, passed, nil
		}
	}
}

// spansOf is where files may hold rows of the prefix: anywhere in the table. A partition's name is
// forgotten with its last row, while the row's bytes are still in a file, and keys are in token order.
func (k *Surveyor) spansOf(table uint32, prefix []byte) []storage.Span {
	return []storage.Span{k.env.Names.NamesSpan(table, prefix), tablesSpan(table, table)}
}
