package coordinator

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// WriteOptions are the client's options of a write.
type WriteOptions struct {
	Level quorum.Level
	// Timeout counts from NewWrite; 0 is Config.WriteTimeout.
	Timeout time.Duration
	// Session is the last clock value that the client saw; 0 if it has none.
	Session hlc.Timestamp
	// Timestamp is the client's own write timestamp; 0 lets the clock decide.
	Timestamp hlc.Timestamp
	// Ordered makes the write win against all that its acknowledging replicas hold (restamp.go). It is for
	// a new write whose caller waits, and never for a copy of an earlier write. A Timestamp is not raised:
	// Result.Superseded then tells the caller what to exceed.
	Ordered bool
	// CallerGone is closed when the caller stops waiting. It is for a write whose context outlives the caller.
	CallerGone <-chan struct{}
	// Sloppy lets hints on other nodes count toward the level, in place of dead replicas. Reads do
	// not see hints. A table's option can ask for the same.
	Sloppy bool
	// Receipt asks for receipts.
	Receipt bool
	// Whole makes one mutation of what is added to one partition of a table: a replica stores
	// all of it at once, or nothing, and all its rows have the same result. It may have
	// Config.MutationBytes.
	Whole bool
	// MaxBytes, unless 0, limits a mutation and a logged batch instead of Config.MutationBytes, and a
	// row of any but the built-in tables instead of Config.RowBytes.
	MaxBytes int
}

// Write is one client write of any number of rows: NewWrite, Add for each row, Commit, and Release
// when the result is not needed any more. It belongs to one goroutine.
//
// A Write is pooled, and shared with the goroutines that send it and that receive acknowledgements.
// Its stages:
//
//  1. Building. users is 1, for the caller. Nobody else knows the write.
//  2. Coalescing. Commit adds a user for the delivery, and hands the write to whichever goroutine
//     coalesces it with others. That one sets delivery, groups and undecided, and then signals
//     sent. Until then Commit cannot return, not even at its deadline.
//  3. Waiting. Each group decrements undecided when its quorum is reached or lost. The last one
//     signals wake, and drops the delivery's user.
//  4. Answered. On wake, or earlier at the deadline or for a retry, Commit copies the groups' state
//     into the result, and tells the delivery that it will not look at them again.
//  5. Recycled, when users is 0. Without wake that may be later than Release: groups still point here.
type Write struct {
	c               *Coordinator
	terms           terms
	receipt         bool
	maxBytes        int // WriteOptions.MaxBytes
	timestamp, born hlc.Timestamp
	ttlStart        hlc.Timestamp
	place           hlc.Timestamp   // the ingest time of what it appends
	session         hlc.Timestamp   // WriteOptions.Session
	ordered         bool            // WriteOptions.Ordered, if the feature level allows
	clientStamped   bool            // it has WriteOptions.Timestamp
	callerGone      <-chan struct{} // WriteOptions.CallerGone
	logged          bool            // it is in the batch log
	tries           int             // that have failed before, for whatever reason
	keepsPlace      bool            // see KeepPlace
	resent          bool            // see Resent
	queued          bool            // it waited for admission
	internal        bool            // it is part of another write, which counts in the metrics
	task            string          // see conc.Task
	tracer          Tracer          // may be nil
	prelude         time.Duration   // its wait for a counter's leader or the batch log, which the tracer hears of apart
	start, deadline time.Time
	waited          time.Duration // before start, for an earlier write (Follow)

	rows   []row
	added  []byte            // the rows' entries
	sizes  map[partition]int // of the mutations; nil while all together are small enough for one
	result Result

	tallies []tableTally // scratch space of observeTables

	packed    *delivery     // from Pack, until it is sent or its rows change
	earlier   *Write        // in Coordinator.coalescer
	delivery  *delivery     // what takes the rows to their replicas
	groups    []*group      // of the delivery, that have rows of this write
	sent      chan struct{} // signaled once, at the end of stage 2
	wake      chan struct{} // signaled once, at the end of stage 3
	timer     *time.Timer
	undecided atomic.Int32 // groups
	users     atomic.Int32 // the caller until Release, and the delivery until every group is decided
}

