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
	t.stretch(key, leading(suffix), latest)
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
	t.stretch(key, at, latest).times.add(timeRange{at, at})
}

// coverRange is cover for rows of some times in the window of a key.
func (t *tally) coverRange(key []byte, times timeRange, latest int64) {
	t.stretch(key, times.least, latest)
	t.stretch(key, times.greatest, latest).times.add(times)
}

// stretch widens the outer bounds of a key's window, and returns them.
func (t *tally) stretch(key []byte, at uint64, latest int64) *bounds {
	window := [windowSize]byte(key)
	if n := len(t.windows); n == 0 || t.windows[n-1].window != window {
		t.windows = append(t.windows, bounds{window: window, least: at, greatest: at, newest: latest})
	}
	b := &t.windows[len(t.windows)-1]
	b.least = min(b.least, at)
	b.greatest = max(b.greatest, at)
	b.newest = max(b.newest, latest)
	return b
}
