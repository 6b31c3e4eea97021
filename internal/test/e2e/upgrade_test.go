//go:build linux

package e2e

import (
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/types"
)

var programBefore = flag.String("before", "", "the binary of the last version without CQL, for TestRollingUpgrade")

const upgradePatience = 3 * time.Minute

// upgrading is a cluster whose nodes change their versions while clients write.
type upgrading struct {
	t       *testing.T
	members []*node
	*journal
}

// write appends events at quorum and reads them back, until it is stopped.
func (u *upgrading) write() (stop func()) {
	ctx, cancel := context.WithCancel(u.t.Context())
	var wg sync.WaitGroup
	for who := range 3 {
		c := connect(u.t, uint64(who), u.members...)
		wg.Go(func() {
			beat := time.Tick(10 * time.Millisecond)
			for i := 0; ctx.Err() == nil; i++ {
				stream, data := fmt.Sprint("upgrade/", i%32), fmt.Sprintf("[%d,%d]", who, i)
				if id, err := u.append(u.t.Context(), c, stream, data, "quorum"); err == nil {
					u.readBack(ctx, c, stream, id, data)
				}
				<-beat
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}

// run has a node run a program, as a member, and waits until all know and have taken more writes.
func (u *upgrading) run(n *node, program string) {
	u.t.Helper()
	if slices.Contains(u.members, n) {
		n.signal(syscall.SIGTERM)
		n.awaitEnd(readyDeadline)
	} else {
		u.members = append(u.members, n)
	}
	n.program = program
	n.start()
	u.awaitWhole()
	from, _ := u.counts()
	await(u.t, upgradePatience, "writes", func() bool { acked, _ := u.counts(); return acked > from+500 })
}

// awaitWhole waits until each member has all the others as alive, and where they always were.
func (u *upgrading) awaitWhole() {
	u.t.Helper()
	for _, n := range u.members {
		await(u.t, upgradePatience, n.host+" to see all in z1 of dc1", func() bool {
			s, whole := statusOf(n)
			for _, m := range s.Members {
				whole = whole && m.Alive && m.State == "normal" && m.Zone == "z1" && m.Datacenter == "dc1"
			}
			return whole && len(s.Members) == len(u.members)
		})
		n.awaitReady()
	}
}

// ask sends a node a statement, and returns the values of its answer.
func (u *upgrading) ask(n *node, statement string) ([][]byte, error) {
	ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Second)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.host+":9042")
	if err != nil {
		return nil, err
	}
	c, err := driver.Connect(ctx, conn, driver.Options{})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	answer, err := c.Do(ctx, driver.Query(statement))
	if rows, ok := answer.Result.(*wire.Rows); ok {
		return rows.Values, err
	}
	return nil, err
}

// TestRollingUpgrade: the version without CQL founds a cluster. Its nodes are upgraded one by
// one, one goes back for a while, and new ones join. No write fails or is lost. CQL is served after
// the last one, and the old version is refused from then on.
func TestRollingUpgrade(t *testing.T) {
	if *programBefore == "" {
		t.Skip("make upgrade runs it")
	}
	old, nodes := *programBefore, newNodes(t, 201, 5)
	u := &upgrading{t: t, members: slices.Clone(nodes[:3]), journal: newJournal()}
	for _, n := range u.members {
		n.program = old
		n.start()
	}
	u.awaitWhole()
	stop := u.write()
	defer stop()
	u.run(nodes[1], binary)
	addUser(t, nodes[0], "by-old", "--append", "a/*") // each version changes what the other has written
	addUser(t, nodes[1], "by-new", "--append", "b/*")
	u.run(nodes[3], binary) // an old one takes it in
	u.run(nodes[2], binary)
	u.run(nodes[2], old)
	u.run(nodes[0], binary) // each has run the new version by now
	if _, err := u.ask(nodes[0], "SELECT key FROM system.local"); err == nil || metric(nodes[0], "dunlin_catalog_format") != 5 {
		t.Fatal("the cluster is upgraded while a member is not")
	}
	u.run(nodes[2], binary)
	for _, n := range u.members {
		await(t, readyDeadline, n.host+" to serve CQL, and list its peers", func() bool {
			ports, _ := u.ask(n, "SELECT native_port FROM system.peers_v2")
			return len(ports) == 3
		})
	}
	refused := func(n *node, why string) {
		n.program = old
		n.start()
		n.awaitEnd(readyDeadline)
		if !strings.Contains(n.log.String(), why) {
			t.Errorf("the old version says:\n%s", n.log)
		}
	}
	refused(nodes[4], "it runs an older release of Dunlin than the cluster")
	u.run(nodes[4], binary)
	await(t, readyDeadline, "the feature level that raises the directory format", func() bool {
		return metric(nodes[1], "dunlin_catalog_feature_level") >= 4
	})
	stop()
	u.checkAll(connect(t, 9, nodes...))
	nodes[1].kill()
	refused(nodes[1], "run the newer binary again") // the old binary's own words
}

// checkAll wants every event by HTTP, and by CQL.
func (u *upgrading) checkAll(c *client.Client) {
	acked, failed := u.counts()
	u.t.Logf("%d events were acknowledged, %d failed", acked, failed)
	if failed > 0 || len(u.wrong) > 0 {
		u.t.Errorf("%d writes have failed; reads: %v", failed, u.wrong)
	}
	u.check(u.t, c, "all nodes", "all", u.names()...)
	if count, err := u.ask(u.members[1], "SELECT count(*) FROM dunlin.events"); err != nil || types.Int64(count[0]) != int64(acked) {
		u.t.Errorf("CQL counts %x events: %v", count, err)
	}
}
