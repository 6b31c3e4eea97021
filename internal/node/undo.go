package node

import (
	"github.com/dunlindb/dunlin/internal/node/undo"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

func (n *Node) newUndo() *undo.Policy {
	return undo.New(undo.Env{
		Window: n.cfg.UndoWindow, MaxSkew: n.cfg.Clock.MaxSkew, Catalog: n.catalog,
		Now: n.wall.Now, Median: n.fitness.Median, Lead: n.clock.Lead, Passed: n.fitness.Passed,
		FullVolume: n.fullVolume, TransientBytes: n.engine.Estimator.TransientBytes, TableBytes: n.tableBytes,
		Disks: n.survey.Disks, Examine: n.Reporter.Examine, Coordinator: n.coordinator,
		Panics: n.panics, Logger: n.log,
	})
}

// fullVolume is undo.Env.FullVolume.
func (n *Node) fullVolume() undo.Volume {
	// With no space at all, this node could not drop a table. Ending an undo for it would free nothing.
	if n.engine.Disk.Shortfall() == 0 || n.space.Check() != nil {
		return undo.Volume{}
	}
	usage, _ := n.engine.Disk.Usage() // a disk that cannot be measured is not full
	return undo.Volume{Free: usage.Free, Reserve: usage.Reserve}
}

// tableBytes estimates what this node stores of some tables.
func (n *Node) tableBytes(tables []uint32) (map[uint32]uint64, error) {
	stats, err := n.engine.Estimator.Stats(tables)
	bytes := map[uint32]uint64{}
	for id, t := range stats.Tables {
		bytes[id] = t.Bytes + t.Unflushed
	}
	return bytes, err
}

// disk answers a member's survey of some tables.
func (n *Node) disk(tables []uint32) (survey.Disk, error) {
	bytes, err := n.tableBytes(tables)
	if err != nil {
		return survey.Disk{}, err
	}
	full, err := n.Undo.WouldGiveWay(tables)
	short := n.fullVolume() != undo.Volume{}
	return survey.Disk{Bytes: bytes, Full: full, Short: short, Undelivered: n.custody.Undelivered()}, err
}
