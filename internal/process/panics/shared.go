package panics

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
)

// This file decides whether a panic may be recovered. A panic in the middle of a change of shared state may
// leave a mutex locked, a waiter without its response, or a store that differs from its caches. Only a
// restart is sure to mend that. The decision reads the stack after the panic, so it costs requests nothing.
//
// The lists name packages, types and methods, and never what is safe. So no query depends on an entry.

// stores both read and change a node's rows. They count as changing them, except within Recoverable.
var stores = []string{
	"internal/replica", "internal/replica/directory", "internal/replica/late",
	"internal/replica/order", "internal/replica/pending", "internal/replica/quarantine",
	"storage", "storage/internal/runs", "storage/internal/runs/rowlog",
}

// shared changes state that outlives a request, whoever calls it. It must run no user's query or filter.
var shared = []string{
	"antientropy", "antientropy/internal/ledger", "antientropy/internal/purge", "hinted/batchlog",
	"internal/cluster/catalog", "hinted", "internal/process/hlc", "internal/cluster/copyguard",
	"internal/cluster/membership", "internal/cluster/rebalance", "internal/replica/scrub",

	// Limiters and connections.
	"internal/process/bounds.Bound", "internal/process/bounds.Guest", "internal/process/bounds.Holder",
	"internal/process/bounds.Lobby", "internal/process/bounds.Turns", "internal/peer/transport.Channel",
	"internal/peer/transport.Transport.Apply", "internal/peer/transport.Transport.GiveUp",
	"internal/peer/transport.Transport.SetPeers", "internal/peer/transport.Transport.meet", "internal/peer/transport.asker",
	"internal/peer/transport.askers", "internal/peer/transport.conn", "internal/peer/transport.conns",
	"internal/peer/transport.desk", "internal/peer/transport.line", "internal/peer/transport.peer",
	"internal/peer/transport.permits", "internal/peer/transport.readers", "internal/peer/transport.room",
	"internal/peer/transport/slot",

	// Writes that are coalesced with other clients'.
	"coordinator.Coordinator.deliver", "coordinator.Coordinator.storeHint", "coordinator.admission", "coordinator.coalescer",
	"coordinator.delivery", "coordinator.group", "coordinator.straggler", "coordinator.transfer", "coordinator.window",

	// The ways by which a store changes.
	"internal/replica.apply", "storage.Engine.Quiesce", "storage.committer", "storage.reclaimer",
	"storage/internal/logfile.Keeper", "storage/internal/runs.Store.Exclusively", "storage/internal/runs.eviction",
	"storage/internal/runs.job",

	// Code of the stores that unlocks a mutex without defer.
	"internal/replica.committerSums.load", "storage/internal/runs.Store.EvictAll", "storage/internal/runs.Store.ReadPacks",
	"storage/internal/runs.Store.Receive", "storage/internal/runs.scheduler.ended",
	"storage/internal/runs.moments.freeRetired", "storage/internal/runs.generations.replaceSpare",
	"storage/internal/runs.OpenRuns.EndDamaged", "storage/internal/runs.OpenRuns.closeAfter",

	// A reader's hold on files and buffers, which no deferred call can release if it is half taken or half released.
	"storage/internal/runs.ColumnScan.Close", "storage/internal/runs.Iter.Close", "storage/internal/runs.Store.NewIter",
	"storage/internal/runs.Store.newIter",
}

// pebblePrefix begins the names of Pebble's functions, whose locks and caches nothing here can check.
const pebblePrefix = "github.com/cockroachdb/pebble/"

// Recoverable calls work, and lets a Guard recover its panic although work runs in a store. So it covers all
// that a read calls, wherever that code lies. The work must release what it holds with defer.
//
// The panic still ends the process if it unwinds a locked Mutex, Pebble, or code in the list shared.
func Recoverable(work func()) { work() }

// frame is a call that a panic has unwound.
type frame struct {
	name  string // as in the lists: "storage.Engine.Search.func1"
	place string // the file and line in the module; empty outside Dunlin
}

const (
	guardName       = "internal/process/panics.Guard.Do"
	recoverableName = "internal/process/panics.Recoverable"
)

// belongsTo reports whether a function is one of some entries, or a part of one.
func belongsTo(name string, entries []string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool { return strings.HasPrefix(name+".", entry+".") })
}

// culprit returns the first of some frames that may have left shared state inconsistent, or "".
func culprit(frames []frame) string {
	recoverable := slices.ContainsFunc(frames, func(f frame) bool { return f.name == recoverableName })
	// The function literals that the Guard calls do not count. So shared code can guard a call that is
	// itself free of shared state.
	for len(frames) > 0 && isLiteral(frames[len(frames)-1].name) {
		frames = frames[:len(frames)-1]
	}
	for _, f := range frames {
		switch {
		case strings.Contains(f.place, "_test.go:"):
		case strings.HasPrefix(f.name, pebblePrefix), belongsTo(f.name, shared):
			return f.name
		case !recoverable && belongsTo(f.name, stores):
			return f.name
		}
	}
	return ""
}

// isLiteral reports whether a name is that of a function literal: "F.func1", or "F.func1.2" inside that.
func isLiteral(name string) bool {
	stem := strings.TrimRight(name, "0123456789.")
	return stem != name && strings.HasSuffix(stem, ".func")
}

// placeOf returns where in Dunlin's source some frames have panicked.
func placeOf(frames []frame) string {
	for _, f := range frames {
		if f.place != "" {
			return f.place
		}
	}
	return ""
}

// unwoundFrames returns the frames from a panic to the innermost Guard.Do. It runs in the Guard's deferred call.
func unwoundFrames() (unwound []frame) {
	_, self, _, _ := runtime.Caller(0)
	root := strings.TrimSuffix(self, "internal/process/panics/shared.go")
	module := strings.TrimSuffix(reflect.TypeFor[Guard]().PkgPath(), "internal/process/panics")
	panicked := false // the frames before are the Guard's own
	withoutBrackets := strings.NewReplacer("(*", "", ")", "", "[...]", "")
	frames := runtime.CallersFrames(callers())
	for {
		next, more := frames.Next()
		f := frame{name: withoutBrackets.Replace(strings.TrimPrefix(next.Function, module))}
		if !more || f.name == guardName {
			return unwound
		}
		if file, inModule := strings.CutPrefix(next.File, root); inModule {
			f.place = fmt.Sprintf("%s:%d", file, next.Line)
		}
		if panicked {
			unwound = append(unwound, f)
		}
		panicked = panicked || f.name == "runtime.gopanic"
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
