package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring"
)

// retentionDelay is longer than a healthy cluster takes to act on a period or a rule.
const retentionDelay = 2 * time.Minute

// fillAged writes rows of these ages to ks.w, each with its age as its value.
func (s *reopenStory) fillAged(days ...int) {
	s.t.Helper()
	for _, age := range days {
		s.run("%s", aged("p", age, fmt.Sprint(age)))
	}
}

// settlesAt checks which rows are left once retention has had time to act.
func (s *reopenStory) settlesAt(want string) {
	s.t.Helper()
	time.Sleep(retentionDelay)
	s.has("p", want)
}

func (s *reopenStory) planRetention(at int, period string) (plan api.TablePlan, err error) {
	err = s.call(at, http.MethodPost, "/v1/tables/ks.w/plan", api.TableSettings{Retention: period}, &plan)
	return plan, err
}

// TestPeriodDeletesOnlyWhatItsPreviewShows, and nothing after a refused request.
func TestPeriodDeletesOnlyWhatItsPreviewShows(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		s.fillAged(100, 31, 30, 10, 1)
		plan, err := s.planRetention(0, "30d")
		if err != nil || plan.Deletes == nil || len(plan.Deletes.Windows) != 2 {
			t.Fatalf("the preview is %+v, %v", plan.Deletes, err)
		}
		for path, period := range map[string]string{"/v1/tables/ks.w": "6m", "/v1/tables/ks.w?dry_run=true": "30d"} {
			err := s.call(0, http.MethodPut, path, api.TableSettings{Retention: period}, nil)
			if statusOfProblem(err) != http.StatusBadRequest {
				t.Errorf("PUT %s with %s: %v", path, period, err)
			}
		}
		s.settlesAt("'100' '31' '30' '10' '1'")

		s.setRetention("ks.w", "30d")
		s.settlesAt("'30' '10' '1'")
		s.stores(3, 0, 1, 2)
		if err := s.try(0, wire.All, aged("p", 31, "again")); err == nil {
			t.Error("a row before the cutoff was accepted")
		}

		s.warns(0, "ALTER TABLE ks.w WITH windows = {'retention': '10d'}", "was shortened")
		s.settlesAt("'10' '1'")
	})
}

// TestPreviewOfAStaleNodeIsRefused: a node has missed a longer period. By its catalog, the previous
// period would delete nothing, and the command would ask no question.
func TestPreviewOfAStaleNodeIsRefused(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const stale = 2
		s := newReopenStory(t, 3, 3, true)
		defer s.end()
		s.fillAged(30, 1)
		s.keep(30)
		mend := s.sever(stale, 0, 1)
		s.setRetention("ks.w", "unlimited")
		if plan, err := s.planRetention(stale, "30d"); statusOfProblem(err) != http.StatusServiceUnavailable {
			t.Errorf("the preview of a node that is cut off is %+v, %v", plan.Deletes, err)
		}
		mend()
		s.awaitAlive()
		if plan, err := s.planRetention(stale, "30d"); err != nil || plan.Deletes == nil {
			t.Errorf("the preview after the partition is %+v, %v", plan.Deletes, err)
		}
		s.has("p", "'30' '1'")
	})
}

