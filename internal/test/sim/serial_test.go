package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

const linearizable = "conditional writes and serial reads are linearizable"

// serialOp is a serial read of a register, or a compare-and-set. The empty value is an absent
// register, and all others are written once.
type serialOp struct {
	key          string
	write        bool
	expect, next string

	call, answer time.Duration
	result       Result
	timedOut     bool // a node has said so
	applied      bool
	found        string // by a read, or by a condition that failed
}

func (o serialOp) String() string {
	what := fmt.Sprintf("read %q", o.found)
	if o.write {
		what = fmt.Sprintf("%q to %q: applied %v, found %q", o.expect, o.next, o.applied, o.found)
	}
	return fmt.Sprintf("%s..%s %s, %s", o.call, o.answer, what, o.result)
}

// isLease reports whether a key's values expire. They are only written where there is none.
func isLease(key string) bool { return strings.HasPrefix(key, "lease") }

// after returns the values that a register may have after the operation; none if it cannot happen now.
func (o serialOp) after(value string) []any {
	switch {
	case o.result == Unknown && value == o.expect:
		return []any{value, o.next}
	case o.result == Unknown:
		return []any{value}
	case o.applied && value == o.expect:
		return []any{o.next}
	case !o.applied && value == o.found && (!o.write || value != o.expect):
		return []any{value}
	}
	return nil
}

// stepRegister is the model: it returns the values that a register may have after an operation.
func stepRegister(value string, op serialOp) []any {
	if isLease(op.key) && value != "" {
		return append(op.after(value), op.after("")...)
	}
	return op.after(value)
}

// searchSteps bounds the search in one history, and with it the memory. It counts steps of the model
// and not time, so that a slow machine comes to the same verdict. A history seldom takes a thousand.
const searchSteps = 50_000_000

// searchedHistory has the operations on one register that constrain the search.
func searchedHistory(ops []serialOp) (history []porcupine.Operation) {
	for _, op := range ops {
		if slices.ContainsFunc(ops, op.impliedBy) {
			continue
		}
		if end, matters := op.settled(ops); matters {
			history = append(history, porcupine.Operation{Input: op, Call: int64(op.call), Return: int64(end)})
		}
	}
	return history
}

// checkLinearizable judges the history of one register. The result is Unknown if that takes more steps.
func checkLinearizable(ops []serialOp, steps int) porcupine.CheckResult {
	model := porcupine.NondeterministicModel{
		Init: func() []any { return []any{""} },
		Step: func(value, input, _ any) []any {
			if steps--; steps < 0 {
				return nil // no operation fits any more, so the search unwinds
			}
			return stepRegister(value.(string), input.(serialOp))
		},
	}
	ok := porcupine.CheckOperations(model.ToModel(), searchedHistory(ops))
	switch {
	case ok:
		return porcupine.Ok
	case steps < 0:
		return porcupine.Unknown
	}
	return porcupine.Illegal
}

// observes reports whether the operation has only shown a value, and rightly so if that was the register's.
func (o serialOp) observes() bool {
	return o.result == OK && !o.applied && (!o.write || o.found != o.expect)
}

// impliedBy reports whether another operation has shown the same value while this one was under way. Then this
// one can take effect right beside it. Each that is left out halves the search, which else does not
// end where many requests have waited for one node.
func (o serialOp) impliedBy(other serialOp) bool {
	return o.call < other.call && other.answer < o.answer && o.found == other.found && o.observes() && other.observes()
}

