package record

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const (
	typeColumn = 3
	dataColumn = 4
)

var eventSuffix = []byte{0x40, 1}

type changeKind int

const (
	restrictedAppend changeKind = iota
	overwrite
	rowDeletion
	rangeDeletion
	partitionDeletion
	restamped // a restricted append whose first round had the timestamp of an earlier second
)

// change is one write to an event. Each has a second of its own, unless a test wants ties.
type change struct {
	kind   changeKind
	second int64
	data   string
	ttl    uint32
	stale  int64 // the second of the first round
}

func (c change) timestamp() int64 { return c.second * microsPerSecond }
func (c change) ofHead() bool     { return c.kind == rangeDeletion || c.kind == partitionDeletion }

func (c change) String() string {
	return fmt.Sprintf("%s@%d %.8q ttl %d", [...]string{"append", "overwrite", "delete", "range", "partition", "restamped"}[c.kind], c.second, c.data, c.ttl)
}

func (c change) fragment() []byte {
	deletion := Deletion{Timestamp: c.timestamp(), Seconds: c.second}
	switch c.kind {
	case rowDeletion:
		return (&Row{Deletion: deletion}).Append(nil)
	case rangeDeletion:
		return (&Head{Ranges: []RangeTombstone{{End: []byte{0x41}, Deletion: deletion}}}).Append(nil)
	case partitionDeletion:
		return (&Head{Deletion: deletion}).Append(nil)
	case restamped:
		later, _ := AppendLater(nil, SpaceRows, c.firstRound(), (c.second-c.stale)*microsPerSecond)
		return later
	case restrictedAppend, overwrite:
	}
	live := Live(c.timestamp(), 0, 0)
	if c.ttl > 0 {
		live = Live(c.timestamp(), c.ttl, c.second+int64(c.ttl))
	}
	cell := func(column uint16, value string) Cell {
		return Cell{Column: column, Timestamp: live.Timestamp, TTL: live.TTL, Expiry: live.Expiry, Value: []byte(value)}
	}
	row := Row{Liveness: live, Cells: []Cell{PlaceCell(nil, c.timestamp(), live), cell(typeColumn, c.data[:1]), cell(dataColumn, c.data)}}
	if c.kind == restrictedAppend {
		row.Cells = append(row.Cells, RestrictedCell(live.Timestamp))
	}
	return row.Append(nil)
}

func (c change) firstRound() []byte { return change{second: c.stale, data: c.data}.fragment() }

// withStaleClocks turns some appends into restamped ones. Their contents are new: with the timestamp and
// the content of another version, a first round is that version.
func withStaleClocks(rng *rand.Rand, changes []change) []change {
	for i, c := range changes {
		if c.kind == restrictedAppend && i > 0 && rng.IntN(3) == 0 {
			changes[i] = change{kind: restamped, second: c.second, stale: 1 + rng.Int64N(c.second-1), data: fmt.Sprint(i)}
		}
	}
	return changes
}

// expectedAt applies changes one after the other, as a single server with a lock would.
func expectedAt(changes []change, now int64) (data string) {
	expiry := Never
	for _, c := range changes {
		switch {
		case c.kind == rowDeletion, c.ofHead():
			data = ""
		case c.kind == overwrite, data == "", expiry <= c.second:
			data, expiry = c.data, Never
			if c.ttl > 0 {
				expiry = c.second + int64(c.ttl)
			}
		}
	}
	if expiry <= now {
		return ""
	}
	return data
}

var smallContents = []string{"a", "b", "c, and more than a hash"}

func randomChanges(rng *rand.Rand, n int, contents []string) []change {
	changes := make([]change, n)
	for i := range changes {
		c := change{second: int64(i + 1), data: contents[rng.IntN(len(contents))]}
		if rng.IntN(5) < 2 {
			c.kind = overwrite + changeKind(rng.IntN(4))
		}
		if c.kind == overwrite && rng.IntN(2) == 0 {
			c.ttl = uint32(1 + rng.IntN(4))
		}
		changes[i] = c
	}
	return changes
}

func mergePresent(space Space, fragments ...[]byte) []byte {
	var m Merger
	m.Reset(space)
	for _, f := range fragments {
		if len(f) > 0 {
			m.Add(f)
		}
	}
	if m.count == 0 {
		return nil
	}
	return m.Finish(nil)
}

