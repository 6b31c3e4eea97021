package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// cqlClient speaks CQL to any node, on a new connection for each request.
type cqlClient struct {
	c    *Cluster
	host *network.Host
}

// errNotSent says that no node has seen a request.
var errNotSent = errors.New("sim: the request was not sent")

func (c *Cluster) newCQLClient() cqlClient { return cqlClient{c, c.client(200)} }

// do returns the rows of the answer: the literals of their values, with blanks between.
func (x cqlClient) do(ctx context.Context, node int, level wire.Consistency, r *wire.Request) (rows []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, opPatience)
	defer cancel()
	socket, err := x.host.Dial(ctx, netip.AddrPortFrom(x.c.machines[node].address, cqlPort).String())
	if err != nil {
		return nil, errors.Join(errNotSent, err)
	}
	conn, err := driver.Connect(ctx, socket, driver.Options{})
	if err != nil {
		return nil, errors.Join(errNotSent, err, socket.Close())
	}
	defer conn.Close()
	r.Consistency = level
	answer, err := conn.Do(ctx, r)
	if result, ok := answer.Result.(*wire.Rows); ok {
		for values := range slices.Chunk(result.Values, len(result.Columns)) {
			var row []byte
			for i, v := range values {
				row = result.Columns[i].Type.AppendLiteral(append(row, ' '), v)
			}
			rows = append(rows, string(row[1:]))
		}
	}
	return rows, err
}

// insist runs a statement at all replicas, through one node after the other until it succeeds.
func (x cqlClient) insist(statement string) (rows []string, err error) {
	for try := range 60 {
		present := x.c.present()
		if rows, err = x.do(context.Background(), present[try%len(present)], wire.All, driver.Query(statement)); err == nil {
			return rows, nil
		}
		time.Sleep(time.Second)
	}
	return nil, fmt.Errorf("%s: %w", statement, err)
}

// The partitions that batches write rows to, and the streams of their events.
const batchPartitions, batchStreams = 8, 2

// denseEach step of a batcher begins with a dense batch.
const denseEach = 16

// batcher is a driver with a wrong clock. It sends logged batches of an event and of rows in several
// partitions, and events alone. Now and then it sends a dense batch by HTTP, which becomes a block.
type batcher struct {
	cqlClient
	http   *client
	draw   *rand.Rand
	think  time.Duration
	levels []wire.Consistency
	sent   []batch
}

// batch is a request of a batcher. Each of its parts has its name.
type batch struct {
	name   string
	parts  int
	level  wire.Consistency
	at     time.Duration
	result Result
	err    error
}

// newBatcher writes at levels that survive it if one machine may lose what it has.
func newBatcher(c *Cluster, o *Options, losses bool) *batcher {
	b := &batcher{cqlClient: c.newCQLClient(), draw: rand.New(rand.NewPCG(o.Seed, 0xba7c4)), think: o.Think}
	b.http = newClient(b.host, c.addresses())
	if b.levels = []wire.Consistency{wire.Quorum, wire.Quorum, wire.All}; !losses {
		b.levels = append(b.levels, wire.One, wire.Any)
	}
	return b
}

