package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestANodeRemembersItsCrash: SIGABRT makes the runtime write a trace, as a panic does.
func TestANodeRemembersItsCrash(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	const noCrash = "\ndunlin_node_last_crash_timestamp_seconds 0\n"
	restart := func(by syscall.Signal) (code int, diagnosis, metrics string) {
		n.signal(by)
		n.awaitEnd(readyDeadline)
		n.start()
		n.awaitReady()
		code, diagnosis = cli(t, "doctor", "--data-dir", n.dir)
		_, metrics = get(n.admin() + "/metrics")
		return code, diagnosis, metrics
	}
	if _, diagnosis, metrics := restart(syscall.SIGTERM); strings.Contains(diagnosis, "crashed") || !strings.Contains(metrics, noCrash) {
		t.Errorf("a clean stop counts as a crash:\n%s", diagnosis)
	}

	code, diagnosis, metrics := restart(syscall.SIGABRT)
	file := filepath.Join(n.dir, "crash.log")
	if code != 1 || !strings.Contains(diagnosis, "SIGABRT") || !strings.Contains(diagnosis, file) || strings.Contains(metrics, noCrash) {
		t.Errorf("after a crash, the exit code is %d:\n%s", code, diagnosis)
	}
	if trace, err := os.ReadFile(file); err != nil || !strings.Contains(string(trace), "node.(*Node).Run") {
		t.Errorf("the trace: %v\n%.1000s", err, trace)
	}

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	_, diagnosis = cli(t, "doctor", "--data-dir", n.dir)
	if _, metrics = get(n.admin() + "/metrics"); strings.Contains(diagnosis, "crashed") || !strings.Contains(metrics, noCrash) {
		t.Errorf("the crash is reported without its trace:\n%s", diagnosis)
	}
}
