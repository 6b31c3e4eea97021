package node

import (
	"cmp"
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/topology"
	"github.com/dunlindb/dunlin/storage"
)

// Status is what the admin port shows of this node and its cluster.
func (n *Node) Status() (admin.Status, error) {
	reasons := n.Readiness.Unready()
	s := admin.Status{
		Node: n.Self().String(), Version: n.cfg.Version, Boot: n.engine.Identity().Boot,
		UptimeSeconds: time.Since(n.started).Seconds(), Ready: len(reasons) == 0, Unready: reasons,
	}
	v := n.View()
	sizes, current, err := n.figures.status.Get(func() (statusSizes, error) { return n.measureSizes(v) })
	if err != nil {
		return s, err
	}
	s.Storage = admin.Storage{Bytes: sizes.Bytes, RowsEstimate: sizes.rows}
	if !current {
		s.Warnings = append(s.Warnings, "this node's disk does not respond in time: the sizes of its tables are those of the last status, or 0")
	}
	if v == nil {
		return s, nil
	}
	doc := n.catalog.Document()
	s.Cluster, s.ClusterID, s.Generation = doc.Name, v.Cluster.String(), v.Version.Generation
	addHistory(&s, doc)
	s.ReplicationChanges = doc.ReplicationChanges(n.peers.AliveOrSelf)
	s.CatalogVersion, s.Protected = v.Version.Number, doc.Protected()
	if all := doc.Authorities.At(n.wall.Now()); len(all) > 1 {
		s.NextCA = new(all[1].From)
	}
	s.FeatureLevel = int(v.Features)
	s.SupportedFeatureLevel = int(schema.NewestFeatureLevel())
	for _, few := range doc.Shortages(false) {
		s.Warnings = append(s.Warnings, few.String())
	}
	if lost := n.insecurity(); lost != "" {
		s.Warnings = append(s.Warnings, lost)
	}
	s.RangesWithoutQuorum = n.peers.RangesWithoutQuorum()
	keyspaces, placements := topology.Keyspaces(doc, v)
	s.Keyspaces = keyspaces
	s.Members = n.memberStatus(v, placements)
	s.Tables = n.tableStatus(v, sizes.Stats)
	return s, nil
}

// addHistory adds who was removed and is to be replaced, and what was given up for lost.
func addHistory(s *admin.Status, doc *document.Document) {
	if doc.Replacing != nil {
		s.Replacing = doc.Replacing.String()
	}
	for _, r := range doc.Removed {
		s.Removed = append(s.Removed, admin.Removed{ID: r.ID.String(), Kind: r.Kind, CatalogVersion: r.Version})
	}
	for _, r := range doc.Recoveries {
		row := admin.Recovery{Generation: r.Generation, At: r.At, By: r.By.String(), Reason: r.Reason}
		for _, id := range r.Survivors {
			row.Survivors = append(row.Survivors, id.String())
		}
		s.Recoveries = append(s.Recoveries, row)
	}
}

// statusSizes is the part of a status that the stores must be asked for.
type statusSizes struct {
	storage.Stats
	rows uint64
}

// measureSizes covers the online tables of v, which may be nil.
func (n *Node) measureSizes(v *schema.View) (statusSizes, error) {
	var ids []uint32
	if v != nil {
		for _, t := range v.OnlineTables() {
			ids = append(ids, t.ID)
		}
	}
	stats, err := n.engine.Estimator.Stats(ids)
	if err != nil {
		return statusSizes{}, err
	}
	rows, err := n.engine.Estimator.RowsEstimate()
	return statusSizes{Stats: stats, rows: rows}, err
}

func (n *Node) memberStatus(v *schema.View, placements []int) []admin.Member {
	owned, held := topology.Shares(v.Ring, placements...)
	var all []admin.Member
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		row := admin.Member{
			ID: m.ID.String(), HTTP: m.HTTP, Internode: m.Internode, Gossip: m.Gossip, Admin: m.Admin,
			Zone: m.Zone, Datacenter: m.Datacenter, State: string(m.State), Voter: m.Voter,
			RangesOwned: owned[i], ReplicasHeld: held[i],
		}
		if m.ID == n.Self() {
			row.Self, row.Alive = true, true
		} else {
			row.Alive = n.peers.Alive(m.ID)
		}
		if s := n.peers.Gossiped(m.ID); !s.Since.IsZero() && (s.Alive == row.Alive || row.Self) {
			row.Since = &s.Since // gossip lags behind transport: until it agrees there is no time to tell
		}
		all = append(all, row)
	}
	for _, p := range n.transport.Status() {
		for i := range all {
			if all[i].ID == p.ID.String() && !all[i].Self && p.Err != nil {
				all[i].Detail = p.Err.Error()
			}
		}
	}
	return all
}

func (n *Node) tableStatus(v *schema.View, stats storage.Stats) []admin.Table {
	var all []admin.Table
	for _, t := range v.OnlineTables() {
		size := stats.Tables[t.ID]
		row := admin.Table{
			Name: t.Keyspace + "." + t.Name, Bytes: size.Bytes + size.Unflushed, Windows: size.Windows,
			WindowSeconds:    int64(time.Duration(t.Window) / time.Second),
			RetentionSeconds: int64(t.RetentionPeriod().Duration() / time.Second),
			Sloppy:           t.Sloppy, ReadRepair: string(cmp.Or(t.ReadRepair, schema.RepairBlocking)),
		}
		row.RetentionSuspended = t.RetentionSuspended()
		row.SizeLimit = n.sizeLimiter.Status(t.Table)
		written, read := n.metrics.tables.Table(t.ID).Rows()
		row.Coordinated = admin.RowCounts{Written: written, Read: read}
		if t.Cutoff() > 0 {
			floor := t.Shape.WindowStart(t.Cutoff())
			row.Floor = &floor
		}
		if t.Reopening(n.wall.Now()) {
			row.Reopening = true
			row.ReopeningWaitsFor = n.reopener.Obstacle(v)
		}
		all = append(all, row)
	}
	return all
}

// SetTable changes settings of a table, and drops at once what a new retention no
// longer keeps, unless the time is in doubt.
func (n *Node) SetTable(ctx context.Context, table string, change schema.Settings) error {
	if err := n.catalog.SetTable(ctx, table, change); err != nil {
		return err
	}
	_, err := n.advanceFloors(ctx)
	return err
}
