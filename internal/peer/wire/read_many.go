package wire

import "encoding/binary"

// ReadManyRequest asks a replica for slices of many partitions. It needs schema.FeatureRelease09.
type ReadManyRequest struct {
	// MaxBytes limits the rows of all reads, also of those that ask for a digest. The read that reaches
	// the limit is the last one with a response.
	MaxBytes int
	Reads    []ReadRequest // in the order of their keys, in which they are cheapest
}

// readRequestMin is less than an encoded ReadRequest has.
const readRequestMin = 29

// ReadManyRequestSize is the length of what AppendReadManyRequest appends.
func ReadManyRequestSize(q *ReadManyRequest) int {
	size := 4 + 4
	for i := range q.Reads {
		size += 4 + ReadRequestSize(&q.Reads[i])
	}
	return size
}

// AppendReadManyRequest appends bytes u32 | count u32 | for each read: length u32, request.
func AppendReadManyRequest(dst []byte, q *ReadManyRequest) []byte {
	dst = binary.BigEndian.AppendUint32(dst, count32(q.MaxBytes))
	dst = binary.BigEndian.AppendUint32(dst, count32(len(q.Reads)))
	for i := range q.Reads {
		dst = appendSized(dst, &q.Reads[i], AppendReadRequest)
	}
	return dst
}

// DecodeReadManyRequest is the inverse of AppendReadManyRequest; slices of q alias b.
func DecodeReadManyRequest(b []byte, q *ReadManyRequest) error {
	d := Decoder{B: b}
	q.MaxBytes = d.count()
	count := d.count()
	if count > len(d.B)/readRequestMin {
		return ErrPayload
	}
	q.Reads = make([]ReadRequest, count)
	for i := range q.Reads {
		if err := DecodeReadRequest(d.Take(d.count()), &q.Reads[i]); err != nil {
			return err
		}
	}
	return d.end()
}

// ReadManyAnswer has an item for each of the first reads of a ReadManyRequest: length u32, ReadAnswer.
// The replica has left out the reads whose items are empty or missing.
//
// It stays encoded, so that all its reads share one allocation.
type ReadManyAnswer []byte

// Add appends the response to the next read, or nil to leave that read out.
func (m ReadManyAnswer) Add(a *ReadAnswer) ReadManyAnswer {
	if a == nil {
		return binary.BigEndian.AppendUint32(m, 0)
	}
	return appendSized(m, a, AppendReadAnswer)
}

// Next returns the first item, for DecodeReadAnswer, and the others. The item is empty if its read was
// left out, and also if m is malformed.
func (m ReadManyAnswer) Next() (item []byte, rest ReadManyAnswer) {
	d := Decoder{B: m}
	item = d.Take(d.count())
	if d.Bad {
		return nil, nil
	}
	return item, d.B
}

// appendSized appends length u32 | what encode appends.
func appendSized[T any](dst []byte, value *T, encode func([]byte, *T) []byte) []byte {
	at := len(dst)
	dst = encode(append(dst, 0, 0, 0, 0), value)
	binary.BigEndian.PutUint32(dst[at:], count32(len(dst)-at-4))
	return dst
}
