package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// runtimeBytes is about what the runtime needs for itself.
	runtimeBytes = 16 << 20
	// percentMax bounds the garbage that a large budget lets pile up.
	percentMax = 400
)

// limitHeap fits the collector to a budget, and looks anew after each collection. A GOGC that is set holds.
func limitHeap(budget int64) {
	read := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/gc/gogc:percent"}}
	metrics.Read(read)
	limit, percent := collector(budget, int64(read[0].Value.Uint64()+read[1].Value.Uint64()))
	debug.SetMemoryLimit(limit)
	if os.Getenv("GOGC") == "" && uint64(percent) != read[2].Value.Uint64() { // to set it stops the world
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new(*byte), limitHeap, budget)
}

// collector is the runtime's memory limit and GOGC when so many bytes are in use. Garbage may fill
// what the budget leaves: each collection takes all cores for some milliseconds, and a few a second
// are the p99. The limit is at least half as much again as is in use: nearer to that it frees nothing,
// and with a thousand connections the collector took half of the CPU.
func collector(budget, used int64) (limit int64, percent int) {
	room := budget - runtimeBytes - used
	return max(budget, runtimeBytes+used*3/2), int(min(max(100*room/max(used, 1), 100), percentMax))
}
