package purge

import (
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// StoredHorizons reads the GC horizon of each range in a node's meta store, in Unix seconds.
func StoredHorizons(meta *storage.Meta) (*[token.Ranges]int64, error) {
	h, err := loadHorizons(meta)
	return (*[token.Ranges]int64)(h), err
}
