package wire

import (
	"encoding/binary"
	"strings"
)

// The versions that are spoken.
const (
	V3 = 3
	V4 = 4
	V5 = 5
)

// Flags of a frame.
const (
	FlagCompressed = 0x01 // before version 5
	FlagTracing    = 0x02
	FlagPayload    = 0x04
	FlagWarnings   = 0x08
)

const (
	headerBytes = 9
	responseBit = 0x80
	// EventStream is the stream of what a node says unasked.
	EventStream = -1
)

// Header is the beginning of a frame.
type Header struct {
	Version  int
	Response bool
	Flags    byte
	Stream   int16 // chosen by the client; the answer has the same
	Op       Opcode
	Length   int // of the body
}

func parseHeader(b []byte) Header {
	return Header{
		Version: int(b[0] &^ responseBit), Response: b[0]&responseBit != 0, Flags: b[1],
		Stream: int16(binary.BigEndian.Uint16(b[2:])), Op: Opcode(b[4]), Length: int(int32(binary.BigEndian.Uint32(b[5:]))),
	}
}

// Append appends the header.
func (h Header) Append(b []byte) []byte {
	version := byte(h.Version)
	if h.Response {
		version |= responseBit
	}
	return appendInt(append(b, version, h.Flags, byte(h.Stream>>8), byte(h.Stream), byte(h.Op)), h.Length)
}

// endFrame sets the length of the last frame, which begins at start.
func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start+5:], uint32(len(b)-start-headerBytes))
	return b
}

func appendShort(b []byte, n int) []byte { return binary.BigEndian.AppendUint16(b, uint16(n)) }

func appendInt(b []byte, n int) []byte { return binary.BigEndian.AppendUint32(b, uint32(n)) }

func appendShortBytes(b, v []byte) []byte { return append(appendShort(b, len(v)), v...) }

func appendBytes(b, v []byte) []byte {
	if v == nil {
		return appendInt(b, -1)
	}
	return append(appendInt(b, len(v)), v...)
}

// appendString cuts what is longer than the protocol can say.
func appendString(b []byte, s string) []byte {
	const most = 1<<16 - 1
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "")
	}
	return append(appendShort(b, len(s)), s...)
}

// appendText appends words that may quote any bytes of a client. Drivers fail on what is not UTF-8.
func appendText(b []byte, s string) []byte { return appendString(b, strings.ToValidUTF8(s, "\uFFFD")) }

func appendStrings(b []byte, all []string) []byte {
	b = appendShort(b, len(all))
	for _, s := range all {
		b = appendText(b, s)
	}
	return b
}
