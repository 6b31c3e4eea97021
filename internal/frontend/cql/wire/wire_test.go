package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/types"
)

var framings = []Framing{{}, {Compression: LZ4}, {Compression: Snappy}, {Segments: true}, {Segments: true, Compression: LZ4}}

func (f Framing) version() int { return V4 + flagIf(f.Segments, 1) }

// spelled reads hex, and 'words' as strings of the protocol.
func spelled(text string) (b []byte) {
	for _, word := range strings.Fields(text) {
		if s, ok := strings.CutPrefix(word, "'"); ok {
			b = append(append(b, 0, byte(len(s)-1)), s[:len(s)-1]...)
			continue
		}
		var err error
		if b, err = hex.AppendDecode(b, []byte(word)); err != nil {
			panic(err)
		}
	}
	return b
}

func answers() []struct {
	version int
	of      any
	body    string
} {
	point := types.UserType("k", "p", []string{"x"}, []*types.Type{types.TupleOf(types.Int, types.Text)})
	one := []Column{{"k", "t", "a", types.Int}}
	return []struct {
		version int
		of      any
		body    string
	}{
		{V4, nil, "00000001"},
		{V4, SetKeyspace("k"), "00000003 'k'"},
		{V4, &SchemaChange{Created, TargetKeyspace, "k", ""}, "00000005 'CREATED' 'KEYSPACE' 'k'"},
		{V4, &SchemaChange{Dropped, TargetType, "k", "p"}, "00000005 'DROPPED' 'TYPE' 'k' 'p'"},
		{V4, &Rows{Columns: one, NoMetadata: true, Values: [][]byte{nil, {}}}, "00000002 00000004 00000001 00000002 ffffffff 00000000"},
		{V5, &Rows{Columns: one, NoMetadata: true, PagingState: []byte{7}, NewMetadataID: []byte{8}}, "00000002 0000000b 00000001 0000000107 000108 'k' 't' 'a' 0009 00000000"},
		{V4, &Rows{Columns: []Column{{"k", "t", "d", types.Duration}}}, "00000002 00000001 00000001 'k' 't' 'd' 0000 'org.apache.cassandra.db.marshal.DurationType' 00000000"},
		{V5, &Rows{Columns: []Column{{"k", "t", "d", types.Duration}, {"k", "u", "m", types.MapOf(types.UUID, point)}}},
			"00000002 00000000 00000002 'k' 't' 'd' 0015 'k' 'u' 'm' 0021 000c 0030 'k' 'p' 0001 'x' 0031 0002 0009 000d 00000000"},
		{V5, &Prepared{ID: []byte{1}, MetadataID: []byte{2}, Markers: one, PartitionKey: []uint16{0}}, "00000004 000101 000102 00000001 00000001 00000001 0000 'k' 't' 'a' 0009 00000004 00000000"},
		{V4, &Prepared{ID: []byte{1}, Columns: one}, "00000004 000101 00000000 00000000 00000000 00000001 00000001 'k' 't' 'a' 0009"},
		{V4, &Error{Code: CodeInvalid, Message: "\xff"}, "00002200 0003efbfbd"},
		{V4, &Error{Code: CodeUnavailable, Message: "m", Consistency: Quorum, Required: 2, Alive: 1}, "00001000 'm' 0004 00000002 00000001"},
		{V5, &Error{Code: CodeWriteTimeout, Message: "m", Consistency: One, Required: 1, WriteType: WriteBatchLog}, "00001100 'm' 0001 00000000 00000001 'BATCH_LOG'"},
		{V4, &Error{Code: CodeReadTimeout, Message: "m", Consistency: Two, Received: 1, Required: 2, DataPresent: true}, "00001200 'm' 0002 00000001 00000002 01"},
		{V4, &Error{Code: CodeFunctionFailure, Message: "m", Keyspace: "k", Function: "f", Arguments: []string{"int"}}, "00001400 'm' 'k' 'f' 0001 'int'"},
		{V4, &Error{Code: CodeAlreadyExists, Message: "m", Keyspace: "k"}, "00002400 'm' 'k' ''"},
		{V4, &Error{Code: CodeUnprepared, Message: "m", ID: []byte{9}}, "00002500 'm' 000109"},
		{V3, &Prepared{ID: []byte{1}, Markers: one, Columns: one}, "00000004 000101 00000001 00000001 'k' 't' 'a' 0009 00000001 00000001 'k' 't' 'a' 0009"},
		{V3, &Rows{Columns: []Column{{"k", "t", "l", types.ListOf(types.Smallint)}}}, "00000002 00000001 00000001 'k' 't' 'l' 0020 0000 'org.apache.cassandra.db.marshal.ShortType' 00000000"},
		{V4, NodeChange{Up, netip.MustParseAddrPort("[::ffff:10.0.0.1]:9042")}, "'STATUS_CHANGE' 'UP' 040a000001 00002352"},
	}
}

