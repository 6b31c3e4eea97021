package replica

import (
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/storage"
)

// StoredGaps reads the quarantined spans in a node's meta store.
func StoredGaps(meta *storage.Meta) (gaps []storage.Gap, err error) { return quarantine.Stored(meta) }
