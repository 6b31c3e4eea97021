package soak

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// groupLevel covers the writes of every kind of quorum.
const groupLevel = quorum.EachQuorum

// replication has the number of replicas in each datacenter that has any.
type replication []int

func (r replication) total() (n int) {
	for _, replicas := range r {
		n += replicas
	}
	return n
}

// fewest is the least number of replicas that satisfies a level.
func (r replication) fewest(level quorum.Level) (n int) {
	switch level {
	case quorum.Any:
		return 0
	case quorum.LocalQuorum:
		return slices.Min(r)/2 + 1
	case quorum.EachQuorum:
		for _, replicas := range r {
			n += replicas/2 + 1
		}
		return n
	}
	n, _ = level.Need(r.total()) // parseLevel has refused a level that needs too many
	return n
}

// overlap reports whether every read meets a replica of every write, through whichever nodes they go.
func (r replication) overlap(write, read quorum.Level) bool {
	// Each kind of quorum has a majority in some datacenter, where it meets each_quorum.
	quorums := []quorum.Level{quorum.Quorum, quorum.LocalQuorum, quorum.EachQuorum}
	bothQuorums := slices.Contains(quorums, write) && slices.Contains(quorums, read)
	if bothQuorums && (write == quorum.EachQuorum || read == quorum.EachQuorum) {
		return true
	}
	return r.fewest(write)+r.fewest(read) > r.total()
}

// promises says which checks the consistency levels guarantee.
type promises struct {
	finalLevel string   // at which the final check reads
	unpromised []string // names of checks
	singleCopy bool     // a write may be acknowledged by one disk
}

// promise works out the guarantees of a load. finalLevel is empty unless the user has chosen it.
func promise(load Load, finalLevel string, c *cluster) (promises, error) {
	write, read, err := load.levels(c.replication.total())
	if err != nil {
		return promises{}, err
	}
	final := read
	if !c.replication.overlap(write, read) {
		final = quorum.All
	}
	if finalLevel != "" {
		if final, err = parseLevel("r", finalLevel, c.replication.total()); err != nil {
			return promises{}, err
		}
	}
	p := promises{finalLevel: final.String(), singleCopy: c.replication.fewest(write) <= 1}
	for _, check := range []struct {
		name   string
		level  quorum.Level
		sloppy bool
	}{
		{checkEvents, final, c.events.Sloppy},
		{checkKeys, final, c.values.Sloppy},
		{checkCounts, final, c.events.Sloppy},
		{checkConditions, final, c.values.Sloppy},
		{checkGroup, groupLevel, c.events.Sloppy},
		{checkLiveEvents, read, c.events.Sloppy},
		{checkLiveKeys, read, c.values.Sloppy},
		{checkLiveCounts, read, c.events.Sloppy},
	} {
		if check.sloppy || !c.replication.overlap(write, check.level) {
			p.unpromised = append(p.unpromised, check.name)
		}
	}
	return p, nil
}

func (p *promises) covers(check string) bool { return !slices.Contains(p.unpromised, check) }

// tolerates reports whether old data is no loss in a check. The checks of stored data tolerate
// nothing: at every level, an acknowledged write must arrive in the end.
func (p *promises) tolerates(check string) bool {
	ofStoredData := check == checkEvents || check == checkKeys || check == checkCounts || check == checkConditions
	return !ofStoredData && !p.covers(check)
}

// caveats says in sentences what the levels cannot promise.
func (p *promises) caveats() (sentences []string) {
	var tolerant, strict []string
	for _, check := range p.unpromised {
		if p.tolerates(check) {
			tolerant = append(tolerant, check)
		} else {
			strict = append(strict, check)
		}
	}
	if tolerant != nil {
		sentences = append(sentences, fmt.Sprintf("Not promised: %s. R + W is not above N, or hints count toward W. "+
			"Old data in these checks is counted, and is no loss.", strings.Join(tolerant, ", ")))
	}
	if strict != nil {
		sentences = append(sentences, fmt.Sprintf("Not promised at r=%s until hints and repair have caught up: %s. "+
			"If these checks fail, wait and repeat --check.", p.finalLevel, strings.Join(strict, ", ")))
	}
	if p.singleCopy {
		sentences = append(sentences, "Not promised: that a write survives the loss of one disk. The check reports such a write as a loss.")
	}
	return sentences
}
