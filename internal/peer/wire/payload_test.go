package wire

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func drawBytes(t *rapid.T, label string) []byte {
	return rapid.SliceOfN(rapid.Byte(), 0, 30).Draw(t, label)
}

// drawBound is nil, empty or not.
func drawBound(t *rapid.T, label string) []byte {
	if rapid.Bool().Draw(t, label+" open") {
		return nil
	}
	return append([]byte{}, drawBytes(t, label)...)
}

// refusesEveryCut checks that no proper prefix of a payload decodes, nor the
// payload with a byte more, unless its last part goes to the end.
func refusesEveryCut(t *rapid.T, b []byte, decode func([]byte) error) {
	for n := range b {
		if decode(b[:n]) == nil {
			t.Fatalf("the first %d of %d bytes were accepted", n, len(b))
		}
	}
	if decode(append(b[:len(b):len(b)], 0)) == nil {
		t.Fatal("a byte more was accepted")
	}
}

func drawReadRequest(t *rapid.T) ReadRequest {
	return ReadRequest{
		Version: rapid.Uint64().Draw(t, "version"), Table: rapid.Uint32().Draw(t, "table"),
		Partition: append([]byte{}, drawBytes(t, "partition")...),
		Start:     drawBound(t, "start"), End: drawBound(t, "end"),
		Reverse: rapid.Bool().Draw(t, "reverse"), Digest: rapid.Bool().Draw(t, "digest"),
		MaxRows: rapid.IntRange(0, 1<<31-1).Draw(t, "rows"), MaxBytes: rapid.IntRange(0, 1<<31-1).Draw(t, "bytes"),
		Now: rapid.Int64().Draw(t, "now"), Tombstones: record.TombstoneScope(rapid.IntRange(0, 2).Draw(t, "tombstones")),
	}
}

func TestReadRequestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := drawReadRequest(t)
		b := AppendReadRequest(nil, &q)
		if len(b) != ReadRequestSize(&q) {
			t.Fatalf("%d bytes, size says %d", len(b), ReadRequestSize(&q))
		}
		var got ReadRequest
		if err := DecodeReadRequest(b, &got); err != nil || !reflect.DeepEqual(got, q) {
			t.Fatalf("got %+v, error %v; want %+v", got, err, q)
		}
		refusesEveryCut(t, b, func(b []byte) error { return DecodeReadRequest(b, new(ReadRequest)) })
	})
}

func drawSet(t *rapid.T) (s token.Set) {
	for _, id := range rapid.SliceOfN(rapid.IntRange(0, token.Ranges-1), 0, 5).Draw(t, "ranges") {
		s.Add(token.RangeID(id))
	}
	return s
}

func TestListRequestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := ListRequest{
			Version: rapid.Uint64().Draw(t, "version"), Table: rapid.Uint32().Draw(t, "table"), Ranges: drawSet(t),
			Prefix: append([]byte{}, drawBytes(t, "prefix")...), After: append([]byte{}, drawBytes(t, "after")...), Details: rapid.Bool().Draw(t, "details"), Unread: rapid.Bool().Draw(t, "unread"),
			MaxRows: rapid.IntRange(0, 1<<31-1).Draw(t, "rows"), Now: rapid.Int64().Draw(t, "now"),
		}
		if rapid.Bool().Draw(t, "filtered") {
			some := rapid.SliceOfN(rapid.Byte(), 1, 20)
			bound := rapid.OneOf(rapid.Just([]byte(nil)), some)
			q.Filter, q.Span = some.Draw(t, "filter"), record.Span{Start: bound.Draw(t, "start"), End: bound.Draw(t, "end")}
		}
		b := AppendListRequest(nil, &q)
		if len(b) != ListRequestSize(&q) {
			t.Fatalf("%d bytes, size says %d", len(b), ListRequestSize(&q))
		}
		var got ListRequest
		if err := DecodeListRequest(b, &got); err != nil || !reflect.DeepEqual(got, q) {
			t.Fatalf("got %+v, error %v; want %+v", got, err, q)
		}
		refusesEveryCut(t, b, func(b []byte) error { return DecodeListRequest(b, new(ListRequest)) })
	})
}

func TestAnswersRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := ReadAnswer{
			Head: append([]byte{}, drawBytes(t, "head")...), Rows: append([]byte{}, drawBytes(t, "rows")...),
			Live: rapid.IntRange(0, 1<<31-1).Draw(t, "live"), More: rapid.Bool().Draw(t, "more"),
		}
		if rapid.Bool().Draw(t, "digest") {
			copy(a.Digest[:], drawBytes(t, "digest bytes"))
		}
		var got ReadAnswer
		if err := DecodeReadAnswer(AppendReadAnswer(nil, &a), &got); err != nil || !reflect.DeepEqual(got, a) {
			t.Fatalf("got %+v, error %v; want %+v", got, err, a)
		}
		l := ListAnswer{Names: a.Rows, Through: a.Head, More: a.More, Missing: drawSet(t)}
		var gotList ListAnswer
		if err := DecodeListAnswer(AppendListAnswer(nil, &l), &gotList); err != nil || !reflect.DeepEqual(gotList, l) {
			t.Fatalf("got %+v, error %v; want %+v", gotList, err, l)
		}
		o := Outline{Last: a.Head, Rows: rapid.Uint64().Draw(t, "rows"), Bytes: rapid.Uint64().Draw(t, "bytes"), About: a.More}
		var gotOutline Outline
		if err := DecodeOutline(o.Append(nil), &gotOutline); err != nil || !reflect.DeepEqual(gotOutline, o) {
			t.Fatalf("got %+v, error %v; want %+v", gotOutline, err, o)
		}
	})
}

func TestGroupRoundTrip(t *testing.T) {
	for _, g := range []Group{
		{Version: 1 << 60, Born: -5, Count: 2, Entries: []byte("four")},
		{Count: 1, Target: ring.NodeID{1, 15: 2}, Entries: []byte("four")},
		{Count: 1, Place: 7, Entries: []byte("four")},
		{Count: 1, Replayed: true, Entries: []byte("four")},
		{Count: 1, Place: 7, Ordered: true, TTLClock: 9, Entries: []byte("four")},
		{Count: 1, Place: 7, Target: ring.NodeID{1}, Entries: []byte("four")},
		{Count: 1, Batch: Batch{ID: 1 << 63, Level: 17}, Entries: []byte("four")},
		{Born: 5, Batch: Batch{ID: 1}, Entries: []byte{}},
	} {
		b := AppendGroup(nil, &g)
		if len(b) != GroupSize(&g) {
			t.Fatalf("%d bytes, size says %d", len(b), GroupSize(&g))
		}
		if got, err := DecodeGroup(b); err != nil || !reflect.DeepEqual(got, g) {
			t.Fatalf("got %+v, error %v; want %+v", got, err, g)
		}
	}
	nobody := AppendGroup(nil, &Group{Count: 1, Target: ring.NodeID{1}, Entries: []byte("four")})
	clear(nobody[groupHeaderSize:][:16])
	if _, err := DecodeGroup(nobody); err == nil {
		t.Error("a group held for nobody was accepted")
	}
	for _, bad := range []Group{
		{}, {Entries: []byte("no count")}, {Count: 3, Entries: []byte("four")}, {Count: 1 << 31, Entries: []byte("many")},
		{Batch: Batch{ID: 1}, Entries: []byte("no count")}, {Batch: Batch{ID: 1}, Target: ring.NodeID{1}},
	} {
		if _, err := DecodeGroup(AppendGroup(nil, &bad)); err == nil {
			t.Errorf("group of %d entries in %d bytes was accepted", bad.Count, len(bad.Entries))
		}
	}
}

