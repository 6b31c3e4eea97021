package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/survey"
)

const (
	// undoEvery is how often a node looks whether an undo window has ended, or its disk is full.
	undoEvery = time.Second
	// diskPatience is how long a DROP waits for members to say whether their disks are full. One
	// that is slower has the table give way by itself.
	diskPatience = 250 * time.Millisecond
	// reclaimPause is the time that a full disk gets to show what was freed, before more gives way.
	reclaimPause = 10 * time.Second
)

// undo says for how long a table that is removed now is kept.
func (n *Node) undo(ctx context.Context) schema.Undo {
	undo, _ := n.UndoFor(ctx, nil)
	return undo
}

// UndoFor is undo for some tables; none: they are not known. If they are not kept, whyNot says
// why, unless that is the setting.
func (n *Node) UndoFor(ctx context.Context, tables []uint32) (_ schema.Undo, whyNot string) {
	if n.cfg.UndoWindow <= 0 {
		return schema.Undo{}, ""
	}
	if n.catalog.FeatureLevel() < schema.FeatureOfflineTables {
		return schema.Undo{}, `that needs all members to run this release ("dunlin status" shows the feature level)`
	}
	if id, full := n.fullDisk(ctx, tables); full {
		return schema.Undo{}, fmt.Sprintf("the disk of node %s is full, so the rows are deleted at once", id)
	}
	return schema.Undo{Now: medianTime(n.wall.Now(), n.offsets()), Window: n.cfg.UndoWindow}, ""
}

// fullDisk finds a member whose disk is full and has rows of some tables; without tables, any
// whose disk is full.
func (n *Node) fullDisk(ctx context.Context, tables []uint32) (_ ring.NodeID, found bool) {
	ctx, cancel := context.WithTimeout(ctx, diskPatience)
	defer cancel()
	disks, _ := n.survey.Disks(ctx, tables) // it fails only on a node that is no member
	for id, disk := range disks {
		if disk == nil || !disk.Full {
			continue
		}
		if len(tables) == 0 || slices.ContainsFunc(tables, func(table uint32) bool { return disk.Bytes[table] > 0 }) {
			return id, true
		}
	}
	return ring.NodeID{}, false
}

// medianTime is the time by most of this node's and its peers' clocks, or the later of two. An
// undo window that began by one slow clock would be over at once by the others.
func medianTime(now time.Time, offsets []time.Duration) time.Time {
	all := append(slices.Clone(offsets), 0)
	slices.Sort(all)
	return now.Add(all[len(all)/2])
}

// disk reports what this node stores of some tables.
func (n *Node) disk(tables []uint32) (survey.Disk, error) {
	stats, err := n.engine.Stats(tables)
	disk := survey.Disk{Bytes: map[uint32]uint64{}, Full: n.engine.DiskShortfall() > 0}
	for id, t := range stats.Tables {
		disk.Bytes[id] = t.Bytes + t.Unflushed
	}
	return disk, err
}

// undoable lists the tables that are kept for undo, the newest first.
func undoable(v *schema.View) []*schema.TableView {
	return slices.DeleteFunc(offline(v), func(t *schema.TableView) bool { return !t.Undoable() })
}

// expirer ends undo windows. It belongs to its job's goroutine.
//
// Two clocks must say that a window has ended, and then the clocks of most voters must agree.
// The two are this node's and a peer's, as for retention; or this node's wall clock and its
// monotonic one, which is what a cluster of one node has.
type expirer struct {
	n    *Node
	seen map[undoWindow]time.Time // when this process first saw each, by the monotonic clock
}

type undoWindow struct {
	table uint32
	since int64
}

func (e *expirer) step(ctx context.Context) (idle bool, err error) {
	n := e.n
	var confirmed, latest time.Time
	if passed := n.clock.Confirmed(); passed != 0 && time.Since(n.started) >= floorsAfter {
		confirmed = passed.Time()
	}
	var due []uint32
	seen := map[undoWindow]time.Time{}
	for _, t := range undoable(n.View()) {
		since, until := t.Offline.Since, t.Offline.Until
		window := undoWindow{t.ID, since.Unix()}
		first, known := e.seen[window]
		if !known {
			first = time.Now()
		}
		seen[window] = first
		watched := time.Since(first) >= until.Sub(since) && !until.After(n.wall.Now())
		if watched || !until.After(confirmed) {
			due = append(due, t.ID)
			latest = slices.MaxFunc([]time.Time{latest, until}, time.Time.Compare)
		}
	}
	e.seen = seen
	if len(due) == 0 {
		return true, nil
	}
	err = n.catalog.Expire(ctx, due, latest)
	if errors.As(err, new(*document.ClockError)) && time.Since(latest) < n.cfg.Clock.MaxSkew {
		return true, nil // the others' clocks are a little behind
	}
	return true, err
}

// diskRelief ends the undo window of tables that fill this node's disk. It belongs to its job's
// goroutine.
//
// Here one node's word does delete rows everywhere. It is limited to rows that a client has
// asked to delete, to tables that take room on this disk, and to as many as writes need.
type diskRelief struct {
	n    *Node
	last time.Time
}

func (r *diskRelief) step(ctx context.Context) (idle bool, err error) {
	n := r.n
	tables := undoable(n.View())
	if len(tables) == 0 || time.Since(r.last) < reclaimPause {
		return true, nil
	}
	shortfall := n.engine.DiskShortfall()
	if shortfall == 0 {
		return true, nil
	}
	ids := tableIDs(tables)
	slices.Reverse(ids)
	disk, err := n.disk(ids)
	if err != nil {
		return true, err
	}
	ids = toFree(ids, disk.Bytes, shortfall)
	if len(ids) == 0 {
		return true, nil
	}
	_, err = n.catalog.Define(ctx, schema.Forget(ids...))
	if errors.As(err, new(*schema.NotFoundError)) {
		return true, nil // another node was first, or one was undropped
	}
	if err != nil {
		return true, fmt.Errorf("the disk is full, and dropped tables could not give way: %w", err)
	}
	r.last = time.Now()
	for _, t := range tables {
		if slices.Contains(ids, t.ID) {
			n.log.Warn("the disk is full: a dropped or truncated table gives way, and can no longer be undropped",
				"table", t.ClientName(), "id", t.ID, "bytes", disk.Bytes[t.ID])
		}
	}
	return true, nil
}

// toFree chooses tables that free enough bytes together, or all that free any. It prefers those
// that come first, and spares each that the others make up for.
func toFree(ids []uint32, bytes map[uint32]uint64, enough uint64) (chosen []uint32) {
	var sum uint64
	for _, id := range ids {
		sum += bytes[id]
	}
	for _, id := range slices.Backward(ids) {
		if bytes[id] == 0 || sum-bytes[id] >= enough {
			sum -= bytes[id]
			continue
		}
		chosen = append(chosen, id)
	}
	return chosen
}

func tableIDs(tables []*schema.TableView) []uint32 {
	ids := make([]uint32, len(tables))
	for i, t := range tables {
		ids[i] = t.ID
	}
	return ids
}
