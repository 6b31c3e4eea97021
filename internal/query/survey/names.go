package survey

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// NameStore finds this node's partitions by name: *replica.Eraser.
type NameStore interface {
	// StoredNames lists, in order, the first partitions with a prefix that follow after, whether
	// or not they have visible rows. It fails if it may miss one.
	StoredNames(ctx context.Context, table uint32, prefix, after []byte, most int) ([][]byte, error)
	// NamesSpan is where the index of names has those with a prefix.
	NamesSpan(table uint32, prefix []byte) storage.Span
	// Undeleted reports whether a partition has rows of up to a time, and no tombstone for them.
	Undeleted(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (bool, error)
}

// NameQuery asks for the partitions that an erasure of a prefix has to delete.
type NameQuery struct {
	Table  uint32 `json:"table"`
	Prefix []byte `json:"prefix"`
	After  []byte `json:"after"`
	Most   int    `json:"most"`
}

// NamePage has names in order.
type NamePage struct {
	Names [][]byte `json:"names"`
	More  bool     `json:"more"` // names may follow the last one
}

// The limits of a page keep it within a control call.
const (
	pageNamesMax = 10_000
	pageBytesMax = 2 << 20
)

// UnaskedError says that a member has not listed its names, so no list is complete.
type UnaskedError struct {
	Node ring.NodeID
	Err  error
}

func (e *UnaskedError) Error() string {
	return fmt.Sprintf("node %s has not listed its streams, so some may be missed: %v. All members must be up", e.Node, e.Err)
}

// StoredNames lists the partitions of which any member stores anything, in a table or in its copies
// that are kept for undo. The error is an *UnaskedError unless all members respond.
func (k *Surveyor) StoredNames(ctx context.Context, q NameQuery) (NamePage, error) {
	replies, err := ask[NamePage](ctx, k, question{Names: &q})
	if err != nil {
		return NamePage{}, err
	}
	var pages []NamePage
	for _, r := range replies {
		page, err := r.Get()
		if err != nil {
			return NamePage{}, &UnaskedError{Node: r.Member, Err: err}
		}
		pages = append(pages, page)
	}
	return mergePages(pages, q.Most), nil
}

// localNames is StoredNames for this node.
func (k *Surveyor) localNames(ctx context.Context, q NameQuery) (NamePage, error) {
	covered, _, err := k.tablesOf(q.Table)
	if err != nil {
		return NamePage{}, err
	}
	most := min(max(q.Most, 1), pageNamesMax)
	var pages []NamePage
	for _, t := range covered {
		names, err := k.env.Names.StoredNames(ctx, t.ID, q.Prefix, q.After, most)
		if err != nil {
			return NamePage{}, err
		}
		pages = append(pages, NamePage{Names: names, More: len(names) == most})
	}
	return mergePages(pages, most), nil
}

// mergePages returns the union of pages, up to where the first of them was cut: beyond that name,
// some may be missing.
func mergePages(pages []NamePage, most int) (merged NamePage) {
	var end []byte
	for _, p := range pages {
		merged.Names = append(merged.Names, p.Names...)
		if !p.More || len(p.Names) == 0 {
			continue
		}
		if last := p.Names[len(p.Names)-1]; !merged.More || bytes.Compare(last, end) < 0 {
			end, merged.More = last, true
		}
	}
	slices.SortFunc(merged.Names, bytes.Compare)
	merged.Names = slices.CompactFunc(merged.Names, bytes.Equal)
	size := 0
	for i, name := range merged.Names {
		full := i > 0 && (i >= most || size >= pageBytesMax)
		if full || merged.More && bytes.Compare(name, end) > 0 {
			return NamePage{Names: merged.Names[:i], More: true}
		}
		size += len(name)
	}
	return merged
}
