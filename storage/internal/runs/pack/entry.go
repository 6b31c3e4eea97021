package pack

// entry is a part of a row, taken apart. Its layout says what the fields mean, so entries
// with equal layouts have equally many numbers and strings.
type entry struct {
	layout  []byte
	numbers []int64
	strings [][]byte
}

func (e *entry) reset() {
	e.layout, e.numbers, e.strings = e.layout[:0], e.numbers[:0], e.strings[:0]
}

// setRaw makes the fallback for any bytes: an empty layout and one string.
func (e *entry) setRaw(b []byte) {
	e.reset()
	e.strings = append(e.strings, b)
}

func (e *entry) isRaw() bool { return len(e.layout) == 0 }

// has reports whether the entry has so many fields.
func (e *entry) has(numbers, strings int) bool {
	return len(e.numbers) == numbers && len(e.strings) == strings
}

// appendRaw is the inverse of setRaw.
func (e *entry) appendRaw(dst []byte) (out []byte, ok bool) {
	if !e.has(0, 1) {
		return dst, false
	}
	return append(dst, e.strings[0]...), true
}

// fieldReader consumes the fields of an entry. It yields zeros if they run out.
type fieldReader struct {
	entry            *entry
	numbers, strings int // consumed
}

func (r *fieldReader) number() int64 {
	r.numbers++
	if r.numbers > len(r.entry.numbers) {
		return 0
	}
	return r.entry.numbers[r.numbers-1]
}

func (r *fieldReader) string() []byte {
	r.strings++
	if r.strings > len(r.entry.strings) {
		return nil
	}
	return r.entry.strings[r.strings-1]
}

// done reports that exactly the entry's fields were consumed.
func (r *fieldReader) done() bool { return r.entry.has(r.numbers, r.strings) }
