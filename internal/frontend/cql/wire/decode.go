package wire

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"
	"unsafe"
)

// Flags of the parameters of a request.
const (
	withValues = 1 << iota
	withSkipMetadata
	withPageSize
	withPagingState
	withSerial
	withTimestamp
	withNames
	withKeyspace
	withNow

	prepareWithKeyspace = 0x01
)

// valuesMax bounds the values of all statements of a batch together.
const valuesMax = 1 << 18

// decoder reads a body. After its first error it reads zeros.
type decoder struct {
	rest    []byte
	err     error
	version int

	traceparent, requestID []byte // of the custom payload
}

// newDecoder begins after the custom payload. Apart from a request's id, that is for plug-ins of other servers.
func newDecoder(h Header, body []byte) decoder {
	d := decoder{rest: body, version: h.Version}
	if h.Flags&FlagPayload != 0 {
		for range d.count(6) {
			switch key, value := d.shortBytes(), d.bytes(); {
			case bytes.EqualFold(key, []byte("traceparent")):
				d.traceparent = value
			case bytes.EqualFold(key, []byte("x-request-id")):
				d.requestID = value
			}
		}
	}
	return d
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = Protocolf(format, args...)
	}
	d.rest = nil
}

const tooShort = "Not enough bytes: the message is shorter than its declared length"

