package undo

import (
	"context"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkRoom refuses a merge that would fill a member's disk.
func (p *Policy) checkRoom(ctx context.Context, l schema.Lineage) error {
	source := l.Source()
	snapshot, err := p.env.Examine(ctx)
	if err != nil {
		return err
	}
	sizes, err := p.env.Disks(ctx, []uint32{source.ID})
	if err != nil {
		return err
	}
	var lacking []string
	for _, m := range snapshot.Members {
		if m.Report == nil || sizes[m.ID] == nil {
			return fmt.Errorf("%w to report their free space, and node %s does not respond: start or replace it, and run the merge again",
				admin.ErrMergeUnavailable, m.ID)
		}
		needed := roomToMerge(sizes[m.ID].Bytes[source.ID])
		if room, known := roomOn(m.Report.Disk); known && room < needed {
			lacking = append(lacking, fmt.Sprintf("node %s (%s) needs about %s, and has %s beyond its reserve",
				m.ID, m.Internode, units.Bytes(needed), units.Bytes(room)))
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	return advised(".\n"+stepsWithoutRoom(p.env.Catalog.View(), source), "%w: it writes a second copy of %s (id %d), for which %s. Nothing was changed",
		admin.ErrMergeNoRoom, source.ClientName(), source.ID, strings.Join(lacking, "; "))
}

// roomToMerge is how much free space a member needs that stores so many bytes of the source. The
// extra quarter is for logs, and for new files that are not compacted yet. A repeated merge needs as
// much: the rows that it writes again take room until a compaction.
func roomToMerge(stored uint64) uint64 { return stored + stored/4 }

// roomOn is how many bytes a disk takes before it refuses writes. Not every file system can tell.
func roomOn(d doctor.Disk) (room uint64, known bool) {
	if d.Full {
		return 0, true
	}
	return d.Free - min(d.Free, d.Reserve), d.Total > 0
}
