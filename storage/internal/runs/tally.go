package runs

import "math"

// bounds is an extent that is not shared.
type bounds struct {
	window          [windowSize]byte
	least, greatest uint64
	times           timeSet // empty: all from least to greatest
	newest          int64
}

// unbounded covers all rows of a window.
func unbounded(window [windowSize]byte) bounds {
	return bounds{window: window, greatest: math.MaxUint64, newest: math.MaxInt64}
}

// boundsOfRanges takes at least one range.
func boundsOfRanges(window [windowSize]byte, times timeRanges, newest int64) bounds {
	return bounds{window: window, least: times[0].least, greatest: times[len(times)-1].greatest, times: timeSet{ranges: times}, newest: newest}
}

// join returns ranges that have the times of the bounds, and those of other ranges.
func (b *bounds) join(other timeRanges) timeRanges {
	if b.times.empty() {
		whole := timeSet{ranges: timeRanges{{b.least, b.greatest}}}
		return whole.join(other)
	}
	return b.times.join(other)
}

// tally sums up rows that are about to be added to a source. It is short if they come in order.
// It is either for a generation or for a run.
type tally struct {
	volume
	windows []bounds
}

// addUnsealed counts a row for a generation, given its record.Latest. Generations are few and have
// Bloom filters, so writes do not pay for time ranges.
func (t *tally) addUnsealed(key, suffix, value []byte, latest int64) {
	t.addRow(key, value)
	at := leading(suffix)
	t.stretch(key, timeRange{at, at}, latest)
}

// add counts a row for a run, given its record.Latest.
func (t *tally) add(key, suffix, value []byte, latest int64) {
	t.addRow(key, value)
	t.cover(key, suffix, latest)
}

func (t *tally) addRow(key, value []byte) {
	t.rows++
	t.raw += int64(len(key)+len(value)) + rowOverhead
}

// cover makes the bounds of a run cover a row, and leaves the volume alone.
func (t *tally) cover(key, suffix []byte, latest int64) {
	at := leading(suffix)
	t.coverTimes(key, timeRange{at, at}, latest)
}

// coverPack is cover for all rows of a pack that is not opened, given its first and last logical
// key. Their times lie in the ranges of the run that has the pack; from is nil if that is unknown.
func (t *tally) coverPack(from *source, first, last []byte, latest int64) {
	within := timeRange{greatest: math.MaxUint64}
	if n := len(Span{Lower: first, Upper: last}.partition()); n > 0 {
		within = timeRange{leading(first[n:]), leading(last[n:])}
	}
	times := timeRanges{within}
	if from != nil {
		e, _ := from.find(&query{Span: keySpan(last)})
		if e != nil {
			times = *e.times.Load()
		}
	}
	for _, r := range times[times.search(within.least):] {
		if r.least > within.greatest {
			break
		}
		t.coverTimes(last, timeRange{max(r.least, within.least), min(r.greatest, within.greatest)}, latest)
	}
}

func (t *tally) coverTimes(key []byte, r timeRange, latest int64) {
	t.stretch(key, r, latest).times.add(r)
}

// stretch widens the outer bounds of a key's window, and returns them.
func (t *tally) stretch(key []byte, r timeRange, latest int64) *bounds {
	window := [windowSize]byte(key)
	if n := len(t.windows); n == 0 || t.windows[n-1].window != window {
		t.windows = append(t.windows, bounds{window: window, least: r.least, greatest: r.greatest, newest: latest})
	}
	b := &t.windows[len(t.windows)-1]
	b.least = min(b.least, r.least)
	b.greatest = max(b.greatest, r.greatest)
	b.newest = max(b.newest, latest)
	return b
}
