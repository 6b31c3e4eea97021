package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// ListRequest asks for the names of a table's partitions, in the order of their bytes. The
// table has windows: others are not listed.
type ListRequest struct {
	Table *schema.TableView
	// Ranges are those whose partitions are wanted; empty: all.
	Ranges token.Set
	// Prefix begins all names that are wanted, and After is before all of them.
	Prefix, After []byte
	// Details asks for more than names.
	Details bool
	// MaxRows bounds the page; 0 is Config.PageRows, which also is the most.
	MaxRows int
	// Timeout counts from the call; 0 is Config.ReadTimeout.
	Timeout time.Duration
	// Level says how many replicas of each range must respond; nil is quorum.One. A partition
	// is listed if any of them has a visible row of it.
	Level *quorum.Level
}

func (r *ListRequest) level() quorum.Level {
	if r.Level == nil {
		return quorum.One
	}
	return *r.Level
}

// Listed is a partition in a page of names. Its outline is there if details were asked for.
type Listed struct {
	Name []byte
	wire.Outline
}

// ListResult is one page of names.
type ListResult struct {
	// Partitions are those that have a visible row on the replica that was asked. Where much was
	// deleted they may be few, or none, although there is a next page.
	Partitions []Listed
	// Next is the request's After for the next page; nil: there is none.
	Next  []byte
	Clock hlc.Timestamp // for the client's session token
}

// List returns a page of names. At level one, one live replica of each range is asked: as few
// nodes as hold all ranges. Errors: those of Read.
func (c *Coordinator) List(ctx context.Context, req *ListRequest) (*ListResult, error) {
	start := time.Now()
	result, err := c.list(ctx, req, start)
	c.observeRead(opList, req.level(), req.Table.ID, start, 0, err)
	if err != nil {
		return nil, err
	}
	return result, nil
}

func (c *Coordinator) list(ctx context.Context, req *ListRequest, start time.Time) (*ListResult, error) {
	view := c.env.View()
	if view == nil {
		return nil, ErrNoCatalog
	}
	if err := c.admission.BeginRead(); err != nil {
		return nil, err
	}
	defer c.admission.EndRead()
	ctx, cancel := context.WithDeadline(ctx, start.Add(c.readTimeout(ReadOptions{Timeout: req.Timeout})))
	defer cancel()
	for retried := false; ; retried = true {
		l, err := c.newLister(view, req)
		if err != nil {
			return nil, err
		}
		if req.level() == quorum.One {
			err = l.run(ctx)
		} else {
			err = l.runAt(ctx, req.level())
		}
		if err == nil {
			return l.result()
		}
		if retried || l.newest == 0 {
			return nil, err
		}
		newer, ok := c.newer(ctx, view, l.from, l.newest)
		if !ok {
			return nil, err
		}
		c.metrics.retries.WithLabelValues(opNames[opList]).Inc()
		view = newer
	}
}

// lister is one listing under one catalog view. It belongs to the goroutine of the request; one
// more for each node that is asked ends with the answer or with ctx.
type lister struct {
	c     *Coordinator
	wire  wire.ListRequest // what all questions share
	all   []source         // nearest first
	nodes []source         // the same, without the ranges that they were asked about
	open  token.Set        // ranges that nobody has answered for
	asked token.Set        // of them, those that a node is asked about that is not slow

	answers []wire.ListAnswer
	replies chan listReply
	last    error         // of a node
	newest  uint64        // the newest catalog version that a node told of
	from    ring.NodeID   // which node did
	need    *quorum.Place // of some range
}

// listReply is a node's answer.
type listReply struct {
	node   int
	ranges token.Set // that it was asked about
	answer wire.ListAnswer
	err    error
}

func (c *Coordinator) newLister(view *schema.View, req *ListRequest) (*lister, error) {
	t := view.Current(req.Table)
	if t == nil {
		return nil, &quorum.UnknownTableError{Table: req.Table.ID}
	}
	l := &lister{c: c, replies: make(chan listReply), open: token.AllRanges(), need: &quorum.Place{Ring: view.Ring, Placement: t.Placement, Self: c.env.Self}}
	l.wire = wire.ListRequest{
		Version: view.Version.Number, Table: t.ID, Prefix: req.Prefix, After: req.After, Details: req.Details,
		MaxRows: wire.AtMost(req.MaxRows, c.cfg.PageRows), Now: c.env.Clock.Physical().Unix(),
	}
	if !req.Ranges.Empty() {
		l.open = req.Ranges
	}
	var err error
	l.all, err = c.sources(*l.need, l.open)
	l.nodes = slices.Clone(l.all)
	return l, err
}

// sources returns the nodes that can be reached and may be read from, with those of some
// ranges that they have, nearest first.
func (c *Coordinator) sources(at quorum.Place, wanted token.Set) ([]source, error) {
	return c.sourcesAt(quorum.One, at, wanted)
}

