package planning

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
)

// Forecast is what a change of replication that may be queued is expected to do.
type Forecast struct {
	rebalance.Outline // of all its steps
	Steps             []client.Replication
	Queued            bool // it, or a later step of it, waits in the queue
	Known             bool // it was asked for before
	Warnings          []string
}

// Replication forecasts a request of that kind. The error is document.ErrUnchanged if the keyspace
// has the replication. Other keyspaces in the queue are left out: they hardly change what moves.
func (p Plan) Replication(r *client.ChangeRequest) (f Forecast, err error) {
	d, err := p.Document.Begin(r, p.Alive)
	f.Known = errors.Is(err, document.ErrQueued) || errors.Is(err, document.ErrUnderway)
	switch {
	case f.Known:
		d = p.Document.Clone()
	case err != nil:
		return f, err
	}
	k := *d.Schema.Keyspace(r.Keyspace)
	f.Queued = k.Queued != nil
	if was := p.Document.Schema.Keyspace(r.Keyspace); was.Queued != nil && !was.Target().Equal(k.Target()) {
		f.warn("this takes the place of the queued change of keyspace %s to %s", k.Name, document.Shown(was.Target()))
	}
	if f.Queued && k.Replication.Next == nil {
		f.warn("the change is queued: keyspace %s keeps the replication %s until its turn comes", k.Name, document.Shown(k.Replication))
	}
	// A request that begins a change without a next replication places missing replicas.
	own := k.Replication.Next != nil || p.Document.Layout.Change == nil
	if d, err = f.follow(d, k.Name, own); err != nil {
		f.warn("what will move is not known yet: %v", err)
	}
	for _, few := range d.Shortages(true) {
		f.warn("%s", few)
	}
	if len(f.Steps) < 2 {
		f.Steps = nil
		return f, nil
	}
	var names []string
	for _, step := range f.Steps {
		names = append(names, step.String())
	}
	f.warn("the change takes %d steps, which the cluster makes by itself: to %s", len(names), strings.Join(names, ", then to "))
	return f, nil
}

// follow carries out the change in progress, and then the queued steps of a keyspace. own says
// that the change in progress is the keyspace's.
func (f *Forecast) follow(d document.Document, keyspace string, own bool) (_ document.Document, err error) {
	d.EndReplacing() // the new node takes over the same ranges
	d.Schema.Keyspaces = slices.Clone(d.Schema.Keyspaces)
	for i := range d.Schema.Keyspaces {
		if k := &d.Schema.Keyspaces[i]; k.Name != keyspace {
			k.Queued = nil
		}
	}
	for ; d.Layout.Change != nil || d.QueueDue(document.Everybody); own = true {
		if d.Layout.Change == nil {
			if d, err = d.BeginQueued(document.Everybody); err != nil {
				return d, err
			}
			continue
		}
		if next := d.Schema.Keyspace(keyspace).Replication.Next; next != nil {
			f.Steps = append(f.Steps, document.Shown(*next))
		}
		moved := &f.Outline
		if !own {
			moved = &rebalance.Outline{}
		}
		if d, err = carryOut(d, moved); err != nil {
			return d, err
		}
	}
	if q := d.Schema.Keyspace(keyspace).Queued; q != nil {
		return d, errors.New(q.Blocked)
	}
	return d, nil
}

func (f *Forecast) warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}