// settled returns the last moment at which the operation can have taken effect. After a timeout every
// later operation sees its effect, or none does. After a lost connection it may come at any time,
// but each write that stays open doubles the search. So it ends once another has seen its value,
// and is left out if none ever has. A deletion ends once the value that it expects is gone.
func (o serialOp) settled(all []serialOp) (end time.Duration, matters bool) {
	if o.result != Unknown || !o.write {
		return o.answer, o.result == OK
	}
	end, matters = math.MaxInt64, o.next == ""
	for _, other := range all {
		saw := other.result == OK && !other.applied && other.found == o.next
		if o.next == "" {
			saw = other.result == OK && other.call > o.call && (other.applied || other.found != o.expect)
		}
		if saw {
			end, matters = min(end, max(other.answer, o.call)), true
		}
	}
	if o.timedOut {
		end = min(end, o.answer)
	}
	return end, matters
}

func TestLinearizabilityChecker(t *testing.T) {
	set := func(call time.Duration, expect, next string) serialOp {
		return serialOp{write: true, expect: expect, next: next, call: call, answer: call + 1, applied: true}
	}
	unknown := func(timedOut bool) serialOp {
		return serialOp{write: true, next: "a", answer: 1, result: Unknown, timedOut: timedOut}
	}
	read := func(call time.Duration, found string) serialOp {
		return serialOp{call: call, answer: call + 1, found: found}
	}
	lease := func(ops ...serialOp) []serialOp {
		for i := range ops {
			ops[i].key = "lease"
		}
		return ops
	}
	for name, c := range map[string]struct {
		ops  []serialOp
		want bool
	}{
		"in order":                       {[]serialOp{set(0, "", "a"), set(2, "a", "b"), read(4, "b")}, true},
		"two winners":                    {[]serialOp{set(0, "", "a"), set(0, "", "b")}, false},
		"a stale read":                   {[]serialOp{set(0, "", "a"), read(2, "")}, false},
		"fails by its own write":         {[]serialOp{{write: true, next: "a", answer: 1, found: "a"}}, false},
		"fails by its own value, slowly": {[]serialOp{{write: true, next: "a", answer: 9}, read(2, "")}, false},
		"a stale read within a slow one": {[]serialOp{set(1, "", "a"), {answer: 9}, read(4, "")}, false},
		"refused, and applied":           {[]serialOp{{write: true, next: "a", answer: 1, result: Refused}, read(2, "a")}, false},
		"late after a lost connection":   {[]serialOp{unknown(false), read(2, ""), read(4, "a")}, true},
		"late after a timeout":           {[]serialOp{unknown(true), read(2, ""), read(4, "a")}, false},
		"a lease expires":                {lease(set(0, "", "a"), read(2, ""), set(4, "", "b")), true},
		"an expired lease is held anew":  {lease(set(0, "", "a"), read(2, ""), read(4, "a")), false},
	} {
		if got := checkLinearizable(c.ops, searchSteps); got == porcupine.Unknown || (got == porcupine.Ok) != c.want {
			t.Errorf("%s: %s, want linearizable %v", name, got, c.want)
		}
	}
}

func TestExhaustedSearchIsNoVerdict(t *testing.T) {
	ops := []serialOp{{call: 2, answer: 3, found: "never written"}}
	for range 40 { // each doubles the search
		ops = append(ops, serialOp{write: true, answer: 1, result: Unknown, timedOut: true})
	}
	x := &contenders{ops: map[string][]serialOp{"k": ops}}
	if found, err := x.check(10_000); len(found) > 0 || err == nil {
		t.Errorf("a search that does not end yields %v, %v", found, err)
	}
}

// contenders are CQL clients that race for registers. A register is two rows of a partition, which
// are written together.
type contenders struct {
	cqlClient
	draw *rand.Rand
	// datacenter, if set, is the machines that it asks, at LOCAL_SERIAL and with keys of its own.
	datacenter []int

	mu    sync.Mutex // guards the fields below
	ops   map[string][]serialOp
	known map[string]string // by key: the value that was seen last
	count [3]int            // by Result
}