// sourcesAt is sources for the replicas that count toward a level.
func (c *Coordinator) sourcesAt(level quorum.Level, at quorum.Place, wanted token.Set) (all []source, err error) {
	ranges := make([]token.Set, at.Ring.Members())
	sets := make(quorum.Sets, 0, 2)
	for at.Range = range wanted.All() {
		if sets, err = level.Reads(sets, &at); err != nil {
			return nil, err
		}
		writers := at.Ring.Writers(at.Placement, at.Range)
		for i := range sets.Members().All() {
			ranges[writers[i]].Add(at.Range)
		}
	}
	var self ring.Member
	if i, ok := at.Ring.Index(c.env.Self); ok {
		self = *at.Ring.Member(i)
	}
	now := time.Now()
	for i := range ranges {
		m := at.Ring.Member(uint16(i))
		if !ranges[i].Empty() && (m.ID == c.env.Self || c.env.Liveness.Reachable(m.ID)) {
			all = append(all, source{id: m.ID, ranges: ranges[i], distance: c.distance(&self, m, now)})
		}
	}
	slices.SortStableFunc(all, func(a, b source) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.step, b.step)) })
	return all, nil
}

// run asks until there is an answer for each range. A node that is slow is left to go on, and
// others are asked as well.
func (l *lister) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	delay := l.c.latencies.Hedge(operation{Table: l.wire.Table, Op: opList})
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for pending := 0; !l.open.Empty(); {
		if pending += l.ask(ctx); pending == 0 {
			if l.wire.Unread || l.last != nil {
				return l.unavailable()
			}
			// All replicas have answered, and none can read something. Its names are listed.
			l.wire.Unread, l.nodes = true, slices.Clone(l.all)
			continue
		}
		select {
		case r := <-l.replies:
			pending--
			l.hear(&r)
		case <-timer.C:
			l.asked = token.Set{}
			timer.Reset(delay)
		case <-ctx.Done():
			return &quorum.TimeoutError{Need: 1}
		}
	}
	return nil
}

// ask asks as few nodes as possible about the ranges that nobody is asked about.
func (l *lister) ask(ctx context.Context) (questions int) {
	left := l.open.Without(l.asked)
	for node, ranges := range cover(left, l.nodes) {
		if len(l.answers) > 0 || l.last != nil {
			l.c.metrics.hedges.WithLabelValues(opNames[opList], eventNames[failed]).Inc()
		}
		l.nodes[node].ranges, l.asked = l.nodes[node].ranges.Without(ranges), l.asked.Or(ranges)
		questions++
		l.send(ctx, node, ranges)
	}
	return questions
}

// send asks a node about some ranges. Its reply comes on l.replies.
func (l *lister) send(ctx context.Context, node int, ranges token.Set) {
	question, id, start := l.wire, l.nodes[node].id, time.Now()
	question.Ranges = ranges
	l.c.admission.BeginTask()
	go func() {
		defer l.c.admission.EndTask()
		a, err := l.c.env.Peers.List(ctx, id, &question)
		if err == nil {
			l.c.latencies.Observe(id, operation{Table: question.Table, Op: opList}, time.Since(start), time.Now())
		}
		select {
		case l.replies <- listReply{node: node, ranges: ranges, answer: a, err: err}:
		case <-ctx.Done():
		}
	}()
}

// hear takes up an answer. What it does not speak for is asked of others.
func (l *lister) hear(r *listReply) {
	missing := r.answer.Missing
	if r.err != nil {
		missing = r.ranges
		l.last = r.err
		l.c.latencies.Refused(l.nodes[r.node].id, time.Now())
		if v := verdictOf(r.err); v.Code == wire.StaleCatalog && v.Version > l.newest {
			l.newest, l.from = v.Version, l.nodes[r.node].id
		}
	} else {
		l.answers = append(l.answers, r.answer)
	}
	l.open = l.open.Without(r.ranges.Without(missing))
	l.asked = l.asked.Without(missing)
}

// unavailable says why a range has no answer.
func (l *lister) unavailable() error {
	for l.need.Range = range l.open.All() {
		if _, _, err := l.c.candidates(quorum.One, l.need); err != nil {
			return err
		}
	}
	err := &quorum.UnavailableError{Need: 1, Sent: true, Detail: fmt.Sprintf("part of range %d is unreadable, or not indexed yet", l.need.Range)}
	if l.last != nil {
		err.Detail = verdictOf(l.last).Detail
	}
	return err
}

// result merges the answers: what comes after the end of one of them may lack names.
func (l *lister) result() (*ListResult, error) {
	result := &ListResult{Clock: l.c.Clock()}
	for i := range l.answers {
		a := &l.answers[i]
		if a.More && (result.Next == nil || bytes.Compare(a.Through, result.Next) < 0) {
			result.Next = a.Through
		}
		for rest := a.Names; len(rest) > 0; {
			name, outline, next, err := record.NextEntry(rest)
			p := Listed{Name: name}
			if err == nil && l.wire.Details {
				err = wire.DecodeOutline(outline, &p.Outline)
			}
			if err != nil {
				return nil, fmt.Errorf("coordinator: list names: cannot decode a replica's response: %w", err)
			}
			result.Partitions, rest = append(result.Partitions, p), next
		}
	}
	slices.SortStableFunc(result.Partitions, func(a, b Listed) int { return bytes.Compare(a.Name, b.Name) })
	all := slices.CompactFunc(result.Partitions, func(a, b Listed) bool { return bytes.Equal(a.Name, b.Name) })
	if result.Next != nil {
		n, _ := slices.BinarySearchFunc(all, append(slices.Clone(result.Next), 0), func(p Listed, end []byte) int { return bytes.Compare(p.Name, end) })
		all = all[:n]
	}
	if len(all) > l.wire.MaxRows {
		all = all[:l.wire.MaxRows]
		result.Next = all[len(all)-1].Name
	}
	result.Partitions = all
	return result, nil
}
