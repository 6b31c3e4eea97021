package membership

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// table is who is alive and what they told of themselves. memberlist calls its
// Notify methods with its own locks held, so they only take notes.
type table struct {
	self    uuid.UUID
	cluster uuid.UUID
	metrics *metrics
	changed chan struct{} // signal: take has something

	// statuses is a copy of the entries' statuses, which is never changed. Each request reads it, without a lock.
	statuses atomic.Pointer[map[uuid.UUID]Status]

	mu       sync.Mutex // guards the fields below
	entries  map[uuid.UUID]*entry
	liveness bool // an entry's Alive changed since the last take
}

type entry struct {
	status Status
	notice Notice
	known  bool // notice was heard
	fresh  bool // notice was not taken yet

	previous  uuid.UUID // the node's start before that of notice
	restarted time.Time // when notice first had another start
}

// echoWindow is how long after a restart a death is taken to be about the start before. A new
// start counts its incarnation from zero, so until it has refuted the old one's death, late copies
// of that message are accepted against it. Detecting a real death takes longer than this.
const echoWindow = 4 * time.Second

// deadStart is the start that a death at a given time is about.
func (e *entry) deadStart(now time.Time) uuid.UUID {
	if e.previous != uuid.Nil && now.Sub(e.restarted) < echoWindow {
		return e.previous
	}
	return e.notice.Start
}

// nodeNotice is a notice on its way to the callback.
type nodeNotice struct {
	node   uuid.UUID
	notice Notice
}

func newTable(self, cluster uuid.UUID, m *metrics) *table {
	return &table{
		self: self, cluster: cluster, metrics: m,
		changed: make(chan struct{}, 1), entries: make(map[uuid.UUID]*entry),
	}
}

func (t *table) status(id uuid.UUID) Status {
	if statuses := t.statuses.Load(); statuses != nil {
		return (*statuses)[id]
	}
	return Status{}
}

// publishStatuses follows each change of a status. The caller holds mu.
func (t *table) publishStatuses() {
	statuses := make(map[uuid.UUID]Status, len(t.entries))
	for id, e := range t.entries {
		statuses[id] = e.status
	}
	t.statuses.Store(&statuses)
}

// forgetLiving makes the live nodes unknown, not dead. A new memberlist knows none of them, and only
// peers that are not alive are joined.
func (t *table) forgetLiving() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		if e.status.Alive {
			e.status = Status{}
			t.metrics.alive.Dec()
		}
	}
	t.publishStatuses()
}

// take returns what changed since the last call.
func (t *table) take() (liveness bool, notices []nodeNotice) {
	t.mu.Lock()
	defer t.mu.Unlock()
	liveness, t.liveness = t.liveness, false
	for id, e := range t.entries {
		if e.fresh {
			e.fresh = false
			notices = append(notices, nodeNotice{id, e.notice})
		}
	}
	return liveness, notices
}

// NotifyAlive refuses nodes that are not of this cluster.
func (t *table) NotifyAlive(n *memberlist.Node) error {
	if _, err := uuid.Parse(n.Name); err != nil {
		t.metrics.refused.WithLabelValues("node", "name").Inc()
		return fmt.Errorf("node name %.64q is not a UUID", n.Name)
	}
	if _, err := parseMeta(n.Meta, t.cluster); err != nil {
		t.metrics.refused.WithLabelValues("node", "meta").Inc()
		return err
	}
	return nil
}

// NotifyJoin notes that a node is alive.
func (t *table) NotifyJoin(n *memberlist.Node) { t.note(n, true) }

// NotifyUpdate notes that a node told another notice.
func (t *table) NotifyUpdate(n *memberlist.Node) { t.note(n, true) }

// NotifyLeave notes that a node is dead or has left.
func (t *table) NotifyLeave(n *memberlist.Node) { t.note(n, false) }

func (t *table) note(n *memberlist.Node, alive bool) {
	id, err := uuid.Parse(n.Name)
	if err != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[id]
	if e == nil {
		e = &entry{}
		t.entries[id] = e
	}
	if e.status.Alive != alive {
		e.status = Status{Alive: alive, Since: time.Now()}
		if !alive {
			e.status.Start = e.deadStart(e.status.Since)
		}
		t.publishStatuses()
		t.liveness = true
		t.countTransition(alive)
	}
	if f, err := parseMeta(n.Meta, t.cluster); err == nil && alive && (!e.known || f != e.notice) {
		if f.Start != e.notice.Start {
			e.previous, e.restarted = e.notice.Start, time.Now()
		}
		e.notice, e.known, e.fresh = f, true, id != t.self
	}
	conc.Signal(t.changed)
}

func (t *table) countTransition(alive bool) {
	if alive {
		t.metrics.alive.Inc()
		t.metrics.transitions.WithLabelValues("alive").Inc()
		return
	}
	t.metrics.alive.Dec()
	t.metrics.transitions.WithLabelValues("dead").Inc()
}
