package backup

import (
	"errors"
	"testing"
)

// TestReaderTellsPruningFromDamage: both leave it without a file that the manifest names.
func TestReaderTellsPruningFromDamage(t *testing.T) {
	s, ctx := newMemStore(), t.Context()
	r := Open(s)
	old, newest := mustBackUp(t, s, onDay(0), "a"), mustBackUp(t, s, onDay(1), "b")
	if _, err := r.Prune(ctx, PruneOptions{Now: onDay(2).Started}); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(ctx, newest.Index[0].Name); err != nil {
		t.Fatal(err)
	}
	read := func(m *Manifest) error { return r.ExplainPruned(ctx, m, r.CheckFiles(ctx, m, []*Table{&m.Tables[0]})) }
	if err := read(old); !errors.As(err, new(*PrunedError)) {
		t.Errorf("the pruned backup: %v", err)
	}
	if err := read(newest); !isDamage(err) {
		t.Errorf("the damaged backup: %v", err)
	}
}
