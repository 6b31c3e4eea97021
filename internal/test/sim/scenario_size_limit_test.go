package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
)

const (
	sizeReserve  = 16 << 20 // the least that a node accepts
	sizeRowBytes = 16 << 10
	// sizeSettled is long enough for several rounds of drops, and for a cutoff to move back.
	sizeSettled = 90 * time.Second
)

// sizeStory is a cluster that has run for long enough to raise cutoffs. Its table ks.w has
// windows of a day, and one partition for each day.
type sizeStory struct {
	ruleStory
	random *rand.ChaCha8
}

func runSizeStory(t *testing.T, story func(sizeStory)) { runSizeStoryOf(t, 3, 3, story) }

// runSizeStoryOf starts the first machines as members, each with a replica of all rows.
func runSizeStoryOf(t *testing.T, machines, members int, story func(sizeStory)) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, machines, everyday.with(func(c *node.Config) { c.Storage.DiskReserve, c.ReplicationFactor = sizeReserve, members }))
		defer o.end()
		for i := members; i < machines; i++ {
			o.c.Absent(i)
		}
		o.begin()
		s := sizeStory{ruleStory{&cqlStory{o, o.c.newCQLClient()}}, rand.NewChaCha8([32]byte{})}
		s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}", members)
		s.run("CREATE TABLE ks.a (p text PRIMARY KEY)")
		s.run("CREATE TABLE ks.w (day text, at timestamp, v blob, PRIMARY KEY (day, at)) WITH windows = {'width': '1d', 'retention': '30d'}")
		time.Sleep(6 * time.Minute)
		story(s)
	})
}

func daysAgo(days int) time.Time { return time.Now().UTC().AddDate(0, 0, -days) }

// writeDay writes incompressible rows, four a second. The test fails if any replica refuses a row.
func (s sizeStory) writeDay(age, rows int) {
	s.t.Helper()
	value := make([]byte, sizeRowBytes)
	for i := range rows {
		_, _ = s.random.Read(value)
		at := daysAgo(age)
		s.ask(i%len(s.running()), wire.All, fmt.Sprintf("INSERT INTO ks.w (day, at, v) VALUES ('%s', %d, 0x%x)", at.Format(time.DateOnly), at.UnixMilli(), value))
		time.Sleep(time.Second / 4)
	}
}

// daysKept counts the days that have all their rows, from today backward.
func (s sizeStory) daysKept(rows int) (days int) {
	s.t.Helper()
	for s.ask(0, wire.Quorum, fmt.Sprintf("SELECT count(*) FROM ks.w WHERE day = '%s'", daysAgo(days).Format(time.DateOnly))) == fmt.Sprint(rows) {
		days++
	}
	return days
}

// TestSizeLimitOutlastsAWriter that would fill the disks three times over. Just the minimum period
// fits under the limit. All days but the last are written in one go, because simulated days are costly.
func TestSizeLimitOutlastsAWriter(t *testing.T) {
	const (
		// The room beyond the reserve holds the limit of 5 MiB, 1 MiB that is written until a drop, and
		// the logs, which the limit does not count. They peak at over 2 MiB.
		room       = 10 << 20
		rowsPerDay = 80
		days       = 3*room/(rowsPerDay*sizeRowBytes) + 1
	)
	runSizeStory(t, func(s sizeStory) {
		for _, m := range s.c.machines {
			m.disk.Limit(sizeReserve + room)
		}
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", api.TableSettings{MaxDisk: "19%", MinRetention: "2d"}, nil)
		for age := days - 1; age >= 0; age-- {
			s.writeDay(age, rowsPerDay)
		}
		s.settlesAt(3, rowsPerDay, "")
		s.passTime(24 * time.Hour)
		s.writeDay(0, rowsPerDay)
		s.settlesAt(3, rowsPerDay, "")
	})
}

func (s sizeStory) plan(limit api.TableSettings) *api.SizeLimitPlan {
	var plan api.TablePlan
	s.mustCall(http.MethodPost, "/v1/tables/ks.w/plan", limit, &plan)
	return plan.SizeLimit
}

// squeeze has another program take so much of some disks that they are some bytes over 50%.
func (s sizeStory) squeeze(excess uint64, machines ...int) {
	const capacity = 1e9
	for _, m := range s.c.machines {
		m.disk.Limit(capacity)
		m.disk.Occupy(0)
	}
	for _, d := range s.plan(api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}).Disks {
		for _, i := range machines {
			if s.node(i).Self().String() == d.Node {
				s.c.machines[i].disk.Occupy(capacity/2 + excess - d.UsedBytes)
			}
		}
	}
}

// settlesAt checks the days that stay, and what the first node says of its disk.
func (s sizeStory) settlesAt(days, rows int, obstacle string) {
	s.t.Helper()
	time.Sleep(sizeSettled)
	s.t.Logf("the first node stores %d KiB", s.c.machines[0].disk.Used()>>10)
	status := (&reopenStory{cqlStory: s.cqlStory}).status().SizeLimit
	over := s.metric(0, "dunlin_retention_disk_over_limit") == 1
	if kept := s.daysKept(rows); kept != days || !strings.Contains(status.Obstacle, obstacle) || over != (obstacle != "") {
		s.t.Fatalf("%d days are kept, and the status is %+v; want %d days and the obstacle %q", kept, status, days, obstacle)
	}
}

