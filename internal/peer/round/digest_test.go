package round

import (
	"bytes"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// Two replicas have different writes of an event, with equal timestamps. The merge has the type of
// either and the data of either.
func TestEqualDigestsMeanThatTheMergeHasTheLeadersResult(t *testing.T) {
	b, agreed := newBench(t), 0
	programs := 250
	if testing.Short() {
		programs = 80
	}
	for seed := range programs {
		r := newRandom(seed)
		p := b.program("", r.metric())
		stream := r.pick(someStreams...)
		if p.OnLabels() {
			stream = r.pick(someStreams[3:]...)
		}
		types := []string{r.pick(someTypes...), r.pick(someTypes...), "error"}
		var replies []Reply // by type, and then by data
		for _, typ := range types {
			for _, data := range someData {
				replies = append(replies, b.giveRows(b.collector(p, Leader), newEvent(500, stream, typ, data)).Reply())
			}
		}
		n := len(someData)
		for own := range replies {
			for other := range replies {
				if own == other || replies[own].Digest != replies[other].Digest {
					continue
				}
				agreed += int(bit(replies[own].Digest != 0 && own%n != other%n))
				for _, merged := range [...]int{other, own/n*n + other%n, other/n*n + own%n} {
					if !bytes.Equal(replies[merged].Result, replies[own].Result) {
						show := func(i int) string { return types[i/n] + " " + someData[i%n] }
						t.Fatalf("seed %d: %s: %q and %q agree, but %q has another result", seed, p.Text(), show(own), show(other), show(merged))
					}
				}
			}
		}
	}
	if agreed < programs {
		t.Errorf("only %d pairs of candidates have agreed: the digest covers more than the result needs", agreed)
	}
}

// Each replica has two events out of few parts, so that many pairs of replicas differ by an exchange.
func TestNoTwoChangesCancelInADigest(t *testing.T) {
	b := newBench(t)
	p := b.program("", `sum by (type) (bytes_over_time({stream=~".+"}[1h]))`)
	var events []Event
	for i := range 32 {
		part := func(n int) string { return []string{"1", "2"}[i>>n&1] }
		e := newEvent(500, part(0), part(1), part(2))
		e.ID = newEvent(500, "", "", "").ID
		e.ID[0] ^= byte(i >> 3 & 1)
		e.ID[8] ^= byte(i >> 4 & 1)
		events = append(events, e)
	}
	seen := map[uint64][2]int{}
	for i := range events {
		for j := range i {
			digest := b.giveRows(b.collector(p, Follower), events[i], events[j]).Reply().Digest
			if earlier, ok := seen[digest]; ok {
				t.Fatalf("the events %d and %d have the digest of the events %d", i, j, earlier)
			}
			seen[digest] = [2]int{i, j}
		}
	}
	reseeded := b.collector(p, Follower)
	reseeded.digest.seed = 8
	if _, ok := seen[b.giveRows(reseeded, events[:2]...).Reply().Digest]; ok {
		t.Error("the digest does not depend on the seed")
	}
}

// One replica shows only the type, and the other only the data. Each may have the other cell's tombstone.
func TestRowWithoutMarkerIsDigestedWhole(t *testing.T) {
	b := newBench(t)
	p := b.program("", `sum(count_over_time({stream="a"}[1h]))`)
	digest := func(e Event) uint64 {
		c, row := b.collector(p, Follower), rowOf(e)
		row.Liveness = record.Liveness{}
		if err := c.Row(b.key(e), row.Append(nil), record.NoShadow); err != nil {
			t.Fatal(err)
		}
		return c.Reply().Digest
	}
	if digest(newEvent(500, "a", "a", "")) == digest(newEvent(500, "a", "", "1")) {
		t.Error("the digests agree on a row that the merge may hide")
	}
}