func (d *decoder) take(n int) []byte {
	if n < 0 || n > len(d.rest) {
		d.fail(tooShort)
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() int {
	if b := d.take(1); b != nil {
		return int(b[0])
	}
	return 0
}

func (d *decoder) short() int {
	if b := d.take(2); b != nil {
		return int(binary.BigEndian.Uint16(b))
	}
	return 0
}

func (d *decoder) int() int {
	if b := d.take(4); b != nil {
		return int(int32(binary.BigEndian.Uint32(b)))
	}
	return 0
}

func (d *decoder) long() int64 { return int64(d.int())<<32 | int64(uint32(d.int())) }

// count reads how many things follow, each of at least so many bytes.
func (d *decoder) count(least int) int {
	n := d.short()
	if n*least > len(d.rest) {
		d.fail(tooShort)
		return 0
	}
	return n
}

func (d *decoder) shortBytes() []byte { return d.take(d.short()) }

func (d *decoder) bytes() []byte {
	if n := d.int(); n >= 0 {
		return d.take(n)
	}
	return nil
}

func (d *decoder) text(n int) []byte {
	b := d.take(n)
	if !utf8.Valid(b) {
		d.fail("Cannot decode string as UTF8")
	}
	return b
}

func (d *decoder) value() Value {
	n := d.int()
	if n >= 0 {
		return Value{Bytes: d.take(n)}
	}
	if d.version == V3 { // it has no unset values: every negative length is null
		return Value{}
	}
	if n < -2 {
		d.fail("Invalid ByteBuf length %d", n)
	}
	return Value{Unset: n == -2}
}

func (d *decoder) consistency() Consistency {
	c := Consistency(d.short())
	if c > LocalOne {
		d.fail("Unknown code %d for a consistency level", uint16(c))
	}
	return c
}

// Decode makes r the request of a frame. It uses the slices of r again, and
// allocates only if they are too short. Bytes after the request are ignored, as
// the protocol demands.
func (r *Request) Decode(h Header, body []byte) error {
	*r = Request{Op: h.Op, Serial: Serial, Names: r.Names[:0], Batch: r.Batch[:0], values: r.values[:0]}
	d := newDecoder(h, body)
	r.Traceparent, r.RequestID = d.traceparent, d.requestID
	switch h.Op {
	case OpQuery:
		r.Text = d.text(d.int())
		r.parameters(&d, h.Version)
	case OpPrepare:
		r.Text = d.text(d.int())
		if h.Version >= V5 && d.int()&prepareWithKeyspace != 0 {
			r.Keyspace = d.text(d.short())
		}
	case OpExecute:
		r.ID = d.shortBytes()
		if h.Version >= V5 {
			r.MetadataID = d.shortBytes()
		}
		r.parameters(&d, h.Version)
	case OpBatch:
		r.statements(&d)
		r.parameters(&d, h.Version)
	default:
		d.fail("Unexpected message with opcode %d", h.Op)
	}
	return d.err
}

// Footprint is how many bytes the request takes beside its frame.
func (r *Request) Footprint() int {
	return cap(r.values)*int(unsafe.Sizeof(Value{})) + cap(r.Batch)*int(unsafe.Sizeof(Statement{})) + cap(r.Names)*int(unsafe.Sizeof([]byte{}))
}

func (r *Request) statements(d *decoder) {
	if r.BatchKind = BatchKind(d.byte()); r.BatchKind > BatchCounter {
		d.fail("Invalid BATCH message type %d", r.BatchKind)
	}
	for range d.count(5) {
		var s Statement
		switch kind := d.byte(); kind {
		case 0:
			s.Text = d.text(d.int())
		case 1:
			s.ID = d.shortBytes()
		default:
			d.fail("Invalid query kind in BATCH messages. Must be 0 or 1 but got %d", kind)
		}
		s.Values = r.bound(d, false)
		r.Batch = append(r.Batch, s)
	}
	// The values may have moved as they grew. Let go of where they were.
	rest := r.values
	for i := range r.Batch {
		n := len(r.Batch[i].Values)
		r.Batch[i].Values, rest = rest[:n:n], rest[n:]
	}
}

// bound reads the values of one statement.
func (r *Request) bound(d *decoder, named bool) []Value {
	first, n := len(r.values), d.count(4)
	if first+n > valuesMax {
		d.rest, d.err = nil, Invalidf("Batch too large: it has more than %d values", valuesMax)
		return nil
	}
	for range n {
		if named {
			r.Names = append(r.Names, d.text(d.short()))
		}
		r.values = append(r.values, d.value())
	}
	return r.values[first : first+n : first+n]
}

func (r *Request) parameters(d *decoder, version int) {
	r.Consistency = d.consistency()
	var flags int
	if version >= V5 {
		flags = d.int()
	} else {
		flags = d.byte()
	}
	if r.Op == OpBatch && flags&(withValues|withNames) != 0 {
		d.fail("Named values are not supported in a BATCH")
	}
	if flags&withValues != 0 {
		r.Values = r.bound(d, flags&withNames != 0)
	}
	r.SkipMetadata = flags&withSkipMetadata != 0
	if flags&withPageSize != 0 {
		r.PageSize = max(d.int(), 0)
	}
	if flags&withPagingState != 0 {
		if state := d.bytes(); len(state) > 0 {
			r.PagingState = state
		}
	}
	if flags&withSerial != 0 {
		r.Serial = d.consistency()
	}
	if r.HasTimestamp = flags&withTimestamp != 0; r.HasTimestamp {
		if r.Timestamp = d.long(); r.Timestamp == math.MinInt64 {
			d.fail("Out of bound timestamp, must be in [%d, %d] (got %d)", r.Timestamp+1, int64(math.MaxInt64), r.Timestamp)
		}
	}
	if flags&withKeyspace != 0 {
		r.Keyspace = d.text(d.short())
	}
	if r.HasNow = flags&withNow != 0; r.HasNow {
		r.Now = int32(d.int())
	}
}

// DecodeStartup returns the options of a STARTUP.
func DecodeStartup(h Header, body []byte) (map[string]string, error) {
	d, options := newDecoder(h, body), map[string]string{}
	for range d.count(4) {
		key := string(d.text(d.short()))
		options[key] = string(d.text(d.short()))
	}
	return options, d.err
}

// DecodeAuthResponse returns the token of an AUTH_RESPONSE.
func DecodeAuthResponse(h Header, body []byte) ([]byte, error) {
	d := newDecoder(h, body)
	token := d.bytes()
	return token, d.err
}

// DecodeRegister returns the events that a REGISTER asks for.
func DecodeRegister(h Header, body []byte) (Topics, error) {
	d, topics := newDecoder(h, body), Topics(0)
	for range d.count(2) {
		name := d.text(d.short())
		topic := topicNamed(string(name))
		if topic == 0 {
			d.fail("Invalid value '%.100s' for Type", name)
		}
		topics |= topic
	}
	return topics, d.err
}
