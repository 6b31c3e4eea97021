package serve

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
	read := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/gogc:percent"}, {Name: "/gc/scan/heap:bytes"},
	}
	metrics.Read(read)
	live, stacks, pointers := read[0].Value.Uint64(), read[1].Value.Uint64(), read[3].Value.Uint64()
	limit, percent := collector(budget, int64(live+stacks), int64(pointers+stacks))
	debug.SetMemoryLimit(limit)
	if os.Getenv("GOGC") == "" && uint64(percent) != read[2].Value.Uint64() { // to set it stops the world
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new(*byte), limitHeap, budget)
}

// collector is the runtime's memory limit and GOGC when so many bytes are in use. Garbage may fill
// what the budget leaves: each collection takes all cores for some milliseconds, and a few a second
// are the p99.
//
// Beyond the budget, the room for garbage follows the cost of a collection: the bytes that must be
// scanned. A thousand connections need half as much again as is in use, or the collector takes half
// of the CPU. The buffers of bulk writes have no pointers, and need a quarter.
func collector(budget, used, scanned int64) (limit int64, percent int) {
	room := budget - runtimeBytes - used
	garbage := min(max(scanned, used/4), used/2)
	return max(budget, runtimeBytes+used+garbage), int(min(max(100*room/max(used, 1), 100), percentMax))
}
