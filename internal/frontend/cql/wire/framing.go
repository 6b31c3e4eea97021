package wire

import "iter"

// Framing is how frames travel, once STARTUP is answered. Until then it is the zero value.
type Framing struct {
	Segments    bool // version 5
	Compression Compression
}

// compressFrom is the length from which a body is worth compressing.
const compressFrom = 256

// Append appends whole frames as they travel.
func (f Framing) Append(b, frames []byte) []byte {
	for len(frames) > 0 {
		h := parseHeader(frames)
		n := headerBytes + h.Length
		switch {
		case f.Segments && n > payloadMax:
			for at := 0; at < n; at += payloadMax {
				b = appendSegment(b, frames[at:min(at+payloadMax, n)], false, f.Compression)
			}
		case f.Segments:
			n = fitting(frames)
			b = appendSegment(b, frames[:n], true, f.Compression)
		case f.Compression != Uncompressed && h.Length >= compressFrom:
			h.Flags |= FlagCompressed
			b = endFrame(f.Compression.appendBody(h.Append(b), frames[headerBytes:n]), len(b))
		default:
			b = append(b, frames[:n]...)
		}
		frames = frames[n:]
	}
	return b
}

// Pieces is Append for a large frame, without a copy of all of it where that can be avoided. Each
// piece is good until the next one.
func (f Framing) Pieces(frames []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		switch n := len(frames); {
		case !f.Segments && f.Compression == Uncompressed:
			yield(frames)
		case f.Segments && n > payloadMax && n == headerBytes+parseHeader(frames).Length:
			var segment []byte
			for at := 0; at < n; at += payloadMax {
				segment = appendSegment(segment[:0], frames[at:min(at+payloadMax, n)], false, f.Compression)
				if !yield(segment) {
					return
				}
			}
		default:
			yield(f.Append(nil, frames))
		}
	}
}

// fitting is the length of the first frames that one segment holds.
func fitting(frames []byte) (n int) {
	if len(frames) <= payloadMax {
		return len(frames)
	}
	for {
		next := n + headerBytes + parseHeader(frames[n:]).Length
		if next > payloadMax {
			return n
		}
		n = next
	}
}