func TestVerdicts(t *testing.T) {
	for code := OK; code < codes; code++ {
		v := Verdict{Code: code, Detail: "because", Version: 7}
		got, err := DecodeVerdict(uint32(code), AppendVerdict(nil, v))
		travels := code != OK && code != Timeout && code != Unreachable
		if travels != (err == nil) || travels && got != v {
			t.Errorf("%v: got %+v, error %v", code, got, err)
		}
		if (v.Err() == nil) != (code == OK) {
			t.Errorf("%v: Err is %v", code, v.Err())
		}
		if want := code == Timeout || code == Expired; errors.Is(v.Err(), context.DeadlineExceeded) != want {
			t.Errorf("%v: is DeadlineExceeded: %v", code, !want)
		}
		var e *Error
		if code != OK && (!errors.As(v.Err(), &e) || e.Verdict != v || !strings.Contains(e.Error(), code.String()+": because")) {
			t.Errorf("%v: error %v does not carry the verdict", code, v.Err())
		}
	}
	if _, err := DecodeVerdict(uint32(Failed), AppendVerdict(nil, Verdict{Detail: strings.Repeat("x", DetailMax+1)})); err == nil {
		t.Error("a detail over the bound was accepted")
	}
	if got := Code(200).String(); got != "code_200" {
		t.Errorf("unknown code is %q", got)
	}
}

func TestCallsRoundTrip(t *testing.T) {
	want := Call{Kind: "prepare", Body: []byte("body")}
	b := AppendCall(nil, &want)
	var got Call
	if err := DecodeCall(b, &got); err != nil || !reflect.DeepEqual(got, want) || len(b) != CallSize(&want) {
		t.Fatalf("%+v, error %v", got, err)
	}
	if err := DecodeCall(AppendCall(nil, new(Call)), &got); err == nil {
		t.Fatal("a call without a kind was accepted")
	}
	body, failure, err := DecodeCallAnswer(AppendCallAnswer(nil, []byte("body"), nil))
	if err != nil || string(body) != "body" || failure != nil {
		t.Fatalf("%q %v, error %v", body, failure, err)
	}
	closed := ControlError{Kind: "closed", Text: "it is closed"}
	if _, failure, err = DecodeCallAnswer(AppendCallAnswer(nil, nil, &closed)); err != nil || failure == nil || *failure != closed {
		t.Fatalf("failure %v, error %v", failure, err)
	}
}

func TestHello(t *testing.T) {
	h := Hello{
		Cluster: uuid.UUID{1}, ClusterName: "test", Generation: 2, Node: uuid.UUID{3}, Store: uuid.UUID{4}, Boot: 5,
		Ceiling: hlc.Timestamp(1 << 50), Version: 6, Protocol: Protocol, Features: 1 << 63, Limits: Limits{Slots: 7, RequestBytes: 8, AnswerBytes: 9},
	}
	b, err := h.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeHello(b); err != nil || got != h {
		t.Fatalf("got %+v, error %v; want %+v", got, err, h)
	}
	later := bytes.Replace(b, []byte("{"), []byte(`{"added_later":[1],`), 1)
	if got, err := DecodeHello(later); err != nil || got != h {
		t.Fatalf("a later version's hello: %+v, error %v", got, err)
	}
	other := h
	other.Protocol++
	stranger, nobody := h, h
	stranger.Cluster, nobody.Node = uuid.UUID{9}, uuid.UUID{}
	for _, bad := range []Hello{other, nobody} {
		b, _ := bad.Encode()
		if _, err := DecodeHello(b); err == nil {
			t.Errorf("%+v was accepted", bad)
		}
	}
	if _, err := DecodeHello(bytes.Repeat([]byte(" "), HelloMax+1)); err == nil {
		t.Error("a hello over the bound was accepted")
	}
	if h.SameCluster(stranger) == nil || h.SameCluster(h) != nil || h.SameCluster(Hello{}) != nil || (Hello{}).SameCluster(h) != nil {
		t.Error("clusters are told apart wrongly")
	}
	h.ClusterName = strings.Repeat("x", HelloMax)
	if _, err := h.Encode(); err == nil {
		t.Error("a hello over the bound was encoded")
	}
}

