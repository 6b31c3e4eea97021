package coordinator

import (
	"context"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/token"
)

// runAt is run for a consistency level. Names are not versioned, so their union is their merge:
// it asks every reachable replica about all its ranges, and returns once each range has enough
// responses.
func (l *lister) runAt(ctx context.Context, level quorum.Level) error {
	sets, err := l.setsAt(level)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for node := range l.nodes {
		l.send(ctx, node, l.nodes[node].ranges)
	}
	waiting := l.open
	responded := make([]quorum.Replicas, token.Ranges)
	for pending := len(l.nodes); !waiting.Empty(); pending-- {
		if pending == 0 {
			return l.tooFewResponses(waiting, sets, responded)
		}
		select {
		case r := <-l.replies:
			l.hear(&r)
			if r.err != nil {
				continue
			}
			var reached token.Set
			for id := range r.ranges.Without(r.answer.Missing).All() {
				responded[id].Add(l.replicaIndex(r.node, id))
				if sets[id].Reached(responded[id]) {
					reached.Add(id)
				}
			}
			waiting = waiting.Without(reached)
		case <-ctx.Done():
			id := firstRange(waiting)
			return sets[id].Timeout(responded[id], false)
		}
	}
	return nil
}

// setsAt returns what a level asks of each range, and makes all replicas that count the sources.
func (l *lister) setsAt(level quorum.Level) (sets []quorum.Sets, err error) {
	sets = make([]quorum.Sets, token.Ranges)
	at := *l.need
	for at.Range = range l.open.All() {
		if sets[at.Range], err = level.Reads(nil, &at); err != nil {
			return nil, err
		}
	}
	l.nodes, err = l.c.sourcesAt(level, at, l.open)
	return sets, err
}

// replicaIndex is the position of a source among the replicas of a range.
func (l *lister) replicaIndex(node int, id token.RangeID) int {
	ring := l.need.Ring
	for i, member := range ring.Writers(l.need.Placement, id) {
		if ring.Member(member).ID == l.nodes[node].id {
			return i
		}
	}
	panic("coordinator: a source is not a replica of its range")
}

func (l *lister) tooFewResponses(waiting token.Set, sets []quorum.Sets, responded []quorum.Replicas) error {
	id := firstRange(waiting)
	err := sets[id].Unavailable(responded[id])
	if l.last != nil {
		err.Sent = true
		err.Detail = verdictOf(l.last).Detail
	}
	return err
}

func firstRange(ranges token.Set) token.RangeID {
	for id := range ranges.All() {
		return id
	}
	return 0
}
