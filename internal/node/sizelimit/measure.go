package sizelimit

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// samplesNeeded is how many measurements in a row must find a disk over a limit. A measurement is no
// snapshot, and Pebble notices a deletion late.
const samplesNeeded = 3

// workingSpaceMax limits the transient space that windows make room for. A small node's logs need no
// more, and a large node's reserve covers the rest. So hints and long scans cost few windows.
const workingSpaceMax = 256 << 20

// samples has the used bytes of the last measurements at one catalog version.
type samples struct {
	version schema.Version
	used    []uint64
}

// confirm adds a measurement, and returns how many bytes the last measurements have all found in
// use. That is 0 until there are enough of them.
func (s *samples) confirm(d disk) (used uint64) {
	if s.version != d.Version {
		*s = samples{version: d.Version}
	}
	s.used = append(s.used, d.Used)
	if len(s.used) < samplesNeeded {
		return 0
	}
	s.used = s.used[len(s.used)-samplesNeeded:]
	return slices.Min(s.used)
}

// sample measures this node's disk for some tables. Each stage costs more than the one before, and
// is left out if the disk is under all limits by then.
func (l *Limiter) sample(ctx context.Context, v *schema.View, tables []*schema.Table) (measurement, error) {
	m, err := l.measureVolume(v)
	exceeded := func(t *schema.Table) bool { return m.over(t.SizeLimit.Percent) }
	if err != nil || !slices.ContainsFunc(tables, exceeded) {
		return m, err
	}
	// Only a new catalog version removes windows, tables or ranges.
	flush := l.flushed != v.Version && l.env.CleanedUp(v)
	if flush {
		l.flushed = v.Version
	}
	m, err = l.measureUse(ctx, v, flush)
	if err != nil || !slices.ContainsFunc(tables, exceeded) {
		return m, err
	}
	m.Windows, err = l.measureWindows(idsOf(tables))
	return m, err
}

// measureVolume counts all bytes that are not free, except for temporary files: a read must cost no window.
func (l *Limiter) measureVolume(v *schema.View) (measurement, error) {
	stores, err := storeBytes(l.env.FS, l.env.DataDir)
	if err != nil {
		return measurement{}, err
	}
	temporary := l.env.Temporary()
	volume, err := l.env.Store.Disk.Usage()
	volume.Free += uint64(max(temporary, l.env.Temporary())) // a file may have grown or gone meanwhile
	return measurement{
		disk: disk{Version: v.Version, Total: volume.Total, Used: volume.Total - min(volume.Total, volume.Free), Reserve: volume.Reserve},
		room: int64(volume.Free + stores),
		full: volume.Full,
	}, err
}

// measureUse leaves out the space that comes back without another drop.
//
// Bytes are first deleted, then transient, and then free. They are measured in that order, so bytes
// that move on meanwhile are left out twice, and never count as used.
func (l *Limiter) measureUse(ctx context.Context, v *schema.View, flush bool) (measurement, error) {
	deleted, err := l.measureDeleted(v)
	if err != nil {
		return measurement{}, err
	}
	transient, err := l.env.Store.Estimator.TransientBytes(ctx, flush)
	if err != nil {
		return measurement{}, err
	}
	m, err := l.measureVolume(v)
	m.Used -= min(m.Used, deleted+transient)
	m.transient, m.deleted = transient, deleted
	return m, err
}

// measureDeleted adds up what files have of dropped windows, and of the tables that are kept for
// undo: live rows must not give way to rows that a client has deleted.
func (l *Limiter) measureDeleted(v *schema.View) (total uint64, err error) {
	var undoable []uint32
	for _, t := range v.Tables() {
		switch {
		case t.Undoable() && !t.Merging():
			undoable = append(undoable, t.ID)
		case t.Floor > 0:
			dropped, err := l.env.Store.Estimator.BytesBelow(t.ID, t.Floor)
			if err != nil {
				return 0, err
			}
			total += dropped
		}
	}
	stats, err := l.env.Store.Estimator.Stats(undoable)
	for _, t := range stats.Tables {
		total += t.Bytes
	}
	return total, err
}

func (l *Limiter) measureWindows(tables []uint32) (_ map[uint32]map[uint32]uint64, err error) {
	sizes := map[uint32]map[uint32]uint64{}
	for _, id := range tables {
		if sizes[id], err = l.env.Store.Estimator.WindowBytes(id); err != nil {
			return nil, err
		}
	}
	return sizes, nil
}

// limited lists the online tables that have a size limit, in force or suspended.
func limited(s *schema.Schema) (tables []*schema.Table) {
	for _, t := range s.Tables {
		if t.Offline == nil && t.SizeLimit.IsSet() {
			tables = append(tables, t)
		}
	}
	return tables
}

func idsOf(tables []*schema.Table) (ids []uint32) {
	for _, t := range tables {
		ids = append(ids, t.ID)
	}
	return ids
}
