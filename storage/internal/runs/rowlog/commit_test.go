package rowlog

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// Users choose the bytes of values, and most bytes of keys.
func TestOnlyLogDataIsACommit(t *testing.T) {
	var forged, logged Commit
	forged.Add(Row{Key: keyOf(0, 0, 0), Value: fragment(1, 3)})
	imitation := forged.append(nil, 8)
	logged.Add(Row{Key: keyOf(0, 0, 1), Value: imitation})
	want := logged.append(nil, 7)

	var batch pebble.Batch
	must(t, batch.Merge(imitation, imitation, nil))
	must(t, batch.LogData(want, nil))
	if id, got, _ := commitIn(batch.Repr()); id.generation != 7 || !bytes.Equal(got, want) {
		t.Errorf("the batch has the commit %v: %x", id, got)
	}
}