func TestSizeLimitDropsOnlyWhatItMust(t *testing.T) {
	const rows, dayBytes = 32, 32 * sizeRowBytes
	limit := api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}
	runSizeStory(t, func(s sizeStory) {
		for age := range 9 {
			s.writeDay(age, rows)
		}
		time.Sleep(time.Minute)
		s.squeeze(dayBytes*3/2, 0, 1)
		if plan := s.plan(limit); len(plan.Windows) != 2 || plan.WindowSeconds != 86400 || plan.KeptSeconds/86400 != 6 {
			t.Errorf("the preview is %+v", plan)
		}
		s.squeeze(dayBytes*3/2, 0)
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		s.settlesAt(9, rows, "only one node")
		s.squeeze(20*dayBytes, 0, 1, 2)
		s.settlesAt(9, rows, "other data")

		s.define(0, schema.CreateOffline(*s.node(0).View().TableNamed("ks", "a").Table, "backup", time.Now()))
		s.squeeze(dayBytes*3/2, 0, 1)
		s.settlesAt(9, rows, "restore of ks.a")

		// Readers keep the dropped files on the disks, and the third node is down.
		release := s.pinFiles(0, 1)
		defer release()
		s.c.Stop(2)
		s.define(0, schema.Forget(s.node(0).View().Restoring("backup").ID))
		s.settlesAt(7, rows, "")
		release()
		s.c.Start(2)
		s.squeeze(0)
		s.run("ALTER TABLE ks.w WITH comment = 'this moves no cutoff back'")
		s.settlesAt(7, rows, "")
		cutoff := &reopenStory{cqlStory: s.cqlStory}
		cutoff.stores(7*rows, 0, 1, 2)
		if kept := s.metric(2, "dunlin_retention_kept_seconds"); int(kept/86400) != 6 || cutoff.status().Floor.Before(daysAgo(7)) {
			t.Errorf("the metric says %v s, and the cutoff is %s", kept, cutoff.status().Floor)
		}

		// One clock that is ahead does not shorten the minimum period.
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", api.TableSettings{MinRetention: "6d"}, nil)
		cutoff.awaitReopened(sizeSettled)
		s.squeeze(dayBytes*3/2, 0, 1, 2)
		s.c.Stop(2)
		s.jump(2, 5*24*time.Hour)
		s.c.Start(2)
		time.Sleep(5 * time.Minute)
		s.settlesAt(7, rows, "minimum period")
	})
}

// TestSizeLimitSparesRowsForAnUndo: the rows of a truncated table cost no live window.
func TestSizeLimitSparesRowsForAnUndo(t *testing.T) {
	const rows = 32
	runSizeStory(t, func(s sizeStory) {
		s.writeDay(0, 4*rows)
		time.Sleep(time.Minute)
		s.squeeze(0, 0, 1, 2)
		s.run("TRUNCATE ks.w")
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", api.TableSettings{MaxDisk: "50%", MinRetention: "1h"}, nil)
		for age := range 3 {
			s.writeDay(age, rows)
		}
		s.settlesAt(3, rows, "")
		if done := s.undrop(0, "ks.w", api.UndropOptions{Replace: true}); !strings.Contains(fmt.Sprint(done.Warnings), "--max-disk 50% --min-retention 1h") {
			t.Errorf("the undrop warns %q", done.Warnings)
		}
	})
}

// TestSizeLimitWaitsForAMove: a new node relieves one of two full disks, and no window goes.
func TestSizeLimitWaitsForAMove(t *testing.T) {
	const days, rows, dayBytes = 20, 16, 16 * sizeRowBytes
	runSizeStoryOf(t, 4, 3, func(s sizeStory) {
		for age := range days {
			s.writeDay(age, rows)
		}
		time.Sleep(time.Minute)
		s.squeeze(dayBytes*3/2, 0, 1)
		s.c.Stop(2) // the join cannot end without this node
		s.c.Enter(3)
		time.Sleep(10 * time.Second)
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}, nil)
		s.settlesAt(days, rows, "topology change")
		s.c.Start(2)
		if left := s.c.awaitSettled(settledPatience); left != "" {
			s.t.Fatal(left)
		}
		s.settlesAt(days, rows, "")

		// The limit acts again, by the new ring.
		s.squeeze(dayBytes/2, 0, 1, 2, 3)
		time.Sleep(sizeSettled)
		if kept := s.daysKept(rows); kept != days-1 {
			s.t.Errorf("%d days are kept after the move, want %d", kept, days-1)
		}
	})
}

// TestSizeLimitWaitsOnANewSingleNode, whose clock nobody confirms.
func TestSizeLimitWaitsOnANewSingleNode(t *testing.T) {
	const days, rows, dayBytes = 6, 16, 16 * sizeRowBytes
	limit := api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}
	runSizeStoryOf(t, 1, 1, func(s sizeStory) {
		for age := range days {
			s.writeDay(age, rows)
		}
		time.Sleep(time.Minute)
		s.squeeze(dayBytes*3/2, 0)
		if plan := s.plan(limit); len(plan.Windows) != 2 || !strings.Contains(plan.Pause, "not confirmed") {
			s.t.Errorf("the preview is %+v", plan)
		}
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		s.settlesAt(days, rows, "not confirmed")
	})
}

// pinFiles opens a reader on some machines, which keeps their present files from being deleted.
func (s sizeStory) pinFiles(machines ...int) (release func()) {
	var closers []func() error
	for _, i := range machines {
		cursor, err := s.node(i).Replica().Engine().Cursor([]byte{0}, []byte{1})
		if err != nil {
			s.t.Fatal(err)
		}
		cursor.Seek([]byte{0})
		closers = append(closers, cursor.Close)
	}
	return sync.OnceFunc(func() {
		for _, closeCursor := range closers {
			_ = closeCursor()
		}
	})
}
