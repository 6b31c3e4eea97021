package antientropy

import (
	"context"
	"sync"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// sumWatch remembers which rows each hash by sums stands for. Such a hash counts an overwritten row
// once for each run that has some of it, so a later read of the leaf cannot tell whether the hash is stale.
type sumWatch struct {
	Leaves
	node *node

	mu    sync.Mutex // guards the fields below
	atCut map[leafTicket]record.LeafContent
	rows  map[record.Digest]record.LeafContent // by the hash by sums
	kept  map[record.Digest]bool               // these hashes stand for their rows for good
}

type leafTicket struct {
	leaf   record.Leaf
	ticket uint64
}

// watchSums is for tests that overwrite rows of windows: the scheduler decides whether a seal falls
// between two versions of a row.
func (c *cluster) watchSums() {
	for _, n := range c.nodes {
		n.watchSums()
	}
}

// watchSums lets checkClean judge leaves whose sealed rows are overwritten. It must follow each start of the node.
func (n *node) watchSums() {
	w := &n.sums
	if w.rows == nil {
		w.rows = map[record.Digest]record.LeafContent{}
		w.kept = map[record.Digest]bool{}
	}
	w.Leaves, w.node = n.Leaves, n
	w.atCut = map[leafTicket]record.LeafContent{}
	n.ae.env.Leaves = w
}

func (w *sumWatch) BeginHash(ctx context.Context, leaves ...record.Leaf) (uint64, error) {
	ticket, err := w.Leaves.BeginHash(ctx, leaves...)
	if err != nil || len(leaves) > 1 { // only leaves without sums share a ticket
		return ticket, err
	}
	l := leaves[0]
	content, err := readLeaf(tree.NewWalker(w.node.engine), l)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.atCut[leafTicket{l, ticket}] = content
	return ticket, err
}

// RecordHashes notes the hashes first, since a crash or a cancellation may hide that they were recorded.
func (w *sumWatch) RecordHashes(ctx context.Context, cuts []record.LeafCut) (int, error) {
	w.mu.Lock()
	for _, cut := range cuts {
		if cut.Summed && !w.kept[cut.Sum] {
			w.rows[cut.Sum] = w.atCut[leafTicket{cut.Leaf, cut.Ticket}]
		}
	}
	w.mu.Unlock()

	kept, err := w.Leaves.RecordHashes(ctx, cuts)
	if kept < len(cuts) {
		return kept, err // a refused hash may include writes that followed its cut
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, cut := range cuts {
		if cut.Summed {
			w.kept[cut.Sum] = true
		}
	}
	return kept, err
}

// expected is the content that a read of a clean leaf must find.
func (w *sumWatch) expected(recorded record.LeafContent) record.LeafContent {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rows, found := w.rows[recorded.Sum]; found && recorded.Summed && recorded.Keys > rows.Keys {
		return rows
	}
	return recorded
}

// readLeaf hashes the rows of a leaf.
func readLeaf(w *tree.Walker, l record.Leaf) (content record.LeafContent, err error) {
	_, err = w.Walk(tree.Span{Leaf: l}, tree.Form{}, everything, func(_, _ []byte, sum record.Digest, counts bool) bool {
		if counts {
			content.Add(sum)
		}
		return true
	})
	return content, err
}