func frameOf(version int, of any) []byte {
	switch of := of.(type) {
	case *Error:
		return Reply{Version: version}.AppendError(nil, of)
	case NodeChange:
		return AppendEvent(nil, version, of)
	}
	result, _ := of.(Result)
	return Reply{Version: version}.AppendResult(nil, result)
}

// The bytes are spelled out by the specification.
func TestAnswers(t *testing.T) {
	for _, c := range answers() {
		frame := frameOf(c.version, c.of)
		h, body := parseHeader(frame), frame[headerBytes:]
		if !bytes.Equal(body, spelled(c.body)) || h.Length != len(body) || !h.Response {
			t.Errorf("%+v is %x, want %s", c.of, frame, c.body)
		}
		r, err := DecodeResponse(h, body)
		read := map[Opcode]any{OpResult: r.Result, OpError: r.Err, OpEvent: r.Event}[h.Op]
		if err != nil || !bytes.Equal(frameOf(c.version, read), frame) {
			t.Errorf("%+v is read as %+v, %v", c.of, read, err)
		}
	}
}

func TestEveryScalarHasItsNumber(t *testing.T) {
	for _, scalar := range types.Scalars() {
		d := decoder{rest: appendType(nil, scalar, V5)}
		if got := d.typeOf(0); d.err != nil || got.Kind != scalar.Kind {
			t.Errorf("%s is read as %v, %v", scalar, got, d.err)
		}
	}
}

