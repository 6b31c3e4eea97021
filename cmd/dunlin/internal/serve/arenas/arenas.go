// Package arenas gives a node with many cores and much memory several C heaps.
//
// Pebble's block cache lives on the C heap, so each cache miss takes that heap's lock. Package
// storage limits glibc to one heap (an arena), because each further one retains freed memory
// outside the budget. glibc fixes that limit when the first threads start, which is before a Go
// program can read its settings. So a node whose budget allows more replaces its own process with
// one that has MALLOC_ARENA_MAX in its environment. It keeps its process id, and has opened no
// store or port by then.
//
// No service file, image or chart could set the variable instead: their budgets are shares of a
// machine that they do not know.
package arenas

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"
)

// variable is glibc's limit on the number of arenas.
const variable = "MALLOC_ARENA_MAX"

const (
	coresPerArena  = 4
	budgetPerArena = 2 << 30
	maxArenas      = 8
)

// count is how many arenas both the cores and the memory budget justify.
func count(budget int64, cores int) int {
	return max(1, min(cores/coresPerArena, int(budget/budgetPerArena), maxArenas))
}

// Fit starts the program again if a memory budget allows more than one arena, and then does not
// return. It does nothing if MALLOC_ARENA_MAX is set, or the program has no C heap. settingsFile may be
// empty. After an error the program can go on, with one arena.
func Fit(budget int64, settingsFile string) error {
	arenas := count(budget, runtime.GOMAXPROCS(0))
	if _, set := os.LookupEnv(variable); set || arenas == 1 || !hasCHeap {
		return nil
	}
	err := restart(settingsFile, variable+"="+strconv.Itoa(arenas))
	return fmt.Errorf("the node keeps one C heap, which may slow its reads: set %s=%d in its environment: %w", variable, arenas, err)
}

// restart returns only if it fails.
func restart(settingsFile, assignment string) error {
	if info, err := os.Stat(settingsFile); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file, and cannot be read again", settingsFile)
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(program, os.Args, append(os.Environ(), assignment))
}
