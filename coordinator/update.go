package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// UpdateRequest is a conditional write: it reads a slice of one partition, and writes to that
// partition what a function makes of it.
type UpdateRequest struct {
	// Read is the slice. It should cover the rows that are written too, since the write's
	// timestamp is put above all that was read. Empty Spans that are not nil read only the static
	// row. MaxRows 0 reads all rows. MaxBytes and Options are ignored.
	Read ReadRequest
	// Local lets only the replicas in this node's datacenter vote (LOCAL_SERIAL).
	Local bool
	// Write has the level of the commit, the timeout of the whole update, Session and MaxBytes,
	// which cannot raise Config.MutationBytes here. Timestamp and Sloppy must not be set.
	Write WriteOptions
	// Decide adds to w what is to be written, if anything, and returns the caller's answer. After
	// an error nothing is written. It must not block, commit or release w, or change current.
	//
	// It may be called several times and on another goroutine, but not concurrently, and not after
	// Update has returned.
	Decide func(current *ReadResult, w *Write) (answer any, err error)
}

// UpdateResult is the outcome of a conditional write.
type UpdateResult struct {
	// Answer is that of the call of Decide that has taken effect, which need not be the last one.
	Answer any
	// Timestamp is the write timestamp of that call; 0 if it wrote nothing.
	Timestamp hlc.Timestamp
	// Clock is the value for the client's session token.
	Clock hlc.Timestamp
	// Acks is how many of Replicas had acknowledged the commit.
	Acks, Replicas int
	// Rows and Bytes are those of the Write of that call.
	Rows, Bytes int
}

// SerialError means that a conditional write or a serial read has not reached its majority.
type SerialError struct {
	// Err is a *quorum.UnavailableError or a *quorum.TimeoutError; always the latter if Proposed.
	Err error
	// Proposed says that the write may take effect. The next serial read that succeeds settles it.
	Proposed bool
	// Decided says that it has taken effect, but its commit has not reached the level.
	Decided bool
	// Contended says that it has timed out because other coordinators were writing to its partition.
	Contended bool
}

// Error says what became of the write.
func (e *SerialError) Error() string {
	timeout, ok := errors.AsType[*quorum.TimeoutError](e.Err)
	switch {
	case !ok:
		return fmt.Sprintf("%v; conditional writes and serial reads need a majority", e.Err)
	case e.Decided:
		return fmt.Sprintf("coordinator: timeout: the conditional write has taken effect, but fewer than %d replicas have acknowledged its commit", timeout.Need)
	case e.Proposed:
		return "coordinator: timeout: the conditional write may have taken effect; a serial read tells"
	}
	return fmt.Sprintf("coordinator: timeout: no agreement of %d replicas, which are slow or busy with other conditional writes "+
		"to the partition; nothing was written", timeout.Need)
}

// Unwrap returns the cause.
func (e *SerialError) Unwrap() error { return e.Err }

// Update carries out a conditional write. Those of one partition are linearizable, together with
// its serial reads, and each takes effect at most once.
//
// Errors: that of Decide, *SerialError, *TooLargeError, and those of Read and
// NewWrite. Only after a *SerialError with Proposed can anything have been written.
func (c *Coordinator) Update(ctx context.Context, req *UpdateRequest) (*UpdateResult, error) {
	if req.Write.Timestamp != 0 || req.Write.Sloppy {
		return nil, errors.New("coordinator: a conditional write takes no timestamp of the client, and cannot be sloppy")
	}
	start := time.Now()
	out, err := c.update(ctx, req)
	if out.err != nil {
		return nil, out.err // like a plain write that its caller abandons, this is no request
	}
	c.observeUpdate(ctx, req, start, out.rows, err)
	if err != nil {
		return nil, err
	}
	return &UpdateResult{
		Answer: out.answer, Timestamp: out.timestamp, Clock: c.SessionAfter(out.timestamp),
		Acks: out.commit.Acks, Replicas: out.commit.Replicas, Rows: out.rows, Bytes: out.bytes,
	}, nil
}

