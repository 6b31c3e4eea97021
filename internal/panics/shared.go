package panics

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// shared says which source files change state that outlives a request: the stores, the catalog,
// queues, connections, limiters, and writes that are coalesced with other clients'. A panic in the
// middle of such a change may leave a mutex locked, a waiter without its response, or a store that
// differs from its caches. Only a restart is sure to mend that.
//
// A key is a package's directory, without its subdirectories, or a file, which overrides its directory.
// A file with false only reads shared state, and closes what it opens with defer.
//
// The stack is compared with this table after a panic, so the rule costs requests nothing.
var shared = map[string]bool{
	"storage":               true,
	"storage/changes.go":    false,
	"storage/cursor.go":     false,
	"storage/lookup.go":     false,
	"storage/search.go":     false,
	"storage/scan.go":       false,
	"storage/slice.go":      false,
	"storage/slice_head.go": false,
	"storage/trim.go":       false,
	"storage/internal/runs": true, // every read of rows reaches Pebble through it

	"storage/internal/runs/rowlog":       true,
	"storage/internal/logfile/keeper.go": true,

	"replica":              true,
	"replica/acceptor.go":  false, // votes and increments change rows only on a committer
	"replica/increment.go": false,
	"replica/behind.go":    false,
	"replica/changes.go":   false,
	"replica/heaviest.go":  false,
	"replica/indexes.go":   false,
	"replica/list.go":      false,
	"replica/query.go":     false,
	"replica/read.go":      false,
	"replica/scan.go":      false,

	"coordinator/admission.go": true,
	"coordinator/coalescer.go": true,
	"coordinator/delivery.go":  true,
	"coordinator/group.go":     true,
	"coordinator/handoff.go":   true,
	"coordinator/window.go":    true,

	"transport":            true,
	"transport/control.go": false,
	"transport/method.go":  false,
	"transport/reads.go":   false,
	"transport/slot":       true,

	"bounds":         true,
	"bounds/read.go": false,

	"antientropy":                 true,
	"antientropy/ledger":          true,
	"antientropy/purge":           true,
	"batchlog":                    true,
	"catalog":                     true,
	"catalog/define.go":           false, // it only wraps the changes of callers
	"hinted":                      true,
	"hlc":                         true,
	"internal/diagnose/copyguard": true,
	"membership":                  true,
	"rebalance":                   true,
	"scrub":                       true,
}

// isShared looks up a file by its path in the module.
func isShared(file string) bool {
	if is, listed := shared[file]; listed {
		return is
	}
	return shared[path.Dir(file)] && !strings.HasSuffix(file, "_test.go")
}

// inspectStack returns the place of a panic in Dunlin's source, and the first shared file that it
// has unwound, if any. The function that was passed to the Guard does not count, nor do its
// callers: so shared code can guard a call that is itself free of shared state.
func inspectStack() (place, sharedFile string) {
	frames := unwoundFrames()
	if len(frames) == 0 {
		return "", ""
	}
	place = fmt.Sprintf("%s:%d", frames[0].File, frames[0].Line)
	for _, frame := range frames[:len(frames)-1] {
		if isShared(frame.File) {
			return place, frame.File
		}
	}
	return place, ""
}

// unwoundFrames returns Dunlin's frames from the panic to the innermost Guard.Do, with paths in the module.
func unwoundFrames() (unwound []runtime.Frame) {
	_, self, _, _ := runtime.Caller(0)
	root := strings.TrimSuffix(self, "internal/panics/shared.go")
	frames := runtime.CallersFrames(callers())
	for {
		frame, more := frames.Next()
		if !more || strings.HasSuffix(frame.Function, "/internal/panics.(*Guard).Do") {
			return unwound
		}
		file, inModule := strings.CutPrefix(frame.File, root)
		if inModule && file != "internal/panics/shared.go" && file != "internal/panics/guard.go" {
			frame.File = file
			unwound = append(unwound, frame)
		}
	}
}

// callers returns the whole stack, however deep it is.
func callers() []uintptr {
	for size := 128; ; size *= 2 {
		stack := make([]uintptr, size)
		if n := runtime.Callers(1, stack); n < size {
			return stack[:n]
		}
	}
}
