package survey

import (
	"context"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// diskRequest asks for a Disk.
type diskRequest struct {
	Tables []uint32 `json:"tables"`
}

// Disk is what a member stores of some tables, and whether it has room for more.
type Disk struct {
	Bytes map[uint32]uint64 `json:"bytes"` // by table
	// Full says that the member's disk has a lasting shortage, for which it would give up the undo of
	// these tables.
	Full bool `json:"full,omitempty"`
	// Short says that the disk is full at the moment.
	Short bool `json:"short,omitempty"`
	// Undelivered is a time before which no hint or pending proposal that the member holds was
	// accepted, for any table. 0: it holds none.
	Undelivered hlc.Timestamp `json:"undelivered,omitempty"`
}

// Disks asks all members about some tables. Those that do not respond before ctx ends have nil.
func (k *Surveyor) Disks(ctx context.Context, tables []uint32) (map[ring.NodeID]*Disk, error) {
	replies, err := ask[Disk](ctx, k, question{Disk: &diskRequest{Tables: tables}})
	if err != nil {
		return nil, err
	}
	disks := map[ring.NodeID]*Disk{}
	for _, r := range replies {
		disks[r.Member] = nil
		if disk, err := r.Get(); err == nil {
			disks[r.Member] = &disk
		}
	}
	return disks, nil
}