// terms are the batch key: what writes must have in common to be coalesced.
type terms struct {
	view    *schema.View
	level   quorum.Level
	timeout time.Duration
	sloppy  bool
	strict  bool // hints never count toward the level, even if the table is sloppy
	whole   bool
	expires bool   // it starts a TTL: a replica may refuse it for that, and so it shares no group with others
	retried bool   // they were sent before: by an older catalog, or to the batch log
	batch   uint64 // the id of a batch that a batchlog replica replays: it shares no group, or a fence could refuse it with an older one

	restamped bool // it is a second round (restamp.go)

	// oldBorn is the accept time of hints that are appended again, and else 0. A delivery has the
	// earliest of its writes, so a fence would refuse new writes along with these.
	oldBorn hlc.Timestamp

	// everyReplica makes the level ALL mean the replicas that exist, which are fewer than the replication
	// factor in a small cluster.
	everyReplica bool

	storedOn ring.NodeID // a replica that has the rows already, and counts as having acknowledged them
}

// row locates one row in Write.added and among the groups.
type row struct {
	home       home
	group      int32 // index into Write.groups and Result.groups
	appends    bool  // tails of its table return it, so it has an ingest time
	ordered    bool  // see WriteOptions.Ordered
	start, end int   // its entry
	key        [2]int
	table      uint32
	placement  int
	token      token.Token
}

// home is the routing key: what rows must have in common to be in one group. That is their replicas,
// their table, since it may be dropped, and whether they only delete, since full disks take such rows.
type home uint64

func homeOf(table uint32, set uint16, frees bool) home {
	h := home(table)<<32 | home(set)<<1
	if frees {
		h |= 1
	}
	return h
}

func (h home) frees() bool { return h&1 != 0 }

// withData is h for rows that need disk space: the opposite of frees.
func (h home) withData() home { return h &^ 1 }

// NewWrite stamps a write. Errors: ErrNoCatalog, ErrStopping, *SkewedError, hlc.ErrCeiling.
func (c *Coordinator) NewWrite(ctx context.Context, opts WriteOptions) (*Write, error) {
	w, err := c.newWrite(ctx, opts)
	if err != nil && !errors.Is(err, ErrNoCatalog) {
		c.observeUnstamped(ctx, opts.Level, err)
	}
	return w, err
}

// newWrite is NewWrite without a count of its failure, for a part of another request.
func (c *Coordinator) newWrite(ctx context.Context, opts WriteOptions) (*Write, error) {
	start := time.Now()
	timeout := c.cfg.WriteTimeout
	if opts.Timeout > 0 {
		timeout = opts.Timeout
	}
	view := c.env.View()
	if view == nil {
		return nil, ErrNoCatalog
	}
	timestamp, place, err := c.stamp(ctx, opts, start.Add(timeout))
	if err != nil {
		return nil, err
	}
	w := c.takeWrite()
	w.terms = terms{view: view, level: opts.Level, timeout: timeout, sloppy: opts.Sloppy, whole: opts.Whole}
	w.receipt = opts.Receipt
	w.ordered = opts.Ordered
	w.clientStamped, w.callerGone = opts.Timestamp != 0, opts.CallerGone
	w.task, w.tracer = conc.Task(ctx), tracerOf(ctx)
	w.timestamp, w.place = timestamp, place
	w.session = opts.Session
	w.born = min(place, c.env.Clock.Begun())
	w.ttlStart = min(w.born, c.env.Clock.WithoutLead(place))
	w.start, w.deadline = start, start.Add(timeout)
	w.maxBytes = min(opts.MaxBytes, bulk.MutationMax)
	return w, nil
}

// Strict makes only replicas count toward the write's level, even if its table is sloppy. It is
// for before Commit.
func (w *Write) Strict() { w.terms.strict = true }

