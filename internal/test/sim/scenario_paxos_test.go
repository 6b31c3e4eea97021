package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestContendedSeeds is TestSeeds with ten times as many conditional writes, so that more faults
// strike inside one. In every second run the topology changes, and machines burn.
func TestContendedSeeds(t *testing.T) {
	skipIfShort(t)
	first, last := uint64(1), uint64(max(*seedsFlag, 2))
	if *seedFlag >= 0 {
		first, last = uint64(*seedFlag), uint64(*seedFlag)
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			runSeedOf(t, seed, false, func(o *Options) {
				o.contention = 10
				if seed%2 == 0 {
					o.Spare, o.Losses = 2, true
				}
			})
		})
	}
}

// Each of two datacenters has registers of its own. They stay linearizable and available while the link
// is cut and a node of each is down, and the other datacenter's copies of their proposals end too.
func TestLocalSerialInTwoDatacenters(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const nodes = 6
		o := newOutageOf(t, nodes, everyday)
		o.c.separate(nil)
		o.begin()
		defer o.end()
		o.replicateInBoth()
		o.clean()
		client := cqlClient{o.c, o.c.client(210)}
		_, err := client.insist(
			"CREATE KEYSPACE IF NOT EXISTS voted WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3, 'datacenter2': 3}")
		if err != nil {
			t.Fatal(err)
		}
		one, other := datacenters(nodes)
		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))
		sides := []*contenders{newContenders(client, 1), newContenders(client, 2)}
		sides[0].datacenter, sides[1].datacenter = one, other
		contend := func(while string, meanwhile func()) {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			defer cancel()
			var all sync.WaitGroup
			for _, x := range sides {
				all.Go(func() {
					before := x.count[OK]
					x.run(ctx, 100*time.Millisecond)
					if ok := x.count[OK] - before; ok < 100 {
						t.Errorf("%s, only %d requests to machines %v have succeeded", while, ok, x.datacenter)
					}
				})
			}
			time.Sleep(3 * time.Second)
			meanwhile()
			all.Wait()
		}
		contend("until the link is cut", cut)
		contend("without the link", func() {
			o.c.Kill(one[0], true, 0)
			o.c.Kill(other[0], true, 0)
		})
		o.c.each(o.c.Start)
		contend("until the link is back", mend)

		time.Sleep(2 * time.Minute)
		for i := range nodes {
			if age := o.metric(i, "dunlin_replica_oldest_pending_proposal_seconds"); age > 0 {
				t.Errorf("machine %d has had a pending proposal for %v s", i, age)
			}
		}
		for _, x := range sides {
			if found, err := x.check(searchSteps); len(found) > 0 || err != nil {
				t.Error(found, err)
			}
		}
	})
}

// paxosState is what a machine stores as the acceptor of a partition.
func (o *outage) paxosState(machine int, t *schema.TableView, partition string) []byte {
	o.t.Helper()
	stored, err := o.node(machine).Replica().Engine().Get(cas.Key(t.ID, token.Of([]byte(partition)), []byte(partition)))
	if err != nil {
		o.t.Fatal(err)
	}
	return stored
}

// vote runs a ballot on a partition that writes nothing.
func (o *outage) vote(through int, t *schema.TableView, partition string) error {
	_, err := o.node(through).Coordinator().Update(o.t.Context(), &coordinator.UpdateRequest{
		Read:   coordinator.ReadRequest{Table: t, Partition: []byte(partition)},
		Decide: func(*coordinator.ReadResult, *coordinator.Write) (any, error) { return nil, nil },
	})
	return err
}

// A node that joins, and then one that replaces it, has the acceptors' state before it counts alone.
func TestPaxosStateMovesWithItsRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 20
		o := newGrowingOf(t, 5, 3, alike)
		defer o.end()
		table := o.node(0).View().TableNamed("dunlin", "kv")
		for i := range keys {
			if err := o.vote(0, table, fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		enters := func(machine int) {
			o.c.Enter(machine)
			time.Sleep(5 * time.Second)
			o.settled(0, 5*time.Minute)
			v, held := o.node(0).View(), 0
			index, member := v.Ring.Index(o.node(machine).Self())
			for i := range keys {
				if !member || !v.Ring.Holds(v.Table(table.ID).Placement, token.Of(fmt.Append(nil, i)).Range(), index) {
					continue
				}
				held++
				if o.paxosState(machine, table, fmt.Sprint(i)) == nil {
					t.Errorf("machine %d is a replica of partition %d without its Paxos state", machine, i)
				}
			}
			if held == 0 {
				t.Fatalf("machine %d holds none of the partitions", machine)
			}
		}
		enters(3)
		dead := o.node(3).Self()
		o.c.Kill(3, true, 0)
		o.c.Absent(3)
		time.Sleep(20 * time.Second)
		if err := replace(t.Context(), o.node(0), dead); err != nil {
			t.Fatal(err)
		}
		enters(4)
	})
}