// mergeAnyhow merges fragments in a random order and grouping, some of them twice.
func mergeAnyhow(rng *rand.Rand, space Space, fragments [][]byte) []byte {
	left := slices.Clone(fragments)
	for _, f := range fragments {
		if rng.IntN(4) == 0 {
			left = append(left, f)
		}
	}
	for len(left) > 1 {
		rng.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
		n := 2 + rng.IntN(min(len(left)-1, 5))
		left = append(left[n:], mergePresent(space, left[:n]...))
	}
	return mergePresent(space, left...)
}

// eventCopy is one replica's copy of an event and of its partition's head.
type eventCopy struct{ head, row []byte }

func storeAnyhow(rng *rand.Rand, changes []change) eventCopy {
	var heads, rows [][]byte
	for _, c := range changes {
		if c.ofHead() {
			heads = append(heads, c.fragment())
		} else {
			rows = append(rows, c.fragment())
		}
		if c.kind == restamped {
			rows = append(rows, c.firstRound())
		}
	}
	return eventCopy{mergeAnyhow(rng, SpaceHeads, heads), mergeAnyhow(rng, SpaceRows, rows)}
}

func (s eventCopy) merge(o eventCopy) eventCopy {
	return eventCopy{mergePresent(SpaceHeads, s.head, o.head), mergePresent(SpaceRows, s.row, o.row)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// read returns the data that a reader sees, or "".
func (s eventCopy) read(t *testing.T, now int64) string {
	t.Helper()
	var head Head
	var row Row
	if len(s.head) > 0 {
		must(t, DecodeHead(s.head, &head))
	}
	if len(s.row) > 0 {
		must(t, DecodeRow(s.row, &row))
	}
	live := row.LiveAt(head.ShadowAt(eventSuffix), now)
	if live != row.Visible(head.ShadowAt(eventSuffix), now) {
		t.Fatalf("LiveAt says %v, and Visible does not", live)
	}
	if !live {
		return ""
	}
	data := row.Cell(dataColumn).Value
	if row.hasOtherVersions() || !bytes.Equal(row.Cell(typeColumn).Value, data[:1]) {
		t.Fatalf("the visible row is not one version: %+v", row)
	}
	return string(data)
}

// purged is what tombstone GC leaves, once the replica has every write up to the horizon.
func (s eventCopy) purged(t *testing.T, horizon int64) (left eventCopy) {
	t.Helper()
	c := Canon{Horizon: horizon, Expired: horizon}
	must(t, c.SetHead(s.head))
	var err error
	if len(s.row) > 0 {
		left.row, err = c.PurgeRow(nil, eventSuffix, s.row)
		must(t, err)
	}
	if len(s.head) > 0 {
		left.head, err = c.PurgeHead(nil, s.head)
		must(t, err)
	}
	return left
}

// digest returns what anti-entropy compares, and the horizon from which that changes.
func (s eventCopy) digest(t *testing.T, horizon int64) (sum Digest, oldest int64) {
	t.Helper()
	c := Canon{Horizon: horizon, Oldest: Never}
	must(t, c.SetHead(s.head))
	if len(s.row) > 0 {
		var err error
		sum, _, err = c.Row([]byte("key"), eventSuffix, s.row)
		must(t, err)
	}
	return sum, c.Oldest
}

func seeds(full uint64) uint64 {
	if testing.Short() {
		return full / 20
	}
	return full
}

func TestRestrictedVersionsMergeInAnyOrder(t *testing.T) {
	for seed := range seeds(4000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		changes := withStaleClocks(rng, randomChanges(rng, 1+rng.IntN(30), smallContents))
		a, b := storeAnyhow(rng, changes), storeAnyhow(rng, changes)
		if !bytes.Equal(a.row, b.row) {
			t.Fatalf("seed %d: %v merge to %x and to %x", seed, changes, a.row, b.row)
		}
		for now := int64(len(changes)); now < int64(len(changes))+6; now++ {
			if got, want := a.read(t, now), expectedAt(changes, now); got != want {
				t.Fatalf("seed %d: at %d, %v leave %q, want %q", seed, now, changes, got, want)
			}
		}
	}
}

// Equal timestamps, and rows beyond their limit, have no order that a model could follow. The bytes must still agree.
func TestCrowdedVersionsMergeInAnyOrder(t *testing.T) {
	contents := []string{"a", strings.Repeat("b", versionsBytes/3), strings.Repeat("c", versionsBytes/2)}
	for seed := range seeds(500) {
		rng := rand.New(rand.NewPCG(seed, 2))
		changes := randomChanges(rng, 12, smallContents)
		if seed%50 == 0 {
			changes = randomChanges(rng, 12, contents)
		}
		for i := range changes {
			changes[i].second = 1 + rng.Int64N(10)
		}
		a, b := storeAnyhow(rng, changes), storeAnyhow(rng, changes)
		if !bytes.Equal(a.row, b.row) {
			t.Fatalf("seed %d: %v merge to different rows", seed, changes)
		}
	}
}

// Each replica misses recent writes and collects garbage at its own times, and replicas repair each other in between.
func TestRestrictedVersionsSurviveTombstoneGC(t *testing.T) {
	for seed := range seeds(4000) {
		rng := rand.New(rand.NewPCG(seed, 3))
		changes := withStaleClocks(rng, randomChanges(rng, 1+rng.IntN(16), smallContents))
		var replicas [3]eventCopy
		horizon := int64(0)
		for i, c := range changes {
			if c.kind == restamped && c.stale <= horizon { // the write fence refuses it
				changes[i] = change{second: c.second, data: c.data}
			}
			r := rng.IntN(len(replicas))
			replicas[r] = replicas[r].merge(storeAnyhow(rng, changes[i:i+1]))
			switch r = rng.IntN(len(replicas)); rng.IntN(4) {
			case 0:
				replicas[r] = replicas[r].merge(replicas[rng.IntN(len(replicas))])
			case 1: // a round of anti-entropy, after which the horizon may rise
				all := replicas[0].merge(replicas[1]).merge(replicas[2])
				replicas, horizon = [3]eventCopy{all, all, all}, c.second
			}
			if r = rng.IntN(2 * len(replicas)); r < len(replicas) {
				replicas[r] = replicas[r].purged(t, horizon)
			}
			all := replicas[0].merge(replicas[1]).merge(replicas[2])
			if got, want := all.read(t, c.second), expectedAt(changes[:i+1], c.second); got != want {
				t.Fatalf("seed %d: with the horizon at %d, %v leave %q, want %q", seed, horizon, changes[:i+1], got, want)
			}
			want, _ := storeAnyhow(rng, changes[:i+1]).digest(t, horizon)
			if got, _ := all.digest(t, horizon); got != want {
				t.Fatalf("seed %d: with the horizon at %d, purges have changed the digest of %v", seed, horizon, changes[:i+1])
			}
		}
	}
}

func TestDigestOfVersionsChangesOnlyWhenAnnounced(t *testing.T) {
	for seed := range seeds(4000) {
		rng := rand.New(rand.NewPCG(seed, 4))
		changes := withStaleClocks(rng, randomChanges(rng, 1+rng.IntN(8), smallContents))
		s := storeAnyhow(rng, changes)
		for horizon := range int64(14) {
			sum, oldest := s.digest(t, horizon)
			if next, _ := s.digest(t, horizon+1); oldest <= horizon || (next != sum && oldest != horizon+1) {
				t.Fatalf("seed %d: %v at the horizon %d announce a change for %d", seed, changes, horizon, oldest)
			}
		}
	}
}

func TestTombstoneGCDropsIneffectiveVersions(t *testing.T) {
	rng := rand.New(rand.NewPCG(0, 5))
	s := storeAnyhow(rng, []change{{second: 1, data: "first"}, {second: 2, data: "secret"}, {second: 3, data: "first"}})
	if bytes.Count(s.row, []byte("first")) != 1 {
		t.Errorf("a retry is stored again: %q", s.row)
	}
	if left := s.purged(t, 1); !bytes.Contains(left.row, []byte("secret")) {
		t.Error("a version has gone before every earlier deletion can have arrived")
	}
	if left := s.purged(t, 2); bytes.Contains(left.row, []byte("secret")) || left.read(t, 3) != "first" {
		t.Errorf("tombstone GC leaves %q", left.row)
	}
}

func TestAppendsCannotGrowARowOrCrowdOutItsEvent(t *testing.T) {
	for _, size := range []int{1, versionsBytes / 4} {
		s := eventCopy{row: change{second: 1, data: "first"}.fragment()}
		appends := 4 + versionsBytes/(size+versionOverhead)
		var last change
		for i := range appends {
			last = change{second: int64(2 + i), data: fmt.Sprint(i, strings.Repeat("x", size))}
			s.row = mergePresent(SpaceRows, s.row, last.fragment())
		}
		var row Row
		must(t, DecodeRow(s.row, &row))
		if kept := len(row.split().versions); kept >= appends || s.read(t, last.second) != "first" {
			t.Errorf("%d appends of %d bytes leave %d versions, and %.10q", appends, size, kept, s.read(t, last.second))
		}
		deletion, again := change{kind: rowDeletion, second: last.second + 1}, change{second: last.second + 2, data: "again"}
		s.row = mergePresent(SpaceRows, s.row, again.fragment(), deletion.fragment())
		if got := s.read(t, again.second); got != "again" || bytes.Contains(s.row, []byte("first")) {
			t.Errorf("after a deletion of the full row, an append leaves %.10q", got)
		}
	}
}

func TestRestrictedAppendIsSupersededUnlessItIsTheLatestWrite(t *testing.T) {
	own := change{second: 5, data: "own"}
	for _, c := range []struct {
		other change
		want  int64
	}{
		{change{second: 4, data: "earlier"}, 0},
		{own, 0},
		{change{second: 5, data: "tied"}, 5},
		{change{second: 6, data: "later"}, 6},
		{change{kind: overwrite, second: 4, data: "earlier"}, 0},
		{change{kind: overwrite, second: 5, data: "tied"}, 5},
		{change{kind: rowDeletion, second: 4}, 0},
		{change{kind: rowDeletion, second: 5}, 5},
	} {
		var written, merged Row
		must(t, DecodeRow(own.fragment(), &written))
		must(t, DecodeRow(mergePresent(SpaceRows, own.fragment(), c.other.fragment()), &merged))
		if got := written.SupersededIn(&merged, NoShadow); got != c.want*microsPerSecond {
			t.Errorf("beside %v, the append must exceed %d, want second %d", c.other, got, c.want)
		}
	}
}

func TestPiecesKeepVersionsRestricted(t *testing.T) {
	for seed := range seeds(4000) {
		rng := rand.New(rand.NewPCG(seed, 6))
		changes := slices.DeleteFunc(withStaleClocks(rng, randomChanges(rng, 1+rng.IntN(10), smallContents)), change.ofHead)
		changes = append(changes, change{second: 20, data: "last"})
		whole := storeAnyhow(rng, changes)
		pieces, err := Pieces(SpaceRows, whole.row, rng.IntN(1000))
		must(t, err)
		got, _ := eventCopy{row: mergeAnyhow(rng, SpaceRows, pieces)}.digest(t, 0)
		if want, _ := whole.digest(t, 0); got != want {
			t.Fatalf("seed %d: the %d pieces of %v merge to another row", seed, len(pieces), changes)
		}
		original := change{kind: overwrite, second: 19, data: "original"}.fragment()
		for _, piece := range pieces {
			if got := (eventCopy{row: mergePresent(SpaceRows, original, piece)}).read(t, 20); got != "original" {
				t.Fatalf("seed %d: a piece of %v leaves %q", seed, changes, got)
			}
		}
	}
}

func TestDamagedVersionsCauseNoPanic(t *testing.T) {
	for seed := range seeds(20_000) {
		rng := rand.New(rand.NewPCG(seed, 7))
		sound := storeAnyhow(rng, append(randomChanges(rng, 5, smallContents), change{second: 6, data: "last"})).row
		damaged := bytes.Clone(sound)
		damaged[len(damaged)-1-rng.IntN(len(damaged)/2)] = byte(rng.IntN(256))
		var row Row
		if DecodeRow(damaged, &row) != nil {
			continue
		}
		row.HasOtherContent()
		row.Visible(NoShadow, 6)
		eventCopy{row: damaged}.digest(t, 4)
		mergePresent(SpaceRows, damaged, sound)
		_, err := Pieces(SpaceRows, damaged, 1)
		must(t, err)
	}
}
