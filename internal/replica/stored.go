package replica

import (
	"encoding/binary"
	"fmt"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/storage"
)

// StoredFence reads the write fence in a node's meta store; 0 if it has none.
func StoredFence(meta *storage.Meta) (hlc.Timestamp, error) {
	b, ok, err := meta.Get(fenceKey)
	if err != nil || !ok {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("a write fence of %d bytes: %w", len(b), storage.ErrCorrupt)
	}
	return hlc.Timestamp(binary.BigEndian.Uint64(b)), nil
}

// StoredGaps reads the quarantined spans in a node's meta store.
func StoredGaps(meta *storage.Meta) (gaps []storage.Gap, err error) { return quarantine.Stored(meta) }