// prepare makes the table.
func (b *batcher) prepare() {
	b.rows("CREATE KEYSPACE IF NOT EXISTS batched WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
	b.rows("CREATE TABLE IF NOT EXISTS batched.parts (p int, name text, PRIMARY KEY (p, name))")
}

func (b *batcher) rows(statement string) []string {
	rows, err := b.insist(statement)
	if err != nil {
		b.c.problem("%v", err)
	}
	return rows
}

// start writes until ctx ends; wait returns then.
func (b *batcher) start(ctx context.Context) (wait func()) {
	var writing sync.WaitGroup
	writing.Go(func() {
		for steps := 0; ctx.Err() == nil; steps++ {
			if steps%denseEach == 0 {
				b.appendDense(ctx)
			}
			b.step(ctx)
			time.Sleep(time.Duration(b.draw.Int64N(int64(2*b.think) + 1)))
		}
	})
	return writing.Wait
}

func appendEvent(stream, name string) *wire.Request {
	return driver.Query(fmt.Sprintf(`INSERT INTO dunlin.events (stream, id, type, data) VALUES ('%s', now(), 'cql', '"%s"')`, stream, name))
}

func (b *batcher) step(ctx context.Context) {
	x := batch{name: fmt.Sprint("b", len(b.sent)), level: b.levels[b.draw.IntN(len(b.levels))], at: b.c.Elapsed()}
	parts := []*wire.Request{appendEvent(fmt.Sprint("batched", b.draw.IntN(batchStreams)), x.name)}
	for _, p := range b.draw.Perm(batchPartitions)[:b.draw.IntN(5)] {
		parts = append(parts, driver.Query(fmt.Sprintf("INSERT INTO batched.parts (p, name) VALUES (%d, '%s')", p, x.name)))
	}
	r := parts[0]
	if x.parts = len(parts); x.parts > 1 {
		r = driver.Batch(wire.BatchLogged, parts...)
	}
	now, present := time.Now().UnixMicro(), b.c.present()
	wrong := []int64{0, -now, now / 2, now - time.Minute.Microseconds(), now + time.Second.Microseconds(), 2 * now}
	r.HasTimestamp, r.Timestamp = true, wrong[b.draw.IntN(len(wrong))]
	_, x.err = b.do(ctx, present[b.draw.IntN(len(present))], x.level, r)
	told, _ := errors.AsType[*wire.Error](x.err)
	switch {
	case x.err == nil:
		x.result = OK
	case errors.Is(x.err, errNotSent), told != nil && (told.Code == wire.CodeUnavailable || told.Code == wire.CodeBootstrapping):
		x.result = Refused
	default:
		x.result = Unknown
		if told != nil && told.Code != wire.CodeWriteTimeout && told.Code != wire.CodeWriteFailure && told.Code != wire.CodeOverloaded {
			b.c.problem("batch %s: %v", x.name, told)
		}
	}
	b.sent = append(b.sent, x)
}

// appendDense counts each event as a batch of its own, since the lines of a request may fail one by one.
func (b *batcher) appendDense(ctx context.Context) {
	x := batch{parts: 1, level: b.levels[b.draw.IntN(len(b.levels))], at: b.c.Elapsed(), result: OK}
	names := make([]string, denseEvents)
	for i := range names {
		names[i] = fmt.Sprint("b", len(b.sent)+i)
	}
	present, stream := b.c.present(), fmt.Sprint("batched", b.draw.IntN(batchStreams))
	a := b.http.appendDense(ctx, present[b.draw.IntN(len(present))], stream, strings.ToLower(x.level.String()), time.Now(), names)
	if a.result() != OK {
		x.result, x.err = Unknown, errors.New(a.detail())
	}
	for _, x.name = range names {
		b.sent = append(b.sent, x)
	}
}

// finish reads what is left of all batches, when nothing is held any more, and judges them.
func (b *batcher) finish(r *Report, tail *follower) {
	rows := b.rows("SELECT name FROM batched.parts")
	for i := range batchStreams {
		rows = append(rows, b.rows(fmt.Sprintf("SELECT data FROM dunlin.events WHERE stream = 'batched%d'", i))...)
	}
	found := map[string]int{}
	for _, row := range rows {
		name, _, _ := strings.Cut(strings.Trim(row, `'"`), paddingMark)
		found[name]++
	}
	for _, x := range b.sent {
		r.Batches[x.result]++
		if x.result != Refused { // judged: the loss of one part would be a violation
			r.Judgments.count(batchChecker, x.breaks(x.parts-1, true) != "")
		}
		_, came := tail.came[x.name]
		if broken := x.breaks(found[x.name], came || tail.off); broken != "" {
			r.Violations = append(r.Violations, Violation{broken, x.name,
				fmt.Sprintf("%d of its %d parts are there; sent after %s at %s, with the error %v", found[x.name], x.parts, x.at, x.level, x.err)})
		}
	}
}

// breaks returns the promise that is broken if so many parts are found in the end. A follower goes on
// from its marks, so an event that one of them has passed over never comes.
func (x *batch) breaks(found int, followed bool) string {
	switch {
	case found != 0 && found != x.parts:
		return AllOrNothing
	case found == 0 && x.result == OK:
		return NothingLost
	case found != 0 && x.result == Refused:
		return NothingMadeUp
	case !followed && x.result == OK && (x.level == wire.Quorum || x.level == wire.All):
		return Followed
	}
	return ""
}
