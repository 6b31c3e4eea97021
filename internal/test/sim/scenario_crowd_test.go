package sim

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/network"
	"github.com/dunlindb/dunlin/ring/token"
)

// awaitFormed waits until every machine's node is a full member by the first node's catalog.
func (o *outage) awaitFormed(timeout time.Duration) {
	o.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		v := o.node(0).View()
		if v != nil && v.Ring.Members() == len(o.c.machines) && v.Ring.Change() == nil {
			o.t.Logf("%d members after %s, by catalog version %d", v.Ring.Members(), time.Since(began), v.Version.Number)
			return
		}
		if time.Since(began) > timeout {
			o.t.Fatalf("%d of %d nodes are members after %s; without a node: %v", o.members(0), len(o.c.machines), timeout, o.c.without())
		}
	}
}

// checkShares fails if a member holds far more or less of the built-in keyspace than the mean.
func (o *outage) checkShares() {
	o.t.Helper()
	r := o.node(0).View().Ring
	held := make([]int, r.Members())
	for id := range token.RangeID(token.Ranges) {
		for _, m := range r.Current(0, id) {
			held[m]++
		}
	}
	mean := 3 * token.Ranges / len(held)
	for m, ranges := range held {
		if ranges < mean*3/4 || ranges > mean*5/4 {
			o.t.Errorf("member %d holds %d ranges, the mean is %d", m, ranges, mean)
		}
	}
}

// loseNothing ends the loss of packets between a machine and the others.
func (o *outage) loseNothing(machine int) {
	lossless := network.LAN()
	lossless.Loss = 0
	address := o.c.machines[machine].address
	for i, other := range o.c.machines {
		if i != machine {
			o.c.net.SetProfile(address, other.address, &lossless)
			o.c.net.SetProfile(other.address, address, &lossless)
		}
	}
}

// endLosses ends the loss of packets between all machines.
func (o *outage) endLosses() {
	for machine := range o.c.machines {
		o.loseNothing(machine)
	}
}

// TestManyNodesFoundACluster: all nodes start at the same moment, in three zones, and none has
// to be started again.
func TestManyNodesFoundACluster(t *testing.T) {
	skipIfShort(t)
	nodes := 100
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, nodes, everyday)
		defer o.end()
		o.c.each(o.c.Start)
		o.awaitFormed(30 * time.Second)
		o.checkShares()
		o.begin()
		o.write()
		// Members are asked at once, so a diagnosis takes one round trip at any size, unless a
		// segment is lost and sent again.
		o.loseNothing(0)
		time.Sleep(10 * time.Second)
		began := time.Now()
		o.expectFindings(0)
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("a diagnosis of %d nodes took %s of simulated time", nodes, took)
		}
	})
}

// lockedLog collects the logs of all nodes.
type lockedLog struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// lines returns those that contain a text.
func (l *lockedLog) lines(with string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, with) {
			found = append(found, line)
		}
	}
	return found
}

// TestJoinersAreToldToWait: many nodes come while a change cannot finish. Each says in its log
// what it waits for, none sees a broken connection, and all join once the change goes on.
func TestJoinersAreToldToWait(t *testing.T) {
	skipIfShort(t)
	const members = 4
	joiners := 26
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, members+joiners, alike)
		defer o.end()
		var log lockedLog
		o.c.log = slog.NewTextHandler(&log, nil)
		for i := members; i < members+joiners; i++ {
			o.c.Absent(i)
		}
		o.begin()
		o.write()
		o.c.Stop(members - 1) // the first join needs its ranges
		for i := members; i < members+joiners; i++ {
			o.c.Enter(i)
		}
		time.Sleep(8 * time.Second)
		told := log.lines(`msg="waiting for its turn to join"`)
		if len(told) != joiners-1 || !strings.Contains(told[0], "(join, streaming) has to finish first") {
			t.Fatalf("%d of %d waiting nodes say so: %q", len(told), joiners-1, told)
		}
		o.c.Start(members - 1)
		o.awaitFormed(2 * time.Minute)
		if failed := log.lines("unreachable: EOF"); len(failed) > 0 {
			t.Errorf("connections were closed on joiners: %q", failed)
		}
		if audited := log.lines(`did="node join"`); len(audited) != members+joiners-1 {
			t.Errorf("%d of %d joins were audited", len(audited), members+joiners-1)
		}
		o.checkShares()
		o.awaitAlive()
		o.readAll()
	})
}
