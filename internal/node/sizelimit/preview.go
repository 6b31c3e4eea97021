package sizelimit

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Preview works out what a table's limit would drop if a document had the next schema. It goes by this
// node's clock, and lists the windows even during a pause, so that it does not show too little.
// So it does during a stop, which setting the limit ends.
func (l *Limiter) Preview(ctx context.Context, doc *document.Document, next schema.Schema, table uint32) (*client.SizeLimitPlan, error) {
	v := l.env.Catalog.View()
	s := situation{tables: limited(&next), members: v.Ring.Members(), passed: l.env.Now()}
	shown := &client.SizeLimitPlan{Disks: []client.LimitedDisk{}, Windows: []client.LostWindow{}}
	for _, reply := range l.ask(ctx, v, request{Preview: idsOf(s.tables)}) {
		d, err := reply.Get()
		if err != nil || d.Total == 0 {
			shown.MembersMissing++
			continue
		}
		s.disks = append(s.disks, d)
		shown.Disks = append(shown.Disks, client.LimitedDisk{Node: reply.Member.String(), TotalBytes: d.Total, UsedBytes: d.Used, ReserveBytes: d.Reserve})
	}
	p := decide(s)
	after, err := raiseCutoffs(p.drops, s.passed)(next)
	if err != nil {
		return nil, err
	}
	t := after.Table(table)
	shown.SizeLimit = describe(t, s.passed)
	shown.WindowSeconds = int64(t.Window.Duration().Seconds())
	shown.Obstacle = p.obstacle(t)
	shown.Stopped = slices.ContainsFunc(s.disks, func(d disk) bool { return d.Stopped })
	if shown.Stopped && len(p.drops) > 0 {
		shown.Obstacle = obstacleStopped
	}
	p.listDrops(shown, t)
	if len(shown.Windows) == 0 {
		return shown, nil
	}
	shown.Pause = pause(doc, l.env.Passed())
	if t.Identity() == schema.EventsTable {
		shown.GroupsAtRisk = l.env.Groups.AtRisk(ctx, "", shown.Before, nil)
	}
	return shown, nil
}

// listDrops adds a table's dropped windows to its preview, and the names of the other tables that lose any.
func (p *plan) listDrops(to *client.SizeLimitPlan, t *schema.Table) {
	shape := t.Shape()
	for _, w := range p.drops {
		if w.table.ID != t.ID {
			to.OtherTables = append(to.OtherTables, w.table.FullName())
			continue
		}
		lost := client.LostWindow{Start: shape.WindowStart(w.number).UTC(), End: shape.WindowStart(w.number + 1).UTC()}
		for _, l := range p.loads {
			lost.Bytes += l.Windows[t.ID][w.number]
		}
		to.Windows = append(to.Windows, lost)
		to.Bytes += lost.Bytes
		to.Before = lost.End
	}
	slices.Sort(to.OtherTables)
	to.OtherTables = slices.Compact(to.OtherTables)
}

func (l *Limiter) respondToPreview(ctx context.Context, tables []uint32) ([]byte, error) {
	m, err := l.measureUse(ctx, l.env.Catalog.View(), true)
	if err != nil {
		return nil, err
	}
	d := m.disk
	d.Working, d.Stopped = min(m.transient, workingSpaceMax), l.Stopped()
	if d.Windows, err = l.measureWindows(tables); err != nil {
		return nil, err
	}
	return json.Marshal(d)
}