// TestUndropKeepsTheLongerPeriod: retention pauses while a table is offline, and TTLs do not. The undrop
// does not bring back a period that was lengthened meanwhile.
func TestUndropKeepsTheLongerPeriod(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		// The simulation begins at midnight, so the period ends for these rows at 00:10.
		due, written := time.Now().Add(10*time.Minute), time.Now().Add(-90*time.Minute).UnixMilli()
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.run("CREATE TABLE ks.h (p text, at timestamp, PRIMARY KEY (p, at)) WITH windows = {'width': '1h', 'retention': '4200s'}")
		s.run("INSERT INTO ks.h (p, at) VALUES ('lasting', %d)", written)
		s.run("INSERT INTO ks.h (p, at) VALUES ('brief', %d) USING TTL 300", written)
		s.run("TRUNCATE ks.h")
		s.setRetention("ks.h", "30d")
		time.Sleep(time.Until(due) + retentionDelay)

		done := s.undrop(0, "ks.h", api.UndropOptions{})
		if !strings.Contains(strings.Join(done.Warnings, "\n"), "the retention of ks.h is now 30d") {
			t.Errorf("the undrop warns %q", done.Warnings)
		}
		time.Sleep(retentionDelay)
		s.shows(wire.All, "SELECT p FROM ks.h", "lasting")
		s.setRetention("ks.h", "70min")
		time.Sleep(retentionDelay)
		s.counts("ks.h", 0)
	})
}

// TestRuleDeletesOnlyWhatItsPreviewShows: a dry run deletes nothing, and neither does a rule in a copy of
// the table. The rule stays in force after a TRUNCATE.
func TestRuleDeletesOnlyWhatItsPreviewShows(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.fill("debug/", "debug/pay/")
		s.setRule("debug/pay/", "none")
		preview := s.changeRule(api.RetentionChange{Streams: "debug/*", Retention: "3d", DryRun: true})
		if preview.Deletes == nil || preview.Deletes.Streams != ruleStreams {
			s.t.Errorf("the preview is %+v", preview.Deletes)
		}
		time.Sleep(retentionDelay)
		s.keeps("debug/", ruleStreams)

		s.setRule("debug/", "3d")
		s.run("TRUNCATE dunlin.events") // before the first delete
		s.fill("debug/", "debug/pay/")
		time.Sleep(retentionDelay)
		s.keeps("debug/", 0)
		s.undrop(0, "dunlin.events", api.UndropOptions{As: "dunlin.copy"})

		preview = s.changeRule(api.RetentionChange{Streams: "debug/pay/*", Drop: true, DryRun: true})
		if preview.Deletes == nil || preview.Deletes.Streams != ruleStreams {
			s.t.Errorf("the preview of dropping the exception is %+v", preview.Deletes)
		}
		time.Sleep(retentionDelay)
		s.keeps("debug/pay/", ruleStreams)
		s.dropRule("debug/pay/")
		time.Sleep(retentionDelay)
		s.keeps("debug/pay/", 0)
		s.counts("dunlin.copy", 4*ruleStreams)
	})
}

// TestRestoreOutlastsRetention: neither a rule of the cluster nor a period of the backup deletes restored events.
func TestRestoreOutlastsRetention(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := ruleStory{newCQLStory(t, 3, 3, everyday)}
		defer s.end()
		operator := newAdministrator(t, s.c)
		b := &backups{t: t, source: operator, admin: operator, target: s.outage, repo: backup.Open(objstore.Dir(t.TempDir()))}
		s.fill("debug/")
		s.must(Op{Kind: Append, Key: "ancient", Value: "v", Time: 2 * retention, Level: "all", Stamped: true})
		ancient := func() int { return len(s.must(Op{Kind: List, Key: "ancient", Level: "all"}).Values) }
		s.retain(retention) // nodes that have just started drop nothing, so the backup has the event
		created, err := b.create(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s.setRule("debug/", "3d")
		time.Sleep(5*time.Minute + retentionDelay)
		s.keeps("debug/", 0)
		if ancient() != 0 {
			t.Fatal("the period has deleted nothing")
		}

		if err := b.restore(created.Manifest); err != nil {
			t.Fatal(err)
		}
		time.Sleep(retentionDelay)
		s.keeps("debug/", ruleStreams)
		if ancient() != 1 {
			t.Error("the backup's period has deleted a restored event")
		}
		s.setRule("debug/", "3d")
		time.Sleep(retentionDelay)
		s.keeps("debug/", 0)
	})
}