// A coordinator has died after its accept had reached two replicas. They complete its write, and in time
// nothing is left of the protocol.
func TestAbandonedProposalIsCompletedAndCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.define(0, schema.CreateKeyspace("ks", simply(3)), notes("notes"))
		v := o.node(0).View()
		table, partition := v.TableNamed("ks", "notes"), []byte("p")
		ballot := hlc.FromTime(time.Now())
		static := record.Row{Cells: []record.Cell{{Column: table.ColumnNamed("shared").ID, Timestamp: int64(ballot), Value: []byte("text")}}}
		proposal := cas.Proposal{Ballot: ballot, Born: ballot}
		proposal.Entries = record.AppendEntry(nil, table.Shape.AppendHeadKey(nil, token.Of(partition), partition), (&record.Head{Static: static}).Append(nil))
		accept := cas.Request{Phase: cas.Accept, Ballot: ballot, Proposal: proposal.Fragment()}
		accept.Read = wire.ReadRequest{Version: v.Version.Number, Table: table.ID, Partition: partition}
		for i := range 2 {
			if _, err := o.node(i).Replica().Vote(t.Context(), o.node(0).Self(), &accept); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(1500 * time.Millisecond)
		if age := o.metric(0, "dunlin_replica_oldest_pending_proposal_seconds"); age < 1 {
			t.Errorf("the oldest pending proposal is %v s old", age)
		}
		time.Sleep(10 * time.Second)
		if keys, _ := o.onDisk(table, 0, 1, 2); keys != 3 || o.metric(0, "dunlin_replica_oldest_pending_proposal_seconds") > 0 {
			t.Fatalf("%d replicas have the write, or it is still pending", keys)
		}
		if testing.Short() {
			return
		}
		time.Sleep(20 * time.Minute)
		for i := range 3 {
			if state := o.paxosState(i, table, "p"); state != nil {
				t.Errorf("machine %d still has Paxos state: %x", i, state)
			}
		}
	})
}

// A damaged range is filled, and then another replica goes down before it has verified the range.
func TestDamagedRangeVotesOnlyAfterAllHaveVerifiedIt(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const nonvoting = "dunlin_replica_nonvoting_ranges"
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.rot()
		o.mended(func() { o.expect(rotVictim, 1, "quorum") })
		o.c.Stop(1)
		time.Sleep(time.Minute)
		table := o.node(0).View().TableNamed("dunlin", "kv")
		refused := func() (partitions int) {
			for i := range token.Ranges * 2 {
				q := cas.Request{Read: wire.ReadRequest{Version: o.node(2).View().Version.Number, Table: table.ID, Partition: fmt.Append(nil, i)}}
				if _, err := o.node(2).Replica().Vote(t.Context(), o.node(0).Self(), &q); err != nil {
					partitions++
				}
			}
			return partitions
		}
		if ranges, partitions := o.metric(2, nonvoting), refused(); ranges == 0 || partitions == 0 {
			t.Fatalf("with a replica down, %v ranges do not vote, and %d partitions", ranges, partitions)
		}
		o.c.Start(1)
		time.Sleep(time.Minute)
		if ranges, partitions := o.metric(2, nonvoting), refused(); ranges > 0 || partitions > 0 {
			t.Errorf("with all replicas up, %v ranges do not vote, and %d partitions", ranges, partitions)
		}
	})
}

// A node has lost its log, and cannot reach one of the other replicas. A node that joins does not get its ranges.
func TestDamagedLogHoldsUpAMove(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const damaged, unreached, nonvoting = 2, 1, "dunlin_replica_nonvoting_ranges"
		o := newGrowingOf(t, 4, 3, alike)
		defer o.end()
		o.restart(damaged)
		table := o.node(0).View().TableNamed("dunlin", "kv")
		if err := o.vote(damaged, table, "p"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		o.c.Stop(damaged)
		o.emptyLog(damaged)
		one, other := []int{damaged}, []int{unreached}
		cut, mend := o.c.blocks(append(o.c.between(one, other), o.c.between(other, one)...))
		cut()
		o.c.Start(damaged)
		time.Sleep(20 * time.Second)
		if ranges := o.metric(damaged, nonvoting); ranges != token.Ranges {
			t.Fatalf("%v ranges do not vote", ranges)
		}

		o.c.Enter(3)
		time.Sleep(3 * time.Minute)
		p, err := o.node(0).Topology.Progress(t.Context())
		if err != nil || p == nil || p.Phase != "streaming" || !strings.Contains(fmt.Sprint(p.Waiting), "has had damage") {
			t.Fatalf("the change is %+v, %v; want it to wait for the damaged node", p, err)
		}
		mend()
		o.settled(0, 5*time.Minute)
		time.Sleep(time.Minute)
		if ranges := o.metric(damaged, nonvoting); ranges > 0 {
			t.Errorf("with all replicas reachable, %v ranges do not vote", ranges)
		}
	})
}

// emptyLog empties the newest log of a stopped node's row store. It also removes the mark of the
// clean stop, with which the node would refuse to start.
func (o *outage) emptyLog(machine int) {
	o.t.Helper()
	fs := o.c.machines[machine].disk.FS()
	names, err := fs.List("/data/rows")
	if err != nil {
		o.t.Fatal(err)
	}
	logs := slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	if err := fs.Remove("/data/rows/STOPPED"); err != nil {
		o.t.Fatal(err)
	}
	log, err := fs.Create("/data/rows/"+slices.Max(logs), "")
	if err != nil {
		o.t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		o.t.Fatal(err)
	}
}
