package catalog

import (
	"fmt"
	"slices"
	"sync"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// proposal is a change that somebody waits for.
type proposal struct {
	change func(document.Document) (document.Document, error)
	passed hlc.Timestamp
	done   chan error // has a place for its result
	// raisesLevel marks the only change that is proposed below schema.OldestFeatureLevel.
	raisesLevel bool
	// undated marks a change that is proposed also during a hold of the node's clock.
	undated bool

	// drafts have the change, and were made for one version. Another node may have had one of
	// them decided. They belong to who holds Proposer.proposing.
	drafts  []uuid.UUID
	version uint64
}

func newProposal(passed hlc.Timestamp, change func(document.Document) (document.Document, error)) *proposal {
	return &proposal{change: change, passed: passed, done: make(chan error, 1)}
}

// errApplied is the ErrUnchanged of a change that was decided by the ballot of another node.
var errApplied = fmt.Errorf("%w: the change was already applied", document.ErrUnchanged)

// missed returns errApplied if the change was decided already, unknown to this node. Made once more it
// could undo what others have built on it: drop a table that has the name by now.
func (p *proposal) missed(cur *document.Document) error {
	drafted := func(id uuid.UUID) bool { return slices.Contains(p.drafts, id) }
	switch {
	case len(p.drafts) == 0 || cur.Number < p.version:
		return nil
	case drafted(cur.Proposal) || slices.ContainsFunc(cur.Earlier, drafted):
		return errApplied
	case cur.Number > p.version+document.EarlierMax:
		return document.Conflictf("the outcome of the change is unknown, because many other changes were made meanwhile: check whether it took effect, and repeat it if not")
	}
	p.drafts = nil
	return nil
}

// drafted notes that a draft has the change.
func (p *proposal) drafted(d *document.Document) {
	p.drafts, p.version = append(p.drafts, d.Proposal), d.Number
}

// combinedMax bounds the changes that are decided together.
const combinedMax = 64

// proposalQueue has the changes that callers of Propose wait for, in order.
type proposalQueue struct {
	mu  sync.Mutex // guards all
	all []*proposal
}

func (q *proposalQueue) add(p *proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.all = append(q.all, p)
}

func (q *proposalQueue) remove(p *proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.all = slices.DeleteFunc(q.all, func(o *proposal) bool { return o == p })
}

// behind lists the changes that may be decided together with one. What is right only once a
// time has passed is decided alone: voters may not think so yet.
func (q *proposalQueue) behind(own *proposal) (others []*proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.all {
		if p != own && p.passed == 0 && own.passed == 0 && len(p.done) == 0 && len(others) < combinedMax {
			others = append(others, p)
		}
	}
	return others
}
