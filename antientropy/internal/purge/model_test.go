package purge

import (
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// The model has two replicas of a value that is written at 1 and deleted at 2, and a member
// that holds nothing, by whose fence nodes join. All that can happen to them happens, in every
// order: groups arrive late or never, a deletion counts though it is only a hint, a reader
// repairs with what it saw long ago, comparisons take time, and a new node takes the place of
// a replica. What nodes know of each other is never old: that is when they dare most. They
// decide by the same code as a Keeper.
const (
	deletedAt = 1
)

// content is what a replica has of the value.
type content struct{ value, deletion bool }

// at is what counts of it at a horizon.
func (c content) at(horizon hlc.Timestamp) content {
	return content{c.value && !c.deletion, c.deletion && deletedAt > horizon}
}

// modelNode is a replica.
type modelNode struct {
	content
	progress
	fence, horizon hlc.Timestamp
	began          hlc.Timestamp // when it began to compare with the other one; 0: it does not
	earlier        bool          // ... which was in an earlier round
	ours, theirs   content       // what it has read of both
	compared       bool          // in this round
}

// world is a state of everything.
type world struct {
	now     hlc.Timestamp
	nodes   [2]modelNode
	way     [2]bool       // the deletion has not arrived yet
	hint    bool          // the first node keeps the deletion for the second, and it counts
	hints   hlc.Timestamp // no such hint was born up to then, or will be kept
	taken   bool          // the deletion was acknowledged
	read    hlc.Timestamp // when somebody read the value who did not see the deletion
	driver  hlc.Timestamp // the fence of the member without data
	changed bool          // a new node has taken the place of the second
}

// rule is one of those that keep what was deleted from coming back.
type rule string

const (
	refuse    rule = "what was born up to the fence is refused"
	keepHints rule = "fences stay below hints that count"
	compare   rule = "a round ends when everything was compared"
	afresh    rule = "by comparisons that began in it"
	allEqual  rule = "a horizon is equal on all members"
	wait      rule = "it is used when fences have passed the time when it was found"
	allFences rule = "those of all members"
	skewed    rule = "and the skew of clocks"
	joinFence rule = "nodes that join begin with a fence"
)

// model looks at every state that can be reached without a rule.
type model struct {
	without rule
	end     hlc.Timestamp
	skew    hlc.Timestamp // of a reader's clock, which is ahead
	seed    maphash.Seed
	seen    map[uint64]struct{}
	purged  bool // somewhere nothing is left of the value and its deletion
}

// comesBack reports whether there is the value, and nowhere its deletion, which was acknowledged.
func (w *world) comesBack() bool {
	a, b := &w.nodes[0], &w.nodes[1]
	return w.taken && (a.value || b.value) && !a.deletion && !b.deletion && !w.hint
}

// visit looks at all that follows from a state. It returns how the value has come back, the last event first.
func (m *model) visit(w world) (path []string) {
	key := maphash.Comparable(m.seed, w)
	if _, known := m.seen[key]; known {
		return nil
	}
	m.seen[key] = struct{}{}
	if w.comesBack() {
		return []string{"it is back"}
	}
	m.purged = m.purged || w.taken && !w.hint && w.nodes[0].content == content{} && w.nodes[1].content == content{}
	try := func(what string, next world) {
		if path == nil && next != w {
			if path = m.visit(next); path != nil {
				path = append(path, fmt.Sprintf("%d: %s", w.now, what))
			}
		}
	}
	if next := w; w.now < m.end {
		next.now++
		try("time goes on", next)
	}
	m.groups(w, try)
	for i := range w.nodes {
		m.background(w, i, try)
	}
	if next := w; w.driver < w.hints {
		next.driver = w.hints
		try("the member without data raises its fence", next)
	}
	if !w.changed && !w.hint {
		try("a new node takes the place of the second", m.join(w))
	}
	return path
}

// apply stores something at a node, if its fence lets it.
func (m *model) apply(n *modelNode, born hlc.Timestamp, c content) bool {
	if born <= n.fence && m.without != refuse {
		return false
	}
	n.content = content{n.value || c.value, n.deletion || c.deletion}
	return true
}

// groups are those of clients and readers.
func (m *model) groups(w world, try func(string, world)) {
	for i := range w.nodes {
		if next := w; w.way[i] {
			next.way[i] = false
			next.taken = m.apply(&next.nodes[i], deletedAt, content{deletion: true}) || w.taken
			try(fmt.Sprintf("node %d gets the deletion", i), next)
		}
		if next := w; w.read == 0 && w.nodes[i].at(0).value {
			next.read = w.now + m.skew
			try(fmt.Sprintf("somebody reads node %d", i), next)
		}
		if next := w; w.read > 0 && m.apply(&next.nodes[i], w.read, content{value: true}) {
			try(fmt.Sprintf("the reader repairs node %d", i), next)
		}
	}
	if next := w; w.way[1] && deletedAt > w.hints {
		next.way[1], next.hint, next.taken = false, true, true
		try("the deletion is kept as a hint for node 1", next)
	}
	if next := w; w.hint {
		next.hint = false
		m.apply(&next.nodes[1], deletedAt, content{deletion: true})
		try("the hint is replayed", next)
	}
}

// background is what a node does by itself.
func (m *model) background(w world, i int, try func(string, world)) {
	next := w
	m.step(&next, &next.nodes[i], &next.nodes[1-i])
	try(fmt.Sprintf("node %d takes a step", i), next)
	next = w
	if n, other := &next.nodes[i], &next.nodes[1-i]; n.began > 0 {
		m.compare(n, other)
		try(fmt.Sprintf("node %d has compared", i), next)
	} else {
		horizon := max(n.horizon, other.horizon)
		n.began, n.ours, n.theirs = w.now, n.at(horizon), other.at(horizon)
		try(fmt.Sprintf("node %d begins to compare", i), next)
	}
	if next = w; w.nodes[i].deletion && deletedAt <= w.nodes[i].horizon {
		next.nodes[i].content = content{}
		try(fmt.Sprintf("node %d purges", i), next)
	}
}

// step is a Keeper's: it hears how far the others are, and goes as far.
func (m *model) step(w *world, n, other *modelNode) {
	switch {
	case !w.hint || m.without == keepHints:
		w.hints = w.now
	case w.hints < deletedAt:
		w.hints = min(w.now, deletedAt-1)
	}
	n.fence = max(n.fence, w.hints)
	if n.compared || m.without == compare {
		n.progress.compared(n.fence)
		n.compared, n.earlier = false, n.began > 0
	}
	equal, fence, later := min(n.equal, other.equal, w.driver), min(n.fence, other.fence, w.driver), w.now+m.skew
	switch m.without {
	case allEqual:
		equal = n.equal
	case allFences:
		fence = n.fence
	case skewed:
		later = w.now
	case wait:
		later = 0
	}
	if horizon, ok := n.reach(fence); ok {
		n.horizon = horizon
	} else if n.found == 0 && equal > n.horizon {
		n.find(equal, later)
	}
}

// compare ends a comparison of the two replicas, as they were seen at the larger of their horizons.
func (m *model) compare(n, other *modelNode) {
	if n.ours == n.theirs || m.apply(n, n.began, n.theirs) && m.apply(other, n.began, n.ours) {
		n.compared = n.compared || !n.earlier || m.without == afresh
	}
	n.began, n.earlier, n.ours, n.theirs = 0, false, content{}, content{}
}

// join has a new node take the place of the second, with what that one has. What was said of
// the replicas before is forgotten.
func (m *model) join(w world) world {
	n := &w.nodes[1]
	*n = modelNode{content: n.at(n.horizon), fence: w.driver}
	if m.without == joinFence {
		n.fence = 0
	}
	o := &w.nodes[0]
	*o = modelNode{content: o.content, progress: progress{round: o.round}, fence: o.fence, horizon: o.horizon}
	w.changed = true
	return w
}

// TestNothingComesBackInAnyOrder: with all rules no order of events brings a deleted value
// back, and some purge it. Without any one of them it comes back.
func TestNothingComesBackInAnyOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run looks for races; here one step follows another")
	}
	start := world{now: deletedAt, way: [2]bool{true, true}}
	start.nodes[0].value, start.nodes[1].value = true, true
	settled, joining := start, start
	settled.changed, settled.driver = true, math.MaxInt64 // nobody joins, and no other member counts
	joining.way[1] = false                                // the second replica misses the deletion
	for _, c := range []struct {
		without rule
		start   world
		skew    hlc.Timestamp
	}{
		{"", settled, 0}, {refuse, settled, 0}, {keepHints, settled, 0}, {compare, settled, 0}, {afresh, settled, 0}, {allEqual, settled, 0},
		{"", settled, 1}, {wait, settled, 1}, {skewed, settled, 1},
		{"", joining, 0}, {allFences, joining, 0}, {joinFence, joining, 0},
	} {
		m := model{without: c.without, end: 2, skew: c.skew, seed: maphash.MakeSeed(), seen: map[uint64]struct{}{}}
		path := m.visit(c.start)
		slices.Reverse(path)
		t.Logf("without %q: %d states, %d steps", c.without, len(m.seen), len(path))
		switch {
		case c.without == "" && path != nil:
			t.Errorf("it comes back:\n%s", strings.Join(path, "\n"))
		case c.without == "" && !m.purged:
			t.Error("nothing is ever purged")
		case c.without != "" && path == nil:
			t.Errorf("nothing comes back without the rule %q", c.without)
		}
	}
}