func (c *Coordinator) update(ctx context.Context, req *UpdateRequest) (effect, error) {
	if err := c.checkSession(req.Write.Session); err != nil {
		return effect{}, err
	}
	if err := c.stalled(); err != nil {
		return effect{}, err
	}
	if err := c.admission.BeginRead(); err != nil { // its commit is admitted as a write
		return effect{}, err
	}
	defer c.admission.EndRead()
	u, voters, err := c.newUpdate(&req.Read, req.Local, time.Now().Add(cmp.Or(req.Write.Timeout, c.cfg.WriteTimeout)))
	if err != nil {
		return effect{}, err
	}
	u.decide, u.options, u.tracer = req.Decide, req.Write, tracerOf(ctx)
	u.read.MaxBytes = 0
	covered, err := c.checkCommitLevel(voters, req.Write.Level)
	if err != nil {
		return effect{}, err
	}
	u.recommit = !covered
	if u.recommit {
		if err := c.checkCommitDisks(ctx, voters, u); err != nil {
			return effect{}, err
		}
	}
	out, err := c.propose(ctx, u)
	if out.writes() && u.recommit {
		err = c.commitAtOwnLevel(ctx, u, &out)
	}
	return out, err
}

// newUpdate makes an update that only reads, and checks that enough of its voters can be reached.
func (c *Coordinator) newUpdate(read *ReadRequest, local bool, deadline time.Time) (*update, *voters, error) {
	if err := record.CheckPartition(read.Partition); err != nil {
		return nil, nil, &TooLargeError{What: "partition key", Bytes: len(read.Partition), Max: record.PartitionMax}
	}
	u := &update{read: cloneSlice(read), local: local, deadline: deadline, done: make(chan struct{})}
	v, err := c.votersOf(u)
	if err != nil {
		return nil, nil, u.explain(err)
	}
	u.need = v.sets[0].Need
	return u, v, nil
}

// cloneSlice copies what says which rows are read. An attempt may outlive the caller's memory.
func cloneSlice(q *ReadRequest) ReadRequest {
	own := ReadRequest{
		Table: q.Table, Partition: bytes.Clone(q.Partition), Start: bytes.Clone(q.Start), End: bytes.Clone(q.End),
		Spans: slices.Clone(q.Spans), Reverse: q.Reverse, MaxRows: q.MaxRows, MaxBytes: q.MaxBytes,
	}
	for i, s := range own.Spans {
		own.Spans[i] = record.Span{Start: bytes.Clone(s.Start), End: bytes.Clone(s.End)}
	}
	return own
}

// checkCommitLevel refuses a level that cannot be reached now, before anything is proposed. covered
// says that every quorum of the voters reaches it.
func (c *Coordinator) checkCommitLevel(v *voters, level quorum.Level) (covered bool, err error) {
	sets, err := level.Writes(nil, &v.place)
	if err != nil {
		return false, err
	}
	if err := sets.Unavailable(v.among(c.alive)); err != nil {
		c.blameHanging(err, v.view.Ring, v.writers())
		err.Receipt = unaskedReceipt(v.view, v.table, &v.place, level, c.alive)
		return false, err
	}
	for _, wanted := range sets {
		reaches := func(s quorum.Set) bool { return s.Need-(s.Members&^wanted.Members).Len() >= wanted.Need }
		if !slices.ContainsFunc(v.sets, reaches) {
			return false, nil
		}
	}
	return true, nil
}

// checkCommitDisks refuses a level above the voters' quorum if it needs a replica whose disk is full
// or hangs. The other voters would decide the write, and its client could then be told only of a
// timeout. An inspection finds such a replica, because it passes the checks of a write and stores
// nothing. Any other failure proves nothing about the commit, and is left to the attempt.
func (c *Coordinator) checkCommitDisks(ctx context.Context, v *voters, u *update) error {
	ctx, cancel := context.WithTimeout(ctx, time.Until(u.deadline)/10)
	defer cancel()
	inspect := v.request(cas.Inspect, 0)
	inspect.Read.Start, inspect.Read.End = []byte{0}, []byte{0} // no rows
	inspect.Read.MaxRows, inspect.Read.MaxBytes = 1, 1
	d, err := newDriver(ctx, v.execution(c), target{level: u.options.Level, ranges: rangeOf(v.token), write: true}, fanoutSpec[cas.Request, cas.Response]{
		Config:     fanout.Config{Broadcast: true},
		build:      func(fanout.Request) cas.Request { return *inspect },
		send:       c.env.Vote,
		hedgeDelay: c.cfg.HedgeDelay,
	})
	if err != nil {
		return err
	}
	defer d.stop()
	few, ok := errors.AsType[*quorum.UnavailableError](d.wait(nil))
	if !ok {
		return nil
	}
	for _, call := range d.calls {
		if !call.done || call.err == nil {
			continue
		}
		if refusal := verdictOf(call.err); !refusal.DiskFull() && !refusal.DiskHangs() {
			return nil
		}
	}
	few.Sent = false
	return few
}