// TestSchemaLimitTakesTheOldestOfTheMostCopies: a job that truncates one table all day displaces only its own copies.
func TestSchemaLimitTakesTheOldestOfTheMostCopies(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 1, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor = 1 }))
		defer s.end()
		s.insertRows("ks.a", wire.One, 0, 3)
		s.run("DROP TABLE ks.a")
		time.Sleep(2 * time.Second) // so that ks.a is the oldest offline table
		oldest := s.truncate("ks", "b")
		time.Sleep(2 * time.Second)
		for len(s.node(0).View().Tables()) < schema.TablesMax {
			s.run("TRUNCATE ks.b")
		}
		s.warns(0, "TRUNCATE ks.b", "The schema has reached its limit")
		if _, err := s.tryUndrop(0, "ks.b", api.UndropOptions{ID: oldest}); statusOfProblem(err) != http.StatusNotFound {
			t.Errorf("the undrop of the oldest copy: %v", err)
		}
		s.undrop(0, "ks.a", api.UndropOptions{})
		s.counts("ks.a", 3)
	})
}

// TestFewerReplicasLoseNoWrite: the rows are on one replica when the replication is lowered, and no hint has a copy.
func TestFewerReplicasLoseNoWrite(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const rows, apart = 30, 2
		s := newCQLStory(t, 3, 3, mechanisms{antiEntropy: true})
		defer s.end()
		s.clean()
		mend := s.sever(apart, 0, 1)
		time.Sleep(30 * time.Second)
		for i := range rows {
			s.ask(apart, wire.One, fmt.Sprintf("INSERT INTO ks.a (p, c) VALUES ('p%d', 1)", i))
		}
		s.ask(0, wire.One, "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
		time.Sleep(time.Minute)
		mend()
		s.awaitAlive()
		s.clean()
		s.counts("ks.a", rows)
		if keys, _ := s.onDisk(s.node(0).View().TableNamed("ks", "a"), 0, 1, 2); keys != rows {
			t.Errorf("the nodes store %d copies of %d rows", keys, rows)
		}
	})
}

// TestAbortLosesNoWrite: the writes during a join are on all of the previous replicas too.
func TestAbortLosesNoWrite(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const rows, joiner = 30, 3
		o := newGrowingOf(t, 4, 3, alike)
		defer o.end()
		o.clean()
		o.logIn(0)
		s := &cqlStory{o, o.c.newCQLClient()}
		s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
		s.run("CREATE TABLE ks.a (p text, c int, PRIMARY KEY (p, c))")
		s.insertRows("ks.a", wire.All, 0, rows)
		o.c.Enter(joiner)
		o.phase(0, ring.Streaming, time.Minute)
		o.c.Kill(joiner, true, 0)
		o.c.Absent(joiner)
		s.insertRows("ks.a", wire.Quorum, rows, 2*rows)
		o.mustCall(http.MethodDelete, "/v1/layout/change", nil, nil)
		o.clean()
		if keys, _ := o.onDisk(o.node(0).View().TableNamed("ks", "a"), 0, 1, 2); keys != 3*2*rows {
			t.Errorf("the nodes store %d copies of %d rows", keys, 2*rows)
		}
	})
}

// TestCountedHintsOutlastTheirAge: a hint is the only copy of a write at ANY, whatever hints.max_age says.
func TestCountedHintsOutlastTheirAge(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const down = 2
		s := newCQLStory(t, 3, 1, everyday.with(func(c *node.Config) { c.Hints.MaxAge = time.Minute }))
		defer s.end()
		s.clean()
		hinted := s.on(down, "a")
		s.c.Stop(down)
		time.Sleep(10 * time.Second)
		s.ask(0, wire.Any, fmt.Sprintf("INSERT INTO ks.a (p, c) VALUES ('%s', 1)", hinted.partition))
		time.Sleep(10 * time.Minute)
		s.c.Start(down)
		time.Sleep(time.Minute)
		s.there(true, hinted)
	})
}
