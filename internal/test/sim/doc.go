// Package sim is the cluster simulator for fault-injection tests. It runs real nodes in one
// process and in virtual time (testing/synctest), with a faulty in-memory network, disks that
// lose unsynced data in a crash, and skewed clocks.
//
// Most crashes come in the middle of a node's work: before its n-th write to a log or
// sync of one. A report tells how many have lost data.
//
// What not every run has is asked for by name (-faults "crash,wrong clock"): see Everyday.
//
// One seed is one schedule of faults (Plan), the same to the nanosecond in every
// run; what the nodes make of it differs a little from run to run, since the Go
// scheduler is not seeded. A run has a fault phase, then everything heals, every
// node crashes once more, and the checkers judge the recorded history:
//
//   - no acknowledged write is lost to reads with R+W > N, while faults last too;
//   - nothing is read that was never written, or that was refused;
//   - merged reads converge: at the end, all nodes answer a read of all replicas
//     alike;
//   - nothing that was deleted or has expired comes back, also after it was purged;
//   - quorum reads never go back; a client's writes are stamped in order;
//   - who follows all streams from node to node has every event up to the mark that it was
//     told, also those that are acknowledged later;
//   - all of a logged batch of CQL is there or nothing, and its event was followed, whatever
//     timestamp its driver gave it;
//   - an increment is counted once if it was acknowledged, at most once if it timed out, and
//     never if it was refused or deleted;
//   - conditional writes and serial reads of CQL are linearizable, and the next one that
//     succeeds settles a timeout;
//   - with two datacenters, what a majority in one has acknowledged or shown, each later
//     majority in it shows; so does every one after each_quorum;
//   - replicas become equal by themselves, at the larger of their horizons, and
//     all hints are replayed.
//
// A report says how many operations each checker has judged, and how many it has excused. The
// random runs fail if a checker judges less than its floor.
//
// scripts/planted.sh builds nodes with bugs, each of which a checker has to find.
//
// Writes whose outcome a client could not learn may have happened or not. The
// checkers are free functions over a History, tested on planted violations.
//
// The network loses one packet in 2,000, which holds its connection up for 200 ms. A scenario
// that must catch a shorter moment has to prolong it, or to end the losses (endLosses).
//
// Run, and repeat a seed:
//
//	go test ./internal/test/sim -run TestSeeds -seeds 10
//	go test ./internal/test/sim -run TestSeeds -seed 7 -v
//
// A Cluster owns the goroutines of its nodes, the driver of the faults and the
// clients, and waits for all of them, also for those of crashed boots, before
// the run ends. Nothing here sleeps or does I/O while holding a mutex: that
// would stop virtual time.
package sim
