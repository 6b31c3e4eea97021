package runs

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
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
