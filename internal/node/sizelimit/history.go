package sizelimit

import "slices"

// historyLength is how many measurements in a row must find other programs' data before it counts.
// The node knows which of its own files are temporary, but only time tells that of the others.
const historyLength = 9

// measurement is a disk with the figures that only its own node needs.
type measurement struct {
	disk
	// room is the free bytes and those of the stores together. The node's own writes and deletions leave
	// it unchanged. It shrinks when other data grows, and when a deleted file's space does not return.
	room int64
	// transient is the part of the stores that is not in Used, without deleted rows.
	transient uint64
	// deleted is what the stores have of dropped windows and tables.
	deleted uint64
	// full says that the node refuses writes.
	full bool
}

// history has the last measurements, the oldest first.
type history []measurement

func (h history) with(m measurement) history {
	return append(h[max(0, len(h)-historyLength+1):], m)
}

// recent is the last samplesNeeded measurements, or all if there are fewer.
func (h history) recent() history { return h[max(0, len(h)-samplesNeeded):] }

// sorted returns one figure of all measurements, in ascending order.
func (h history) sorted(figure func(measurement) int64) (values []int64) {
	for _, m := range h {
		values = append(values, figure(m))
	}
	slices.Sort(values)
	return values
}

func roomOf(m measurement) int64      { return m.room }
func usedOf(m measurement) int64      { return int64(m.Used) }
func transientOf(m measurement) int64 { return int64(m.transient) }
func uncountedOf(m measurement) int64 { return int64(m.transient + m.deleted) }

// median of the recent measurements. A measurement is not atomic, so a single one may be off by a file.
func (h history) median(figure func(measurement) int64) int64 {
	values := h.recent().sorted(figure)
	return values[len(values)/2]
}

// lasting subtracts from some used bytes the other data that has arrived during the history. It is 0
// until the history is complete.
func (h history) lasting(used uint64) uint64 {
	if len(h) < historyLength {
		return 0
	}
	arrived := slices.Max(h.sorted(roomOf)) - slices.Max(h.recent().sorted(roomOf))
	return used - min(used, uint64(arrived))
}

// drift is how much room other programs take from one measurement to the next, if they do so steadily.
func (h history) drift() int64 {
	if len(h) < historyLength {
		return 0
	}
	var taken []int64
	for i := 1; i < len(h); i++ {
		taken = append(taken, h[i-1].room-h[i].room)
	}
	slices.Sort(taken)
	return max(0, taken[len(taken)/2])
}

// growth adds up what the tables with limits have gained from one measurement to the next. A drop takes
// nothing off, and other programs' files add nothing.
func (h history) growth() (total uint64) {
	for i := 1; i < len(h); i++ {
		if h[i-1].Windows == nil { // the disk was under all limits, so its windows were not measured
			continue
		}
		before, after := h[i-1].windowBytes(), h[i].windowBytes()
		total += after - min(after, before)
	}
	return total
}

func (m *measurement) windowBytes() (total uint64) {
	for _, windows := range m.Windows {
		for _, bytes := range windows {
			total += bytes
		}
	}
	return total
}

// workingSpace is the transient space that the node has needed throughout, such as its open logs. A node
// that refuses writes frees what it can at once, so the recent measurements are enough then.
func (h history) workingSpace() uint64 {
	if !slices.ContainsFunc(h.recent(), func(m measurement) bool { return !m.full }) {
		h = h.recent()
	}
	return uint64(h.sorted(transientOf)[0])
}
