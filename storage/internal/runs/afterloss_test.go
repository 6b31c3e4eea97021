package runs

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
)

func TestRewritesAfterALostBatchAreDropped(t *testing.T) {
	batch := func(deletesPack, setsPack bool) []byte {
		var b pebble.Batch
		err := b.Merge(append(sourcePrefix(generation, 2), "row"...), []byte("fragment"), nil)
		if deletesPack {
			err = errors.Join(err, b.Delete(append(sourcePrefix(run, 1), "c"...), nil))
		}
		if setsPack {
			err = errors.Join(err, b.Set(append(sourcePrefix(run, 1), "b"...), []byte("pack"), nil))
		}
		if err := errors.Join(err, b.LogData(nil, nil), b.Set([]byte("ordinary"), nil, nil)); err != nil {
			t.Fatal(err)
		}
		return b.Repr()
	}
	if got := WithoutRewrites(batch(true, true)); !bytes.Equal(got, batch(false, false)) {
		t.Errorf("of a batch that rewrites a pack, %q is left", got)
	}
	if got := WithoutRewrites(batch(true, false)); !bytes.Equal(got, batch(true, false)) {
		t.Errorf("of a batch that only deletes a pack, %q is left", got)
	}
}

// A pack has its last row's key. If the batch that shortened the pack is lost, a later deletion of that
// row's partition covers the key, and would take the other partitions of the pack along.
func TestDeletionsInsideALeafAfterALostBatchAreDropped(t *testing.T) {
	row := rowKey(1, 1, 1, 1)
	leaf, _ := record.LeafOf(row)
	leafStart, leafEnd := leaf.Bounds()
	for name, c := range map[string]struct {
		kind  kind
		lower []byte
		kept  bool
	}{
		"a part of a leaf of a run":        {run, row, false},
		"a whole leaf of a run":            {run, leafStart, true},
		"the start of a run":               {run, nil, true},
		"a part of a leaf of a generation": {generation, row, true},
	} {
		var b pebble.Batch
		prefix := sourcePrefix(c.kind, 1)
		if err := b.DeleteRange(append(prefix, c.lower...), append(prefix, leafEnd...), nil); err != nil {
			t.Fatal(err)
		}
		if kept := bytes.Equal(WithoutRewrites(b.Repr()), b.Repr()); kept != c.kept {
			t.Errorf("the deletion of %s is kept: %t", name, kept)
		}
	}
}
