package schema

import (
	"cmp"
	"fmt"
)

// Version is a catalog version. A recovery, which goes on without a majority, raises the
// generation: the version that it follows may not be the last one of that number.
type Version struct {
	Generation uint64 `json:"generation"`
	Number     uint64 `json:"version"` // from 1
}

// Compare orders versions: -1, 0 or 1.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Generation, o.Generation), cmp.Compare(v.Number, o.Number))
}

// After reports whether v is later than o.
func (v Version) After(o Version) bool { return v.Compare(o) > 0 }

// Next is the version that follows v without a recovery.
func (v Version) Next() Version { return Version{v.Generation, v.Number + 1} }

// String is the number, with the generation if there was a recovery.
func (v Version) String() string {
	if v.Generation == 0 {
		return fmt.Sprint(v.Number)
	}
	return fmt.Sprintf("%d of generation %d", v.Number, v.Generation)
}
