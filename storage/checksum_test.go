package storage

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestDamagedBlockIsNotSearchedForItsBit: that search of Pebble's is quadratic in the size of the block.
// Pebble's own error names the kind of checksum, and so shows that the search has run.
func TestDamagedBlockIsNotSearchedForItsBit(t *testing.T) {
	const searched = "crc32c checksum mismatch"
	fs := vfs.NewMem()
	var log bytes.Buffer
	env := testEnv(fs)
	env.Logger = slog.New(slog.NewTextHandler(&log, nil))
	value := make([]byte, 128<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	e := mustOpen(t, testConfig(), fs)
	succeed(t, e.rows.Flush()) // the store's own keys get a file of their own
	stage(t, e, func(b *Batch) { b.Set(sealedKey(0), value) })
	succeed(t, errors.Join(e.rows.Flush(), e.Close()))
	rot(t, fs, value[100<<10:][:20])

	e, err := Open(testConfig(), env)
	succeed(t, err)
	_, err = e.Get(sealedKey(0))
	corrupt, ok := errors.AsType[*CorruptError](err)
	if !ok {
		t.Fatalf("the read does not meet the damage: %v", err)
	}
	found, err := e.Repairer.FindDamage(t.Context(), corrupt.At)
	if err != nil || len(found) != 1 {
		t.Fatalf("found %d damaged spans: %v", len(found), err)
	}
	succeed(t, e.Close())
	if slow := strings.Contains(log.String(), searched); slow || e.Repairer.CorruptReads() == 0 {
		t.Errorf("%d reads have failed; Pebble has searched the block: %v", e.Repairer.CorruptReads(), slow)
	}
}