func TestARequestWithEverything(t *testing.T) {
	body := spelled("0001 'plug-in' ffffffff 000101 000102 0006 000001ff 0003 'a' 00000000 'b' ffffffff 'c' fffffffe 00000064 0000000107 0009 fffffffffffffffe 'k' 00000005 abcdef")
	var got Request
	err := got.Decode(Header{Version: V5, Flags: FlagPayload, Op: OpExecute}, body)
	want := Request{
		Op: OpExecute, Statement: Statement{ID: []byte{1}, Values: []Value{{Bytes: []byte{}}, {}, {Unset: true}}}, Names: [][]byte{{'a'}, {'b'}, {'c'}},
		MetadataID: []byte{2}, Consistency: LocalQuorum, Serial: LocalSerial, SkipMetadata: true, PageSize: 100, PagingState: []byte{7},
		Keyspace: []byte("k"), HasTimestamp: true, Timestamp: -2, HasNow: true, Now: 5, values: got.values,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestThePayloadNamesARequest(t *testing.T) {
	body := spelled("0003 'traceparent' 0000000161 'plug-in' 0000000162 'X-Request-Id' 0000000163 000101 0001 00")
	var got Request
	err := got.Decode(Header{Version: V4, Flags: FlagPayload, Op: OpExecute}, body)
	if err != nil || string(got.Traceparent) != "a" || string(got.RequestID) != "c" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func drawRequest(t *rapid.T) *Request {
	some := rapid.SliceOfN(rapid.Byte(), 1, 8)
	statement := func(prepared bool) (s Statement) {
		if s.Text = []byte(rapid.String().Draw(t, "text")); prepared {
			s = Statement{ID: some.Draw(t, "id")}
		}
		s.Values = rapid.SliceOf(rapid.SampledFrom([]Value{{}, {Unset: true}, {Bytes: []byte{}}, {Bytes: some.Draw(t, "value")}})).Draw(t, "values")
		return s
	}
	r := &Request{
		Op: rapid.SampledFrom([]Opcode{OpQuery, OpPrepare, OpExecute, OpBatch}).Draw(t, "op"), Keyspace: []byte(rapid.String().Draw(t, "keyspace")),
		Consistency: Consistency(rapid.IntRange(0, 10).Draw(t, "level")), PageSize: rapid.IntRange(0, 3).Draw(t, "page"),
		HasTimestamp: rapid.Bool().Draw(t, "stamped"), Timestamp: rapid.Int64Min(math.MinInt64+1).Draw(t, "timestamp"),
	}
	if r.Op != OpBatch {
		r.Statement = statement(r.Op == OpExecute)
		return r
	}
	for _, prepared := range rapid.SliceOf(rapid.Bool()).Draw(t, "batch") {
		r.Batch = append(r.Batch, statement(prepared))
	}
	return r
}

func TestRequestsComeBackAndNoPartOfThemDoes(t *testing.T) {
	var got Request // nothing of one may stay for the next
	rapid.Check(t, func(t *rapid.T) {
		version := rapid.IntRange(V4, V5).Draw(t, "version")
		frame := AppendMessage(nil, version, 1, drawRequest(t))
		h, body := parseHeader(frame), frame[headerBytes:]
		if err := got.Decode(h, body); err != nil || !bytes.Equal(AppendMessage(nil, version, 1, &got), frame) {
			t.Fatalf("%x is read as %+v, %v", frame, got, err)
		}
		if cut := rapid.IntRange(0, len(body)-1).Draw(t, "cut"); got.Decode(h, body[:cut]) == nil {
			t.Fatalf("%d bytes of %x are a request", cut, body)
		}
	})
}

func TestCountsAreNotBelieved(t *testing.T) {
	for op, body := range map[Opcode]string{OpExecute: "0000 0001 01 ffff", OpBatch: "00 ffff", OpQuery: "40000000"} {
		var r Request
		if err := r.Decode(Header{Version: V4, Op: op}, spelled(body)); err == nil || r.Footprint() > 0 {
			t.Errorf("%s: %v, with %d bytes", body, err, r.Footprint())
		}
	}
	for c, body := range map[Compression]string{LZ4: "00100000 00", Snappy: "808040 00", Uncompressed: "00000001 00"} {
		if n, err := c.ExpandedLen(spelled(body)); err == nil {
			t.Errorf("%s: %d bytes", c, n)
		}
	}
}

// readAll returns the frames that a reader finds, not compressed.
func readAll(f Framing, from io.Reader) (frames []byte, err error) {
	r := NewReader(from)
	r.Framing = f
	for {
		h, err := r.Next()
		if err != nil {
			return frames, err
		}
		body, err := r.Plain(h, 1<<20)
		if err != nil {
			return frames, err
		}
		h.Length, h.Flags = len(body), h.Flags&^FlagCompressed
		frames = append(h.Append(frames), body...)
	}
}

func TestFramesTravel(t *testing.T) {
	noise := make([]byte, 3*payloadMax)
	rand.NewChaCha8([32]byte{}).Read(noise)
	contents := [][]byte{noise, make([]byte, len(noise))}
	rapid.Check(t, func(t *rapid.T) {
		f := rapid.SampledFrom(framings).Draw(t, "framing")
		var frames []byte
		for _, near := range rapid.SliceOfN(rapid.SampledFrom([]int{15, compressFrom, bufferBytes, payloadMax, 2 * payloadMax}), 1, 4).Draw(t, "sizes") {
			n := near + rapid.IntRange(-15, 1).Draw(t, "off")
			frames = append(Header{Version: f.version(), Length: n}.Append(frames), contents[rapid.IntRange(0, 1).Draw(t, "zeros")][:n]...)
		}
		if got, err := readAll(f, iotest.HalfReader(bytes.NewReader(f.Append(nil, frames)))); err != io.EOF || !bytes.Equal(got, frames) {
			t.Fatalf("%d of %d bytes came, then %v", len(got), len(frames), err)
		}
	})
}

func TestSegmentsAreThoseOfDrivers(t *testing.T) {
	// What the Python driver sends for OPTIONS.
	frame, plain, stored := AppendMessage(nil, V5, 0, Options{}), spelled("090002a4c8c10500000005000000001086284d"), spelled("0900000004c2b8950500000005000000001086284d")
	if got := framings[3].Append(nil, frame); !bytes.Equal(got, plain) {
		t.Errorf("got %x, want %x", got, plain)
	}
	if got, err := readAll(framings[4], bytes.NewReader(stored)); !bytes.Equal(got, frame) {
		t.Errorf("got %x, %v", got, err)
	}
}

func TestEveryFlippedBitOfASegmentIsFound(t *testing.T) {
	for _, f := range framings[3:] {
		segment := f.Append(nil, insert(V5))
		for bit := range 8 * len(segment) {
			damaged := bytes.Clone(segment)
			damaged[bit/8] ^= 1 << (bit % 8)
			if got, err := readAll(f, bytes.NewReader(damaged)); len(got) > 0 || !errors.As(err, new(*Error)) {
				t.Fatalf("%v, bit %d: %v", f, bit, err)
			}
		}
	}
}

func insert(version int) []byte {
	r := &Request{Op: OpExecute, Statement: Statement{ID: make([]byte, 16)}, MetadataID: make([]byte, 16), HasTimestamp: true}
	for _, n := range []int{16, 16, 8, 18, 200} {
		r.Values = append(r.Values, Value{Bytes: make([]byte, n)})
	}
	return AppendMessage(nil, version, 1, r)
}

// again is a connection on which the same comes for ever.
type again []byte

func (a again) Read(p []byte) (int, error) { return copy(p, a), nil }

// serving does all that the codec does for a prepared INSERT.
func serving(tb testing.TB, f Framing) func() {
	r := NewReader(again(f.Append(nil, insert(f.version()))))
	r.Framing = f
	var request Request
	room, expanded, answer, out := make([]byte, 1024), make([]byte, 1024), make([]byte, 1024), make([]byte, 1024)
	return func() {
		h, _ := r.Next()
		body := room[:h.Length]
		err := r.Body(body)
		if r.Compressed(h) {
			n, _ := f.Compression.ExpandedLen(body)
			body, err = expanded[:n], f.Compression.Expand(expanded[:n], body)
		}
		if err != nil || request.Decode(h, body) != nil || len(request.Values) != 5 {
			tb.Fatal(request, err)
		}
		f.Append(out[:0], Reply{Version: h.Version}.AppendResult(answer[:0], nil))
	}
}

func TestAnInsertAllocatesNothing(t *testing.T) {
	for _, f := range framings {
		if n := testing.AllocsPerRun(200, serving(t, f)); n > 0 {
			t.Errorf("%v: %v allocations", f, n)
		}
	}
}

func BenchmarkInsert(b *testing.B) {
	for _, f := range framings {
		b.Run(fmt.Sprint("v", f.version(), f.Compression), func(b *testing.B) {
			serve := serving(b, f)
			for b.Loop() {
				serve()
			}
		})
	}
}

func BenchmarkHundredRows(b *testing.B) {
	rows := &Rows{Columns: make([]Column, 5), NoMetadata: true, Values: bytes.Fields(bytes.Repeat([]byte("a-value-of-some-length "), 500))}
	var out []byte
	for b.Loop() {
		out = Reply{Version: V5}.AppendResult(out[:0], rows)
	}
}

func FuzzFrames(f *testing.F) {
	for _, m := range []Message{Startup{"a": "b"}, TopicSchema, AuthResponse("x"), &Request{Op: OpBatch, Batch: []Statement{{Text: []byte("x"), Values: []Value{{}}}}}} {
		f.Add(AppendMessage(nil, V4, 0, m))
	}
	for _, c := range answers() {
		f.Add(frameOf(c.version, c.of))
	}
	f.Add(insert(V5))
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) < headerBytes {
			return
		}
		h, body := parseHeader(frame), frame[headerBytes:]
		DecodeStartup(h, body)
		DecodeRegister(h, body)
		DecodeAuthResponse(h, body)
		DecodeResponse(h, body)
		var r Request
		err := r.Decode(h, body)
		if r.Footprint() > 64*len(body) {
			t.Fatalf("%d bytes take %d", len(body), r.Footprint())
		}
		if err != nil {
			return
		}
		first := AppendMessage(nil, h.Version, 0, &r)
		if err := r.Decode(parseHeader(first), first[headerBytes:]); err != nil || !bytes.Equal(first, AppendMessage(nil, h.Version, 0, &r)) {
			t.Fatalf("%x is read as %+v, %v", first, r, err)
		}
	})
}

