package undo

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// Every is how often Expire and Relieve are to be called.
	Every = time.Second
	// diskPatience is how long a DROP waits for members to say whether their disks are full. One
	// that is slower has the table give way by itself.
	diskPatience = 250 * time.Millisecond
)

// Catalog is this node's catalog: *catalog.Catalog.
type Catalog interface {
	View() *schema.View
	Refresh(ctx context.Context) error
	AwaitNewest(ctx context.Context) error
	Define(ctx context.Context, change schema.Change) (changed bool, err error)
	Expire(ctx context.Context, ids []uint32, now time.Time) error
	UntoldWarning(ctx context.Context, before *schema.View, replaced []*schema.TableView) string
}

// Env is what a Policy uses of the node around it. Every field is needed.
type Env struct {
	Window  time.Duration // 0: undo is turned off
	MaxSkew time.Duration
	Catalog Catalog

	Now    func() time.Time     // by this node's clock
	Median func() time.Time     // by most members' clocks
	Lead   func() time.Duration // of timestamps
	Passed func() time.Time     // by this node's clock and a peer's; zero: not known

	// These three measure this node's disk.
	FullVolume     func() Volume // the zero value unless the disk is full
	TransientBytes func(ctx context.Context, flush bool) (uint64, error)
	TableBytes     func(tables []uint32) (map[uint32]uint64, error)

	Disks   func(ctx context.Context, tables []uint32) (map[ring.NodeID]*survey.Disk, error)
	Examine func(ctx context.Context) (*doctor.Snapshot, error)

	Coordinator *coordinator.Coordinator
	Panics      *panics.Guard
	Logger      *slog.Logger
}

// Policy keeps removed tables, brings them back, and ends their undo windows.
type Policy struct {
	env Env

	seen      map[window]time.Time     // when this process first saw each window; it belongs to Expire
	shortage  atomic.Pointer[shortage] // of this node's disk; only Relieve replaces it
	explained time.Time                // shortage.since, when keeping was last explained; it belongs to Relieve
}

// New makes a Policy.
func New(env Env) *Policy {
	p := &Policy{env: env}
	p.shortage.Store(new(shortage))
	return p
}

// UndoFor says how long some tables are kept if they are removed now; no tables: they are not known.
// If they are not kept, whyNot says why, unless the setting has turned undo off.
func (p *Policy) UndoFor(ctx context.Context, tables []uint32) (_ schema.Undo, whyNot string) {
	if p.env.Window <= 0 {
		return schema.Undo{}, ""
	}
	if id, full := p.findDisk(ctx, tables, endsUndo); full {
		return schema.Undo{}, fmt.Sprintf("the disk of node %s is full, so the rows are deleted at once", id)
	}
	return p.undoFor(p.env.Window), ""
}

// undoFor returns an undo window that begins now.
func (p *Policy) undoFor(window time.Duration) schema.Undo {
	// A window that began by one slow clock would be over at once by the other clocks.
	return schema.Undo{Now: p.env.Median(), Window: window, Mergeable: true}
}

// endsUndo is true if a member would give up the tables at once: see WouldGiveWay.
func endsUndo(d *survey.Disk) bool { return d.Full }

// mayEndUndo is also true of a shortage that is not known to last.
func mayEndUndo(d *survey.Disk) bool { return d.Full || d.Short }

// findDisk finds a member whose disk is in some state and has rows of some tables; without tables,
// any whose disk is in that state.
func (p *Policy) findDisk(ctx context.Context, tables []uint32, inState func(*survey.Disk) bool) (_ ring.NodeID, found bool) {
	ctx, cancel := context.WithTimeout(ctx, diskPatience)
	defer cancel()
	disks, _ := p.env.Disks(ctx, tables) // it fails only on a node that is no member
	for id, disk := range disks {
		if disk == nil || !inState(disk) { // a full disk ends the undo, so a silent member must not count as full
			continue
		}
		if len(tables) == 0 || slices.ContainsFunc(tables, func(table uint32) bool { return disk.Bytes[table] > 0 }) {
			return id, true
		}
	}
	return ring.NodeID{}, false
}

// undoable lists the tables that are kept for undo, the newest first.
func undoable(v *schema.View) []*schema.TableView {
	return slices.DeleteFunc(offline(v), func(t *schema.TableView) bool { return !t.Undoable() })
}

// expendable lists the undoable tables that no unfinished merge needs, the newest first.
func expendable(v *schema.View) []*schema.TableView {
	held := v.Held()
	return slices.DeleteFunc(undoable(v), func(t *schema.TableView) bool { return slices.Contains(held, t.ID) })
}

func tableIDs(tables []*schema.TableView) []uint32 {
	ids := make([]uint32, len(tables))
	for i, t := range tables {
		ids[i] = t.ID
	}
	return ids
}