// commitAtOwnLevel writes what an update has written once more, for a level above that of its
// attempt. Other updates of the partition do not wait for that.
func (c *Coordinator) commitAtOwnLevel(ctx context.Context, u *update, out *effect) (err error) {
	ctx, cancel := context.WithDeadline(ctx, u.deadline)
	defer cancel()
	out.commit, err = c.commitEntries(ctx, &u.read, u.options.Level, out.born, out.entries)
	if err == nil {
		return nil
	}
	timeout, ok := errors.AsType[*quorum.TimeoutError](err)
	if !ok {
		timeout = &quorum.TimeoutError{Need: max(u.need, out.commit.Acks+1), Got: out.commit.Acks, Write: true, Receipt: quorum.ReceiptOf(err)}
	}
	return &SerialError{Err: timeout, Proposed: true, Decided: true}
}

// readSerial is Read with ReadOptions.Serial.
func (c *Coordinator) readSerial(ctx context.Context, req *ReadRequest) (result *ReadResult, err error) {
	err = c.serveRead(ctx, opRead, req.Table, req.Options, func(ctx context.Context, e execution) (int, error) {
		if result, err = c.readPageSerially(ctx, req, e.tracer); err != nil {
			return 0, err
		}
		return len(result.Rows), nil
	})
	return result, err
}

func (c *Coordinator) readPageSerially(ctx context.Context, req *ReadRequest, tracer Tracer) (*ReadResult, error) {
	level := req.Options.Level
	if level != quorum.Quorum && level != quorum.LocalQuorum {
		return nil, &quorum.LevelError{Level: level.String(), Reason: "cannot be serial: use quorum or local_quorum"}
	}
	deadline, _ := ctx.Deadline()
	u, voters, err := c.newUpdate(req, level == quorum.LocalQuorum, deadline)
	if err != nil {
		return nil, err
	}
	u.tracer = tracer
	u.read.MaxRows = wire.AtMost(req.MaxRows, c.cfg.PageRows)
	u.read.MaxBytes = wire.AtMost(req.MaxBytes, c.cfg.PageBytes)
	result, err := c.readSettled(ctx, u, voters)
	if err != nil {
		return nil, err
	}
	if result != nil {
		c.metrics.paxos.settledReads.Inc()
		return result, nil
	}
	c.metrics.paxos.proposedReads.Inc()
	out, err := c.propose(ctx, u)
	if err != nil {
		return nil, err
	}
	if out.err != nil {
		return nil, out.err
	}
	return out.answer.(*ReadResult), nil
}

// FinishProposal completes or supersedes a proposal whose coordinator has left it pending. It leaves
// one to the replicas of the datacenter that has voted on it, as long as there are any.
func (c *Coordinator) FinishProposal(ctx context.Context, p cas.Unfinished) error {
	view := c.env.View()
	if view == nil {
		return ErrNoCatalog
	}
	table := view.Table(p.Table)
	if table == nil {
		return &quorum.UnknownTableError{Table: p.Table}
	}
	local := p.Scope != "" && view.Ring.Factors(table.Placement).In(string(p.Scope)) > 0
	if local && c.datacenter(view) != string(p.Scope) {
		return nil
	}
	if err := c.admission.BeginRead(); err != nil {
		return err
	}
	defer c.admission.EndRead()
	u, _, err := c.newUpdate(&ReadRequest{Table: table, Partition: p.Partition, Spans: []record.Span{}}, local, time.Now().Add(c.cfg.WriteTimeout))
	if err != nil {
		return err
	}
	if _, err = c.propose(ctx, u); err == nil {
		c.metrics.paxos.recoveries.Inc()
	}
	return err
}

// datacenter is this node's; empty if it is not a member.
func (c *Coordinator) datacenter(view *schema.View) string {
	if self, ok := view.Ring.Index(c.env.Self); ok {
		return view.Ring.Member(self).Datacenter
	}
	return ""
}