// FuzzSegments also makes its bytes a payload with the right checksums, which it would never find.
func FuzzSegments(f *testing.F) {
	for _, framing := range framings {
		f.Add(framing.Append(nil, insert(framing.version())), uint32(0))
	}
	f.Add(appendLZ4(nil, insert(V5)), uint32(len(insert(V5))))
	f.Fuzz(func(t *testing.T, data []byte, expanded uint32) {
		data = data[:min(len(data), payloadMax)]
		sealed := append([]byte{0, 0}, appendSegment(nil, data, true, Uncompressed)...)
		putLittleEndian(sealed[:5], uint64(len(data))|uint64(expanded)<<lengthBits)
		putLittleEndian(sealed[5:8], crc24(sealed[:5]))
		check := func(f Framing, stream []byte) {
			frames, _ := readAll(f, bytes.NewReader(stream))
			if slowly, _ := readAll(f, iotest.OneByteReader(bytes.NewReader(stream))); !bytes.Equal(frames, slowly) {
				t.Fatalf("%v: %x at once, %x byte by byte", f, frames, slowly)
			}
		}
		for _, f := range framings {
			check(f, data)
		}
		check(framings[4], sealed)
	})
}

func TestVersion3LacksWhatCameLater(t *testing.T) {
	reply := Reply{Version: V3, Warnings: []string{"w"}}
	for e, want := range map[*Error]string{
		{Code: CodeFunctionFailure, Message: "m", Function: "f"}:                                      "00002200 0019" + hex.EncodeToString([]byte("ERROR FUNCTION_FAILURE: m")),
		{Code: CodeWriteFailure, Message: "m", Consistency: One, Required: 1, WriteType: WriteSimple}: "00001100 'm' 0001 00000000 00000001 'SIMPLE'",
	} {
		frame := reply.AppendError(nil, e)
		if parseHeader(frame).Flags != 0 || !bytes.Equal(frame[headerBytes:], spelled(want)) {
			t.Errorf("%s is %x, want %s", e.Code, frame, want)
		}
	}
	var r Request
	err := r.Decode(Header{Version: V3, Op: OpQuery}, spelled("00000000 0001 01 0002 fffffffe fffffffd"))
	if err != nil || !reflect.DeepEqual(r.Values, []Value{{}, {}}) {
		t.Errorf("negative lengths are %+v, %v; want nulls", r.Values, err)
	}
}
