package labelset

// The time in an id has steps of 100 ns. The id of a pushed line has the remaining nanoseconds in the
// seven bits that follow the time in the order of ids. So that order is the order of the exact times.

// MaxNanoseconds is the most that a line can lie after the time in its id.
const MaxNanoseconds = 99

// Nanoseconds returns how long after the time in its id a pushed line lies. An event that was appended
// to a label set by another route has arbitrary bits there.
func Nanoseconds(id [16]byte) int64 {
	high, low := id[8]&0x3f, (id[9]^0x80)>>7 // ids compare as signed bytes
	return min(int64(high<<1|low), MaxNanoseconds)
}
