//go:build linux

package e2e

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
)

var temporalTests = flag.String("temporal-tests", "^TestCassandra", "the pattern of Temporal's tests that TestTemporal runs")

// TestApps runs unmodified applications of Cassandra, through the programs in scripts/drivers/apps.
func TestApps(t *testing.T) {
	fetched(t, "")
	nodes := startCluster(t, 3)
	awaitNewestFeatures(t, nodes)
	host := nodes[0].host
	t.Run("Pekko", func(t *testing.T) {
		prints(t, javaApp(t, "pekko", host), "recovered 3145728 bytes", "Tests: succeeded 29, failed 0")
	})
	t.Run("JanusGraph", func(t *testing.T) {
		prints(t, javaApp(t, "janusgraph", host),
			"vertices 100, edges 100", "ten after port95 is port5\n", "a duplicate is refused", "without port7: vertices 99, edges 98")
	})
	t.Run("Spring", func(t *testing.T) { prints(t, javaApp(t, "spring", host), "are right") })
	t.Run("migrations", func(t *testing.T) {
		out := prints(t, javaApp(t, "migrations", host), "Flyway ran [1, 2]", "cassandra-migration ran [1, 2]")
		if strings.Contains(out, "ERROR") {
			t.Errorf("a migration has logged an error:\n%s", out)
		}
	})
	for _, version := range []string{"3", "5"} {
		t.Run("cqlengine-v"+version, func(t *testing.T) {
			prints(t, exec.Command(fetched(t, "python/bin/python"), driverScripts+"apps/cqlengine/models.py", host, version), "are right")
		})
	}
	t.Run("ScalarDB", func(t *testing.T) { transferWhileNodeDies(t, nodes) })
}

// awaitNewestFeatures waits until a new cluster has raised its feature level.
func awaitNewestFeatures(t *testing.T, nodes []*node) {
	t.Helper()
	for _, n := range nodes {
		await(t, readyDeadline, n.host+" to use its newest features", func() bool {
			s, ok := statusOf(n)
			return ok && s.FeatureLevel == s.SupportedFeatureLevel
		})
	}
}

// javaApp is the command that runs one of the Java programs.
func javaApp(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	dir := "apps/" + name
	classpath := strings.Join([]string{fetched(t, dir+"/classes"), fetched(t, dir+"/*"), driverScripts + dir}, ":")
	return exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classpath, "apps.Main"}, args...)...)
}

// transferWhileNodeDies kills a node that coordinates ScalarDB's transactions, and starts it again.
func transferWhileNodeDies(t *testing.T, nodes []*node) {
	const sum = 12_000
	bank := &program{name: "ScalarDB"}
	bank.start(t, javaApp(t, "scalardb"))
	bank.must(t, "open "+nodes[0].host)
	bank.must(t, "transfer 20")
	if t.Failed() {
		return
	}

	victim := nodes[0]
	ballots := func() float64 { return metric(victim, "dunlin_coordinator_paxos_attempts_total") }
	before := ballots()
	var transfers sync.WaitGroup
	defer transfers.Wait()
	transfers.Go(func() { bank.must(t, "transfer 150") })
	await(t, readyDeadline, victim.host+" to coordinate transfers", func() bool { return ballots() > before+50 })
	victim.kill()
	transfers.Wait()
	bank.must(t, "audit", sum)

	// The node that has missed transfers is now needed for every majority.
	victim.start()
	victim.awaitReady()
	victim.awaitMembers(len(nodes))
	nodes[1].kill()
	bank.must(t, "transfer 50")
	bank.must(t, "audit", sum)
}

// TestTemporal runs the tests that Temporal runs against Cassandra, as they are.
func TestTemporal(t *testing.T) {
	suite, source := fetched(t, "temporal/persistence.test"), fetched(t, "temporal/source")
	nodes := startCluster(t, 3)
	awaitNewestFeatures(t, nodes)
	// One at a time, because some race against TTLs of a few seconds.
	cmd := exec.Command(suite, "-test.v", "-test.timeout=25m", "-test.parallel=1", "-test.run="+*temporalTests)
	cmd.Dir = source + "/common/persistence/tests"
	cmd.Env = append(os.Environ(), "CASSANDRA_SEEDS="+nodes[0].host, "TEMPORAL_ROOT="+source)
	out := prints(t, cmd, "--- PASS")
	for _, line := range regexp.MustCompile(`(?m)^--- .*`).FindAllString(out, -1) {
		t.Log(line)
	}
	t.Logf("with subtests: %d passed, %d failed, %d skipped themselves",
		strings.Count(out, "--- PASS"), strings.Count(out, "--- FAIL"), strings.Count(out, "--- SKIP"))
}