// takeWrite returns an empty write from the pool.
func (c *Coordinator) takeWrite() *Write {
	w, ok := c.writes.Get().(*Write)
	if !ok {
		w = &Write{c: c, sent: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	}
	w.users.Store(1)
	w.queued, w.internal = false, false
	w.ordered, w.clientStamped = false, false
	w.logged, w.callerGone = false, nil
	w.task, w.tracer = "", nil
	w.waited, w.prelude = 0, 0
	w.keepsPlace, w.resent = false, false
	return w
}

// Rows returns the number of rows.
func (w *Write) Rows() int { return len(w.rows) }

// Bytes returns the size of the encoded rows, with their keys.
func (w *Write) Bytes() int { return len(w.added) }

// View returns the catalog view by which the write is routed.
func (w *Write) View() *schema.View { return w.terms.view }

// Timestamp returns the timestamp for the rows' cells.
func (w *Write) Timestamp() hlc.Timestamp { return w.timestamp }

// Place returns the ingest time of the write's appends, by which tails order them. A row of an
// append-only table needs a cell with it (record.PlaceCell) if it may be written again, or if its
// timestamp differs. Commit may move it forward.
func (w *Write) Place() hlc.Timestamp { return w.place }

// Born returns when the write was accepted; expiry and deletion seconds derive from it.
func (w *Write) Born() hlc.Timestamp { return w.born }

// TTLStart is the time from which the TTL of a row of a table counts. It is Born, unless timestamps have
// a lead (ADR 95).
//
// A row that only a hint may hold keeps Born even then. An expired row hides older ones as a tombstone
// does, and a hint holds the GC horizon back only to its accept time. With an earlier expiry, the row
// could be collected on its first replica before the others have it.
func (w *Write) TTLStart(t *schema.TableView) hlc.Timestamp {
	mayBeHinted := w.terms.level == quorum.Any || w.terms.sloppy || t == nil || t.Sloppy
	if mayBeHinted && !w.terms.strict {
		return w.born
	}
	return w.ttlStart
}

// StartsTTL says that a row has a TTL that counts from TTLStart. A replica whose clock is far ahead of that
// time then refuses the write. It is for before Commit.
func (w *Write) StartsTTL() { w.terms.expires = true }

// Add appends one row: its storage key, of a partition with token tok, and its
// encoded fragment. Both are copied. It returns the row's number.
// Errors: *TooLargeError, *RetiredError; the write can go on without the row.
func (w *Write) Add(t *schema.TableView, tok token.Token, key, value []byte) (int, error) {
	if n, limit := len(key)+len(value), w.rowLimit(t); n > limit {
		return 0, &TooLargeError{What: "row", Bytes: n, Max: limit}
	}
	if t.Cutoff() > 0 {
		if err := w.checkCutoff(t, key); err != nil {
			return 0, err
		}
	}
	number := len(w.rows)
	w.rows = w.c.buffers.rows.Grow(w.rows, 1)
	w.added = w.c.buffers.bytes.Grow(w.added, uvarintLen(len(key))+len(key)+uvarintLen(len(value))+len(value))
	w.addRow(t, tok, key, value)
	if w.terms.whole {
		if err := w.checkMutationSize(); err != nil {
			w.TakeBack(number)
			return 0, err
		}
	}
	return number, nil
}

// TakeBack removes what was added after so many rows. It is for before Commit.
func (w *Write) TakeBack(rows int) {
	if rows >= len(w.rows) {
		return
	}
	for i := rows; i < len(w.rows) && w.sizes != nil; i++ {
		w.sizes[w.rows[i].partition()] -= w.rows[i].size()
	}
	w.added, w.rows = w.added[:w.rows[rows].start], w.rows[:rows]
}

// addRow is Add for a row that is known to be acceptable.
func (w *Write) addRow(t *schema.TableView, tok token.Token, key, value []byte) {
	start := len(w.added)
	w.added = record.AppendEntry(w.added, key, value)
	space, _ := record.KeySpace(key)
	frees := record.Frees(space, value)
	keyStart := start + uvarintLen(len(key))
	w.rows = append(w.rows, row{
		home:  homeOf(t.ID, w.terms.view.Ring.SetOf(t.Placement, tok.Range()), frees),
		start: start, end: len(w.added),
		key:   [2]int{keyStart, keyStart + len(key)},
		table: t.ID, placement: t.Placement, token: tok,
		ordered: w.ordered,
		appends: t.AppendOnly && !frees && space == t.Shape.Space() && !t.Restoring(), // restored rows keep their ingest times
	})
}

// checkCutoff refuses a row that retention has already given up.
func (w *Write) checkCutoff(t *schema.TableView, key []byte) error {
	k, err := record.ParseKey(key)
	if err != nil {
		return fmt.Errorf("coordinator: add a row: %w", err)
	}
	if k.Space == record.SpaceWindows && k.Window < t.Cutoff() {
		now := w.c.env.Clock.Wall()
		// A retry helps only if the new period keeps the row's window.
		kept := t.Retention <= 0 || t.Shape.WindowStart(k.Window+1).Add(t.Retention.Duration()).After(now)
		return &RetiredError{Table: t.FullName(), Floor: t.Shape.WindowStart(t.Cutoff()), Reopening: kept && t.Reopening(now)}
	}
	return nil
}

// uvarintLen is the length of n as an unsigned varint.
func uvarintLen(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }

// Commit sends the rows to their replicas and waits until each group is decided,
// the deadline has passed, or ctx has ended. While too many bytes are in flight it
// waits for its turn, for half of its remaining time. The error is for the whole write,
// when nothing was sent: ErrStopping or *OverloadedError with Local, after which it
// may be called again. What became of each row is in the result.
func (c *Coordinator) Commit(ctx context.Context, w *Write) (*Result, error) {
	if len(w.rows) > 0 {
		if err := w.admit(ctx); err != nil {
			return nil, w.refuse(err)
		}
		w.send(ctx)
	}
	return w.answer(), nil
}

// admit waits until the write counts as in flight.
func (w *Write) admit(ctx context.Context) (err error) {
	admitted := int64(len(w.added))
	w.queued, err = w.c.admission.AwaitWrite(ctx, admitted, w.start, w.deadline)
	if err != nil || w.isPlaceUsable() {
		return err
	}
	if err := w.whileAdmitted(admitted, func() error { return w.renewPlace(ctx) }); err != nil {
		return err
	}
	w.c.admission.ResizeWrite(admitted, int64(len(w.added)))
	return nil
}

// whileAdmitted runs a step between a write's admission and its delivery. No delivery follows a step
// that fails or panics, so the admitted bytes are released here.
func (w *Write) whileAdmitted(admitted int64, step func() error) error {
	succeeded := false
	defer func() {
		if !succeeded {
			w.c.admission.CancelWrite(admitted)
		}
	}()
	err := step()
	succeeded = err == nil
	return err
}

// Queued reports whether the last Commit had to wait because too many bytes were in flight.
func (w *Write) Queued() bool { return w.queued }

// send delivers an admitted write, and finds out what becomes of its rows.
func (w *Write) send(ctx context.Context) {
	if w.terms.whole {
		_ = w.whileAdmitted(int64(len(w.added)), func() error { // it has no error, but may panic
			w.uniteMutations()
			return nil
		})
	}
	w.users.Add(1)
	w.c.deliver(w)
	w.wait(ctx)
	stale := w.leaveDelivery()
	w.retry(ctx, &stale)
	if w.tries > 0 {
		return // the first try takes over the result
	}
	w.overtake(ctx)
	if !w.internal {
		w.observe()
	}
}

// leaveDelivery is report, after which the delivery no longer waits for this write.
func (w *Write) leaveDelivery() staleGroups {
	defer func() {
		w.delivery.Answered()
		w.delivery, w.groups = nil, w.groups[:0]
	}()
	return w.report()
}

// answer completes the result, for the client.
func (w *Write) answer() *Result {
	w.result.rows, w.result.timestamp = w.rows, w.timestamp
	w.result.Clock = w.c.SessionAfter(w.timestamp)
	for i := range w.result.groups {
		if restamped := w.result.groups[i].restamped; restamped > 0 {
			w.result.Clock = max(w.result.Clock, w.c.SessionAfter(restamped))
		}
	}
	return &w.result
}

// Release gives the write and its result back for reuse; neither may be touched
// afterwards. A write that is not released is only slower.
func (w *Write) Release() {
	if w.users.Add(-1) == 0 {
		w.recycle()
	}
}

func (w *Write) recycle() {
	if cap(w.added) > maxPooled {
		return
	}
	for _, tokens := range [...]chan struct{}{w.sent, w.wake} {
		select {
		case <-tokens:
		default:
		}
	}
	clear(w.result.groups)
	w.result = Result{groups: w.result.groups[:0]}
	w.rows = w.c.buffers.rows.Trim(w.rows)
	w.added = w.c.buffers.bytes.Trim(w.added)
	w.terms, w.session = terms{}, 0
	w.tries = 0
	w.sizes = nil
	w.packed, w.tracer = nil, nil
	w.c.writes.Put(w)
}
