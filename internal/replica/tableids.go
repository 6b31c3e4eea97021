package replica

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

// checkTableIDs refuses a catalog that has not given out the id of a table with stored rows. A node stores
// a catalog version before any row of its tables, so such a catalog has lost versions. It would give the
// id to the next new table, which would then show the old table's rows.
//
// It runs before the first write, while the committers' trackers are still those that were loaded.
func (ls *Leaves) checkTableIDs(v *schema.View) error {
	for i := range ls.committers {
		for table := range ls.committers[i].tables {
			if table >= v.NextTable() {
				return fmt.Errorf("replica: %w: the store meta has lost changes to the schema: there are rows of table id %d, "+
					"which its catalog (version %s) has not given out yet", storage.ErrCorrupt, table, v.Version)
			}
		}
	}
	return nil
}
