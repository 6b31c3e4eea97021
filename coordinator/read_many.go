package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// ReadMany waits for a part of the reads' timeout, and at most sharedWaitMax. A replica set that
	// does not respond then leaves time for the reads that have to be repeated for other reasons.
	sharedWaitPart = 4
	sharedWaitMax  = 500 * time.Millisecond
	// sharedRequestBytesMax keeps a read with a huge key or many spans from overfilling a shared request.
	sharedRequestBytesMax = 4 << 10
)

// ReadMany serves the easy ones of many reads, with one request to each replica. All reads must have the
// same table and options. A request may be nil.
//
// A read is easy if a quorum of its replicas sends the same whole page. Its result is then that of Read.
// Any other result is nil, and the caller gives that request to Read, which merges, repairs, and explains
// a failure. ReadMany notes its own time in the request, so that the deadline of the read stays the same.
//
// Each replica sends about bytesEach times the number of its reads at most, and leaves out the rest.
func (c *Coordinator) ReadMany(ctx context.Context, requests []*ReadRequest, bytesEach int) []*ReadResult {
	results := make([]*ReadResult, len(requests))
	m := manyReader{bytesEach: bytesEach, reads: sharedReadsOf(requests)}
	if len(m.reads) < 2 {
		return results
	}
	first := m.reads[0].request
	options := first.Options
	wait := min(c.readTimeout(&options)/sharedWaitPart, sharedWaitMax)
	// Where even single reads take nearly that long, a shared one would only use up their time.
	isNear := 2*c.latencies.Hedge(operation{Table: first.Table.ID, Op: opRead}) <= wait
	if !isNear || !c.mayShareReads(&options) || c.admission.BeginRead() != nil {
		return results
	}
	defer c.admission.EndRead()
	e := execution{op: opRead, table: first.Table, tracer: tracerOf(ctx), start: time.Now()}
	_ = c.withView(ctx, e, wait, m.run) // Read finds the same failure for each read that it concerns

	served, spent := 0, time.Since(e.start)
	for i := range m.reads {
		read := &m.reads[i]
		if read.result.page == nil {
			read.request.Options.Spent = spent
			continue
		}
		served++
		results[read.number] = &read.result
		c.observeRead(ctx, opRead, options.Level, first.Table.ID, e.start, len(read.result.Rows), nil)
		c.samplePartition(ctx, read.request, &read.result)
	}
	c.metrics.countSharedReads(options.Level, served, len(m.reads)-served)
	return results
}

// mayShareReads is false for the reads that need a receipt or a refusal of their own.
func (c *Coordinator) mayShareReads(options *ReadOptions) bool {
	view := c.env.View()
	if c.env.ReadMany == nil || view == nil || view.Features < schema.FeatureRelease09 {
		return false
	}
	skewed := c.checkSession(options.Session)
	return !options.Serial && !options.Receipt && (skewed == nil || !skewed.Client)
}

func (m *metrics) countSharedReads(level quorum.Level, served, repeated int) {
	m.manyReads.WithLabelValues(level.String(), "served").Add(float64(served))
	if repeated > 0 {
		m.manyReads.WithLabelValues(level.String(), "repeated").Add(float64(repeated))
	}
}

// sharedRead is one read of ReadMany.
type sharedRead struct {
	number  int // among the caller's requests
	request *ReadRequest
	token   token.Token

	set    int // index in machine.Sets(); it is stable, since no failure here splits a set
	asked  wire.ReadRequest
	result ReadResult // without a page unless the read was served
}

// sharedReadsOf lists the requests that may be shared, in the order in which replicas store their rows.
func sharedReadsOf(requests []*ReadRequest) []sharedRead {
	// A sharedRead is large, so the sort moves these.
	type place struct {
		window uint32
		token  token.Token
		number int
	}
	places := make([]place, 0, len(requests))
	for i, q := range requests {
		if q == nil || wire.ReadRequestSize(&wire.ReadRequest{Partition: q.Partition, Start: q.Start, End: q.End, Spans: q.Spans}) > sharedRequestBytesMax {
			continue
		}
		at := place{token: token.Of(q.Partition), number: i}
		if q.Table.Windowed() {
			at.window, _ = q.Table.Shape.WindowBounds(q.Start, q.End)
		}
		places = append(places, at)
	}
	slices.SortFunc(places, func(a, b place) int {
		if order := cmp.Or(cmp.Compare(a.window, b.window), cmp.Compare(a.token, b.token)); order != 0 {
			return order
		}
		return bytes.Compare(requests[a.number].Start, requests[b.number].Start)
	})
	reads := make([]sharedRead, len(places))
	for i, at := range places {
		reads[i].number, reads[i].request, reads[i].token = at.number, requests[at.number], at.token
	}
	return reads
}

