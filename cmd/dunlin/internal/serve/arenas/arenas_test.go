package arenas

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// TestMain lets the tests use their own binary as a node, with a budget in GiB and a settings file.
func TestMain(m *testing.M) {
	gib, err := strconv.ParseInt(os.Getenv("ARENAS_BUDGET"), 10, 64)
	if err != nil {
		os.Exit(m.Run())
	}
	err = Fit(gib<<30, os.Args[1])
	fmt.Printf("pid=%d arenas=%q error=%v", os.Getpid(), os.Getenv(variable), err)
}

func TestCountFollowsBudgetAndCores(t *testing.T) {
	for _, c := range []struct {
		budget      int64
		cores, want int
	}{{160 << 20, 64, 1}, {2 << 30, 64, 1}, {16 << 30, 4, 1}, {4 << 30, 32, 2}, {16 << 30, 16, 4}, {16 << 30, 32, 8}, {1 << 40, 256, 8}} {
		if got := count(c.budget, c.cores); got != c.want {
			t.Errorf("%d MiB and %d cores: %d arenas, want %d", c.budget>>20, c.cores, got, c.want)
		}
	}
}

func TestFitRestartsTheSameProcess(t *testing.T) {
	if !hasCHeap {
		t.Skip("there is no C heap")
	}
	for _, c := range []struct{ name, env, file, want string }{
		{"a large budget", "ARENAS_BUDGET=16", "", `arenas="8" error=<nil>`},
		{"a settings file", "ARENAS_BUDGET=4", "arenas.go", `arenas="2" error=<nil>`},
		{"a small budget", "ARENAS_BUDGET=2", "", `arenas="" error=<nil>`},
		{"the operator's choice", "ARENAS_BUDGET=16 MALLOC_ARENA_MAX=1", "", `arenas="1" error=<nil>`},
		{"settings from a pipe", "ARENAS_BUDGET=16", "/dev/stdin", `arenas="" error=the node keeps one C heap`},
	} {
		node := exec.CommandContext(t.Context(), os.Args[0], c.file)
		node.Env = append(strings.Fields(c.env), "GOMAXPROCS=32")
		node.Stdin = strings.NewReader("zone: a")
		out, err := node.Output()
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if want := fmt.Sprintf("pid=%d %s", node.Process.Pid, c.want); !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: %s, want %s", c.name, out, want)
		}
	}
}