func newContenders(client cqlClient, seed uint64) *contenders {
	x := &contenders{cqlClient: client, draw: rand.New(rand.NewPCG(seed, 0xca5)), ops: map[string][]serialOp{}, known: map[string]string{}}
	for _, statement := range []string{
		"CREATE KEYSPACE IF NOT EXISTS voted WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
		"CREATE TABLE IF NOT EXISTS voted.registers (k text, c int, v text, PRIMARY KEY (k, c))",
	} {
		if _, err := x.insist(statement); err != nil {
			x.c.problem("%v", err)
		}
	}
	return x
}

func (o serialOp) statement() string {
	if !o.write {
		return fmt.Sprintf("SELECT v FROM voted.registers WHERE k = '%s'", o.key)
	}
	change, expect := "DELETE FROM voted.registers", "null"
	switch {
	case o.next == "":
	case isLease(o.key):
		change = fmt.Sprintf("UPDATE voted.registers USING TTL 20 SET v = '%s'", o.next)
	default:
		change = fmt.Sprintf("UPDATE voted.registers SET v = '%s'", o.next)
	}
	if o.expect != "" {
		expect = "'" + o.expect + "'"
	}
	return fmt.Sprintf("BEGIN BATCH %[1]s WHERE k = '%[2]s' AND c = 0 IF v = %[3]s; %[1]s WHERE k = '%[2]s' AND c = 1; APPLY BATCH", change, o.key, expect)
}

// perform sends an operation to a node, records it, and returns it with its outcome.
func (x *contenders) perform(ctx context.Context, node int, op serialOp) serialOp {
	request, level := driver.Query(op.statement()), wire.Quorum
	request.Serial = wire.Serial
	if x.datacenter != nil {
		request.Serial, level = wire.LocalSerial, wire.LocalQuorum
	}
	if !op.write {
		level = request.Serial
	}
	op.call = x.c.Elapsed()
	rows, err := x.do(ctx, node, level, request)
	op.answer = x.c.Elapsed()
	told, _ := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		x.take(&op, rows)
	case errors.Is(err, errNotSent):
		op.result = Refused
	case told == nil:
		op.result = Unknown
	case told.Code == wire.CodeWriteTimeout || told.Code == wire.CodeReadTimeout:
		op.result, op.timedOut = Unknown, true
	case told.Code == wire.CodeUnavailable || told.Code == wire.CodeBootstrapping || told.Code == wire.CodeOverloaded:
		op.result = Refused
	default:
		op.result = Unknown
		x.c.problem("%s: %v", op.statement(), told)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ops[op.key] = append(x.ops[op.key], op)
	x.count[op.result]++
	if op.applied {
		x.known[op.key] = op.next
	} else if op.result == OK {
		x.known[op.key] = op.found
	}
	return op
}

// take reads the rows of an answer. The value is the last column, if there is one.
func (x *contenders) take(op *serialOp, rows []string) {
	if !op.write && len(rows) > 0 && (len(rows) != 2 || rows[0] != rows[1]) {
		x.c.problem("a serial read of %s shows a part of a write: %q", op.key, rows)
	}
	if len(rows) == 0 {
		return
	}
	columns := strings.Fields(rows[0])
	op.applied = columns[0] == "true"
	if last := columns[len(columns)-1]; strings.HasPrefix(last, "'") {
		op.found = strings.Trim(last, "'")
	}
}

// run sends bursts of operations on one key through any nodes, until ctx ends. The keys take turns, and
// each rests for long enough that tombstone GC may drop its Paxos state.
func (x *contenders) run(ctx context.Context, think time.Duration) {
	var bursts sync.WaitGroup
	defer bursts.Wait()
	for values := 0; ctx.Err() == nil; time.Sleep(time.Duration(x.draw.Int64N(int64(2*think) + 1))) {
		key := fmt.Sprint([]string{"register", "register", "lease"}[x.draw.IntN(3)], int(x.c.Elapsed()/time.Minute)%8)
		present := x.c.present()
		if x.datacenter != nil {
			key, present = fmt.Sprint(key, "/", x.datacenter[0]), x.datacenter
		}
		for range 1 + x.draw.IntN(4) {
			values++
			x.mu.Lock()
			op := serialOp{key: key, write: true, expect: x.known[key], next: fmt.Sprint("v", values)}
			x.mu.Unlock()
			switch kind := x.draw.IntN(8); {
			case kind < 3:
				op = serialOp{key: key}
			case kind == 3 && op.expect != "":
				op.next = ""
			case isLease(key):
				op.expect = ""
			}
			node, delay := present[x.draw.IntN(len(present))], time.Duration(x.draw.IntN(3000))*time.Microsecond
			bursts.Go(func() {
				time.Sleep(delay)
				x.perform(context.Background(), node, op)
			})
		}
	}
}

