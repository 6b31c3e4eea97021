//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestFollowSurvivesItsNode: dunlin query --follow prints each pushed line once, while it starts
// and while its node is killed.
func TestFollowSurvivesItsNode(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 3)
	t.Cleanup(func() { explain(t, nodes) })
	pushed := 0
	push := func(to *node, lines int) {
		for range lines {
			body := fmt.Sprintf(`{"streams":[{"stream":{"app":"cart","pod":"p%d"},"values":[["%d","paid <%d>"],["%[2]d","noise"]]}]}`, pushed%5, time.Now().UnixNano(), pushed)
			await(t, readyDeadline, "a push", func() bool {
				r, _ := http.NewRequest(http.MethodPost, to.url()+"/loki/api/v1/push", strings.NewReader(body))
				r.Header = http.Header{"Content-Type": {"application/json"}, "X-Scope-Orgid": {"shop"}}
				response, err := http.DefaultClient.Do(r)
				return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusNoContent
			})
			pushed++
		}
	}
	push(nodes[0], 20)

	var out, loud buffer
	cmd := exec.Command(binary, "query", `{app="cart"} != "noise"`, "--follow", "--tenant", "shop", "--limit", "0", "-o", "table",
		"--node", nodes[0].host+","+nodes[1].host+","+nodes[2].host)
	cmd.Stdout, cmd.Stderr = &out, &loud
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	awaitAll := func() {
		await(t, time.Minute, "all pushed lines", func() bool { return strings.Count(out.String(), "paid <") >= pushed })
	}
	push(nodes[0], 100)
	awaitAll()

	serving := 0
	await(t, readyDeadline, "a node with the tail", func() bool {
		serving = (serving + 1) % len(nodes)
		_, metrics := get(nodes[serving].admin() + "/metrics")
		return strings.Contains(metrics, "\ndunlin_tail_readers 1\n")
	})
	other := nodes[(serving+1)%len(nodes)]
	push(other, 50)
	nodes[serving].kill()
	push(other, 50)
	awaitAll()

	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v: %s", err, &loud)
	}
	for i := range pushed {
		if n := strings.Count(out.String(), fmt.Sprintf("  paid <%d>\n", i)); n != 1 {
			t.Fatalf("line %d is printed %d times:\n%s", i, n, &out)
		}
	}
	if text := out.String(); strings.Contains(text, "noise") || strings.Contains(text, "loki/") || !strings.Contains(text, `{pod="p1"}`) {
		t.Errorf("the output:\n%s", text)
	}
}