// manyReader is the attempt of ReadMany. Its driver hedges and fails over as for a scan: for all the
// replica sets that wait for a node at once.
type manyReader struct {
	driver[wire.ReadManyRequest, wire.ReadManyAnswer]
	bytesEach int
	reads     []sharedRead // in the order of their keys
	carried   [][]int      // for each call, the reads in its request

	data wire.ReadAnswer // of the read that is being served
}

// run fills the results of the easy reads.
func (m *manyReader) run(ctx context.Context, e execution) error {
	all := target{level: m.reads[0].request.Options.Level}
	for i := range m.reads {
		all.ranges.Add(m.reads[i].token.Range())
	}
	err := m.init(ctx, e, &all, fanoutSpec[wire.ReadManyRequest, wire.ReadManyAnswer]{
		Config: fanout.Config{Digests: true, Exhaustive: true}, build: m.buildRequest, send: e.c.env.ReadMany, many: true,
	})
	if err != nil {
		return err
	}
	defer m.stop()
	sets, now := m.machine.Sets(), e.c.env.Clock.Physical().Unix()
	for i := range m.reads {
		read := &m.reads[i]
		for !sets[read.set].Ranges.Has(read.token.Range()) {
			read.set++
		}
		read.asked = e.replicaRequest(read.request, read.token, &sets[read.set], now)
	}
	_ = m.wait(nil) // the sets that have reached their quorum count all the same
	m.serve()
	return nil
}

// buildRequest asks a node about each read of the replica sets that need it.
func (m *manyReader) buildRequest(to fanout.Request) wire.ReadManyRequest {
	ranges, withData := m.machine.Ranges(to.ID)
	carried := make([]int, 0, len(m.reads))
	for i := range m.reads {
		if ranges.Has(m.reads[i].token.Range()) {
			carried = append(carried, i)
		}
	}
	m.carried = append(m.carried, carried)
	request := wire.ReadManyRequest{MaxBytes: m.bytesEach * len(carried), Reads: make([]wire.ReadRequest, len(carried))}
	for at, i := range carried {
		request.Reads[at] = m.reads[i].asked
		request.Reads[at].Digest = !withData.Has(m.reads[i].token.Range())
	}
	return request
}

// sharedItem is what one replica has responded to one read.
type sharedItem struct {
	encoded  []byte // empty: the replica has left the read out
	isDigest bool
}

// serve makes the results of the reads on which a quorum agrees.
func (m *manyReader) serve() {
	items := make([][]sharedItem, len(m.calls)) // by call, and then by read
	for c := range m.responses() {
		items[c.ID] = make([]sharedItem, len(m.reads))
		rest := c.response
		for at, i := range m.carried[c.ID] {
			item := &items[c.ID][i]
			item.encoded, rest = rest.Next()
			item.isDigest = c.request.Reads[at].Digest
		}
	}
	for i := range m.reads {
		m.serveOne(&m.reads[i], func(request int) sharedItem { return items[request][i] })
	}
}

// serveOne makes the result of a read, if that is easy. itemOf returns the read's part of a call's response.
func (m *manyReader) serveOne(read *sharedRead, itemOf func(request int) sharedItem) {
	set := &m.machine.Sets()[read.set]
	if !set.Reached() {
		return
	}
	others, source := set.Responders()
	others.Remove(source)
	m.data = wire.ReadAnswer{}
	if wire.DecodeReadAnswer(itemOf(set.Request(source)).encoded, &m.data) != nil {
		return
	}
	p := m.newPage(&read.asked, set, read.request.stored)
	agreed := true
	if others != 0 {
		digest := p.Digest(source, &m.data)
		for position := range others.All() {
			agreed = agreed && itemOf(set.Request(position)).matches(digest, m.data.More, read.asked.Now)
		}
	}
	if agreed && p.Take(source, &m.data) == nil {
		p.MergeAgreed()
	}
	if !p.Done() {
		m.c.pages.Put(p.Free())
		return
	}
	read.result.fill(m.c, p)
}

// matches reports whether the item is equal to a response with a digest. As in reader.allEqual, both must
// also agree on whether a limit has ended them.
func (item sharedItem) matches(digest record.Digest, more bool, now int64) bool {
	var a wire.ReadAnswer
	err := wire.DecodeReadAnswer(item.encoded, &a)
	if err == nil && !item.isDigest { // a hedged request asks for rows too
		a.Digest, err = a.DigestAt(now)
	}
	return err == nil && a.Digest == digest && a.More == more
}