// readAll reads every register once more, when all has healed.
func (x *contenders) readAll() {
	for _, key := range slices.Sorted(maps.Keys(x.ops)) {
		for try := 0; ; try++ {
			present := x.c.present()
			if x.perform(context.Background(), present[try%len(present)], serialOp{key: key}).result == OK {
				break
			}
			if try == 60 {
				x.c.problem("%s cannot be read at SERIAL in a cluster that has healed", key)
				return
			}
			time.Sleep(time.Second)
		}
	}
}

// check returns, for each register that breaks the promise, the end of a part of its history that does.
// A search that runs out of steps is no violation, but an error.
func (x *contenders) check(steps int) (found []Violation, err error) {
	for _, key := range slices.Sorted(maps.Keys(x.ops)) {
		ops := x.ops[key]
		switch checkLinearizable(ops, steps) {
		case porcupine.Ok:
		case porcupine.Unknown:
			return found, fmt.Errorf("the linearizability check is inconclusive: its search in the %d operations on %s gave up after %d steps; "+
				"this is no finding against the nodes, but the history needs fewer concurrent operations", len(ops), key, steps)
		case porcupine.Illegal:
			// Operations are in the order of their answers. Those cut off may explain what an earlier one found.
			end := sort.Search(len(ops), func(n int) bool { return checkLinearizable(ops[:n], steps/10) == porcupine.Illegal })
			found = append(found, Violation{linearizable, key, fmt.Sprint(ops[max(0, end-12):min(len(ops), end+3)])})
		}
	}
	return found, nil
}

// withContenders adds them to a run. judge reports on them once that is over.
func (o *Options) withContenders(think time.Duration) (judge func(*testing.T, *Report)) {
	var x *contenders
	prepare, beside, finally, seed, losesMajority := o.Prepare, o.beside, o.finally, o.Seed, o.Recover
	o.Prepare = func(c *Cluster) {
		if prepare != nil {
			prepare(c)
		}
		x = newContenders(cqlClient{c, c.client(210)}, seed)
	}
	o.beside = func(ctx context.Context, w *workload) {
		defer Options{beside: beside}.startBeside(ctx, w)()
		x.run(ctx, think)
	}
	o.finally = func(w *workload) {
		Options{finally: finally}.runFinally(w)
		if !losesMajority {
			x.readAll()
		}
	}
	return func(t *testing.T, r *Report) {
		if x == nil {
			return // the cluster never served, which is a problem already
		}
		serial := &r.Judgments[serialChecker]
		for _, ops := range x.ops {
			serial.Judged += len(searchedHistory(ops))
		}
		serial.Excused = x.count[OK] + x.count[Unknown] - serial.Judged
		t.Logf("  serial %6d ok %6d refused %6d unknown; %d judged, %d excused", x.count[OK], x.count[Refused], x.count[Unknown], serial.Judged, serial.Excused)
		if all := x.count[OK] + x.count[Refused] + x.count[Unknown]; x.count[OK] < all/4 {
			t.Errorf("only %d of %d conditional writes and serial reads have succeeded", x.count[OK], all)
		}
		found, err := x.check(searchSteps)
		if err != nil {
			t.Error(err)
		}
		r.Violations = append(r.Violations, found...)
	}
}