// FuzzPayload: no decoder panics, and what it accepts encodes to the same bytes.
func FuzzPayload(f *testing.F) {
	f.Add(uint8(KindApply), AppendGroup(nil, &Group{Count: 1, Entries: []byte("entry")}))
	f.Add(uint8(KindRead), AppendReadRequest(nil, &ReadRequest{Partition: []byte("p"), Start: []byte{}, MaxRows: 3}))
	f.Add(uint8(KindList), AppendListRequest(nil, &ListRequest{Ranges: token.Set{5}, After: []byte("a")}))
	f.Add(uint8(KindReadAnswer), AppendReadAnswer(nil, &ReadAnswer{Head: []byte("h"), Digest: [16]byte{1}}))
	f.Add(uint8(KindListAnswer), AppendListAnswer(nil, &ListAnswer{Names: []byte("r"), Missing: token.Set{1}}))
	f.Add(uint8(KindListAnswer), append([]byte{flagMissing}, make([]byte, 130)...))  // no ranges, said twice
	f.Add(uint8(KindReadAnswer), append([]byte{flagHasDigest}, make([]byte, 24)...)) // no digest, said twice
	f.Add(uint8(KindRead), AppendReadRequest(nil, &ReadRequest{Spans: someScan.Spans}))
	f.Add(uint8(KindScan), AppendScanRequest(nil, &someScan))
	f.Add(uint8(KindScanAnswer), AppendScanAnswer(nil, &someScanAnswer))
	f.Add(uint8(KindCall), AppendCall(nil, &Call{Kind: "k", Body: []byte("b")}))
	f.Add(uint8(KindCallAnswer), AppendCallAnswer(nil, nil, &ControlError{Kind: "k", Text: "t"}))
	f.Add(uint8(KindVerdict), AppendVerdict(nil, Verdict{Detail: "d"}))
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		var again []byte
		var err error
		switch Kind(kind) {
		case KindApply:
			var g Group
			g, err = DecodeGroup(b)
			again = AppendGroup(nil, &g)
		case KindRead:
			var q ReadRequest
			err = DecodeReadRequest(b, &q)
			again = AppendReadRequest(nil, &q)
		case KindList:
			var q ListRequest
			err = DecodeListRequest(b, &q)
			again = AppendListRequest(nil, &q)
		case KindReadAnswer:
			var a ReadAnswer
			err = DecodeReadAnswer(b, &a)
			again = AppendReadAnswer(nil, &a)
		case KindListAnswer:
			var a ListAnswer
			err = DecodeListAnswer(b, &a)
			again = AppendListAnswer(nil, &a)
		case KindScan:
			var q ScanRequest
			err = DecodeScanRequest(b, &q)
			again = AppendScanRequest(nil, &q)
		case KindScanAnswer:
			var a ScanAnswer
			err = DecodeScanAnswer(b, &a)
			again = AppendScanAnswer(nil, &a)
		case KindVerdict:
			var v Verdict
			v, err = DecodeVerdict(uint32(Failed), b)
			again = AppendVerdict(nil, v)
		case KindCall:
			var c Call
			err = DecodeCall(b, &c)
			again = AppendCall(nil, &c)
		case KindCallAnswer:
			var body []byte
			var failure *ControlError
			body, failure, err = DecodeCallAnswer(b)
			again = AppendCallAnswer(nil, body, failure)
		default:
			_, _ = DecodeHello(b)
			return
		}
		if err == nil && !bytes.Equal(again, b) {
			t.Fatalf("kind %d: accepted %x, which encodes as %x", kind, b, again)
		}
	})
}
