//go:build linux

package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestGocql runs the tests that gocql runs against Cassandra, as they are.
func TestGocql(t *testing.T) {
	t.Run("v5", func(t *testing.T) { runGocql(t, 3, nil, "-proto=5", "-compressor=lz4") })
	t.Run("v4", func(t *testing.T) { runGocql(t, 1, nil, "-proto=4") })
	// With v3 these fail on Cassandra 5 too: one expects the schema tables of Cassandra 2, and the
	// other a new table in the driver's metadata before that is refreshed.
	failWithV3 := []string{"^TestGetAllTableMetadata$", "^TestRoutingStatementMetadata$"}
	t.Run("v3", func(t *testing.T) { runGocql(t, 1, failWithV3, "-proto=3") })
}

func runGocql(t *testing.T, nodes int, skip []string, args ...string) {
	suites := []string{fetched(t, "go/cassandra.test"), fetched(t, "go/integration.test")}
	var hosts []string
	for _, n := range startCluster(t, nodes) {
		hosts = append(hosts, n.host)
	}
	leftOut := append(leftOutOf(t, suites), skip...)
	args = append(args, "-test.v", "-test.timeout=15m", "-test.skip="+strings.Join(leftOut, "|"), "-gocql.cversion=5.0.0", "-gocql.timeout=60s",
		"-cluster="+strings.Join(hosts, ","), fmt.Sprint("-clusterSize=", nodes), fmt.Sprint("-rf=", nodes))
	var out string
	for _, suite := range suites {
		out += prints(t, exec.Command(suite, args...), "\n--- PASS")
	}
	count := func(verdict string) int { // some tests are in both suites
		all := regexp.MustCompile(`(?m)^--- `+verdict+`: \w+`).FindAllString(out, -1)
		slices.Sort(all)
		return len(slices.Compact(all))
	}
	t.Logf("%d passed, %d failed, %d skipped themselves, %d left out", count("PASS"), count("FAIL"), count("SKIP"), len(leftOut))
}

// leftOutOf is a pattern for each test that is listed as left out. All of them must exist.
func leftOutOf(t *testing.T, suites []string) (patterns []string) {
	var known []string
	for _, suite := range suites {
		known = append(known, strings.Fields(prints(t, exec.Command(suite, "-test.list=.")))...)
	}
	for _, name := range regexp.MustCompile(`(?m)^Test\S+`).FindAllString(contents(driverScripts+"gocql-left-out.txt"), -1) {
		if test, _, _ := strings.Cut(name, "/"); !slices.Contains(known, test) {
			t.Errorf("%s is left out, but gocql has no such test", name)
		}
		patterns = append(patterns, "^"+strings.ReplaceAll(name, "/", "$/^")+"$")
	}
	return patterns
}
