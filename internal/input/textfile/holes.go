package textfile

import (
	"bufio"
	"bytes"
	"io"
	"sync/atomic"
)

// holeMin is the shortest run of NUL bytes inside a line that is a hole, and not content.
const holeMin = 16

// holes removes the runs of NUL bytes before lines. logrotate's copytruncate leaves such a run at the start
// of a log, and a power cut leaves one in place of the last lines before it.
type holes struct {
	in      io.Reader
	skipped *atomic.Int64
	// endLines makes a hole inside a line end that line, of which a power cut has left only the beginning.
	endLines bool

	inLine bool
	run    int    // NUL bytes inside a line that may yet become a hole
	out    []byte // filtered, and not read yet
	err    error
}

func (h *holes) Read(p []byte) (int, error) {
	for len(h.out) == 0 && h.err == nil {
		var n int
		n, h.err = h.in.Read(p)
		if h.run == 0 && bytes.IndexByte(p[:n], 0) < 0 {
			if n > 0 {
				h.inLine = p[n-1] != '\n'
			}
			return n, h.err
		}
		h.filter(p[:n])
		if h.err != nil {
			h.endRun('\n')
		}
	}
	n := copy(p, h.out)
	h.out = h.out[n:]
	if len(h.out) > 0 {
		return n, nil
	}
	return n, h.err
}

func (h *holes) filter(piece []byte) {
	var skipped int64
	for _, b := range piece {
		switch {
		case b == 0 && !h.inLine:
			skipped++
		case b == 0 && h.endLines:
			h.run++
		default:
			h.endRun(b)
			h.out = append(h.out, b)
			h.inLine = b != '\n'
		}
	}
	h.skipped.Add(skipped)
}

// endRun takes the byte that follows a run inside a line.
func (h *holes) endRun(next byte) {
	if h.run < holeMin {
		h.out = append(h.out, make([]byte, h.run)...)
	} else {
		h.skipped.Add(int64(h.run))
		if next != '\n' {
			h.out = append(h.out, '\n')
		}
	}
	h.run = 0
}

// skipLeadingHole finds the byte order mark after a hole. It skips whole code units of UTF-16,
// whose first character may begin with a zero.
func skipLeadingHole(in *bufio.Reader) (skipped int64) {
	const unit = 4
	for {
		first := head(in)
		zeros := len(first) - len(bytes.TrimLeft(first, "\x00"))
		if zeros < unit {
			return skipped
		}
		n, _ := in.Discard(zeros - zeros%unit) // they are in the buffer
		skipped += int64(n)
	}
}

// withoutHoles returns a sample of a text without its holes, and reports whether it had one.
func withoutHoles(sample []byte) (rest []byte, hadHole bool) {
	for len(sample) > 0 {
		after := bytes.TrimLeft(sample, "\x00")
		zeros := len(sample) - len(after)
		switch {
		case zeros == 0:
			rest = append(rest, sample[0])
			after = sample[1:]
		case len(rest) == 0 || rest[len(rest)-1] == '\n' || zeros >= holeMin:
			hadHole = true
		default:
			rest = append(rest, sample[:zeros]...)
		}
		sample = after
	}
	return rest, hadHole
}
