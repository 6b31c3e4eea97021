package runs

import (
	"testing"
)

// A pack's key is that of its last row, so a seek for any other row has a key between two blocks.
func TestSeekBetweenPacksReadsOneBlock(t *testing.T) {
	s := newStore(t)
	table := s.tables.New(pieceSuffix)
	defer table.Discard()
	const packSize = 2 * tableBlockSize
	for _, key := range []string{"a-last", "m-last", "x-last"} {
		must(t, table.Set([]byte(key), make([]byte, packSize)))
	}
	must(t, table.Close())
	must(t, s.tables.Ingest(table))

	it, err := s.db.NewIter(nil)
	must(t, err)
	defer it.Close()
	if !it.SeekGE([]byte("a-next")) || string(it.Key()) != "m-last" {
		t.Fatalf("the seek has found %q", it.Key())
	}
	if read := it.Stats().InternalStats.BlockBytes; read < packSize || read >= 2*packSize {
		t.Errorf("the seek has read %d bytes, and a pack has %d", read, packSize)
	}
}
