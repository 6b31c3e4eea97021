package scale

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// load is a case: what is written, and how much.
type load struct {
	name, help string
	logs       eventgen.Logs
	// valueBytes, unless it is 0, replaces the log events by random text. size is then in bytes
	// on a node's disk, and otherwise in events.
	valueBytes int
	// sensors, unless it is 0, replaces the log events by the readings of so many sensors.
	sensors int
	size    int64
	batch   int64
	windows int
	runs    string // JSON that overrides fields of runs.Config
}

// With two runs in a merge in place of eight, a row goes through all its merges in a small store.
// Tiny seals fall behind, and without a limit on their backlog no request is refused and stored twice.
const (
	twoMerges   = `{"MergeFanIn":2,"Merges":2,"Final":0,"SettleAfter":10000000000}`
	threeMerges = `{"MergeFanIn":2,"Merges":3,"Final":0,"SettleAfter":10000000000}`
	manyFiles   = `{"Generation":310000,"SealFanIn":4,"Merges":-2,"Final":0,"Piece":16000,"Pieces":1000,"Backlog":0,"SettleAfter":10000000000}`
)

var cases = []load{
	{name: "bytes", help: "values of 4 KB; the size is on disk", logs: eventgen.Grouped(1), valueBytes: 4096, size: 2e9},
	{name: "rows", help: "log events over 100,000 streams, in batches of 1,000", logs: eventgen.Scattered(1), size: 3e6, batch: 1000},
	{name: "files", help: "log events in tiny runs and files", logs: eventgen.Scattered(1), size: 500e3, runs: manyFiles},
	{name: "scattered", help: "log events over 100,000 streams, merged twice", logs: eventgen.Scattered(1), size: 1.2e6, runs: twoMerges},
	{name: "grouped", help: "log events with one stream in a batch, merged twice", logs: eventgen.Grouped(1), size: 1.2e6, runs: twoMerges},
	{name: "third", help: "as scattered, but merged three times", logs: eventgen.Scattered(1), size: 2.4e6, runs: threeMerges},
	{name: "windows", help: "as rows, but in eight time windows", logs: eventgen.Scattered(1), size: 8e6, batch: 1000, windows: 8},
	{name: "sensors", help: "sensors' readings, by CQL; without the steps read, delete, steady and expire", sensors: 10_000, size: 3e6},
}

func caseHelp() string {
	var lines []string
	for _, l := range cases {
		lines = append(lines, fmt.Sprintf("  %-16s%s", l.name+":"+l.formatSize(), l.help))
	}
	return strings.Join(lines, "\n")
}

func (l load) formatSize() string {
	switch {
	case l.valueBytes > 0:
		return fmt.Sprintf("%gGB", float64(l.size)/1e9)
	case l.size >= 1e6:
		return fmt.Sprintf("%gM", float64(l.size)/1e6)
	}
	return fmt.Sprintf("%gk", float64(l.size)/1e3)
}

// parseCases reads -cases. runs, unless it is empty, replaces the overrides of all.
func parseCases(text, runs string) (loads []load, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		name, size, sized := strings.Cut(strings.TrimSpace(entry), ":")
		i := slices.IndexFunc(cases, func(l load) bool { return l.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown case %q: give any of\n%s", name, caseHelp())
		}
		l := cases[i]
		l.batch, l.windows, l.runs = cmp.Or(l.batch, 100), cmp.Or(l.windows, 1), cmp.Or(runs, l.runs)
		switch {
		case sized && l.valueBytes > 0:
			l.size, err = units.ParseSize(size)
		case sized:
			l.size, err = parseCount(size)
		}
		if err != nil {
			return nil, fmt.Errorf("size of the case %s: %w", name, err)
		}
		if l.events() < l.batch {
			return nil, fmt.Errorf("the case %s is smaller than one batch of %d events", entry, l.batch)
		}
		loads = append(loads, l)
	}
	return loads, nil
}

// parseCount reads a number of events, such as 500k or 1.2M.
func parseCount(text string) (int64, error) {
	n, err := strconv.ParseFloat(strings.NewReplacer("k", "e3", "M", "e6").Replace(text), 64)
	if err != nil || !(n >= 1 && n <= 1e12) {
		return 0, fmt.Errorf("%q is no number of events: give one such as 500k or 80M", text)
	}
	return int64(n), nil
}

// events returns the number of events in the load. For a size on disk that is an estimate.
func (l load) events() int64 {
	if l.valueBytes > 0 {
		return l.size / int64(l.valueBytes)
	}
	return l.size
}

// diskNeeded estimates the most space that a run of the case takes at any time.
func (l load) diskNeeded(steps []string, nodes, sides int) int64 {
	const (
		eventBytes = 80      // before the last merge, with the names of streams
		nodeBytes  = 1 << 30 // logs, unsealed rows, a merge's output and the least reserve
	)
	replica := l.size
	if l.valueBytes == 0 {
		replica *= eventBytes
	}
	need := int64(nodes) * (replica + replica/10 + nodeBytes) // a tenth is the node's reserve
	if slices.Contains(steps, "join") {
		need += replica*int64(nodes)/int64(nodes+1) + nodeBytes
	}
	if slices.Contains(steps, "backup") {
		need += replica + replica/10
	}
	return int64(sides) * need
}

func (s *session) checkDisk(l load) error {
	var volume unix.Statfs_t
	if err := unix.Statfs(s.out, &volume); err != nil {
		return fmt.Errorf("find the free space of %s: %w", s.out, err)
	}
	free := volume.Bavail * uint64(volume.Bsize)
	need := uint64(l.diskNeeded(s.steps, s.nodes, len(s.sides())))
	if need > free {
		return fmt.Errorf("the case needs about %s of disk, and %s has %s free: give a smaller size, leave out the steps join and backup, or give another -out",
			units.Bytes(need), s.out, units.Bytes(free))
	}
	return nil
}

// overrideVariable carries load.runs to a binary that was linked with its name.
const overrideVariable = "RUNS_CONFIG"

// checkOverride refuses a binary that would ignore the case's sizes, and so do other work.
func (s *session) checkOverride(l load) error {
	if l.runs == "" {
		return nil
	}
	return s.checkLinked(overrideVariable)
}

// checkLinked refuses a binary that does not read an environment variable.
func (s *session) checkLinked(variable string) error {
	for _, which := range s.sides() {
		binary, err := os.ReadFile(s.binaries[which])
		if err != nil {
			return err
		}
		if !bytes.Contains(binary, []byte(variable)) {
			return fmt.Errorf("%s does not read $%s: link it as make bench-scale does", s.binaries[which], variable)
		}
	}
	return nil
}
