package round

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// Printing makes no difference between nil and empty slices, and neither does the encoding.
func TestMessagesSurviveTheirEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		call := rapid.Make[Call]().Draw(t, "call")
		call.Role %= Report + 1
		for i := range call.Marks {
			m := &call.Marks[i]
			m.Marks = rapid.SliceOfN(rapid.Uint64(), m.Ranges.Len(), m.Ranges.Len()).Draw(t, "marks")
		}
		encoded := AppendCall(nil, &call)
		var decoded Call
		if err := DecodeCall(encoded, &decoded); err != nil || fmt.Sprint(decoded) != fmt.Sprint(call) {
			t.Fatalf("decoded %v with error %v", decoded, err)
		}
		if DecodeCall(encoded[:rapid.IntRange(0, len(encoded)-1).Draw(t, "length")], &decoded) == nil {
			t.Fatal("a truncated call was accepted")
		}

		reply := rapid.Make[Reply]().Draw(t, "reply")
		reply.Examined, reply.Skipped = int(uint16(reply.Examined)), int(uint16(reply.Skipped))
		reply.Reached = rapid.Float64Range(0, 0.999).Draw(t, "reached")
		encoded = EncodeReply(reply)
		if got, err := DecodeReply(encoded); err != nil || fmt.Sprint(got) != fmt.Sprint(reply) {
			t.Fatalf("decoded %v with error %v", got, err)
		}
		if _, err := DecodeReply(encoded[:rapid.IntRange(0, len(encoded)-1).Draw(t, "length")]); err == nil {
			t.Fatal("a truncated reply was accepted")
		}
	})
}

// Small events are overwritten with large ones between the lists and the fetch.
func TestLargeMergedRowsDivideTheRound(t *testing.T) {
	shape := &kit.Cluster(t, kit.Members(1), 1).View().Table(schema.EventsTable).Shape
	program, err := logql.ParseSelector(`{stream="s"}`)
	if err != nil {
		t.Fatal(err)
	}
	large := record.Row{Cells: []record.Cell{{Column: schema.EventsData, Timestamp: 1, Value: make([]byte, mergedBytes/2)}}}
	var leader, fetched Reply
	var keys [][]byte // in the order of a backward scan
	for i := range 4 {
		id := event.FirstID(kit.Day(0).Add(-time.Duration(i) * schema.EventsWindow))
		suffix, _ := shape.AppendSuffix(nil, id[:])
		key, _ := shape.AppendRowKey(nil, 0, []byte("s"), suffix)
		keys = append(keys, key)
		leader.Recent = appendListed(leader.Recent, key, &Event{})
		fetched.Rows = append(fetched.Rows, Stored{Shadow: record.NoShadow, Fragment: large.Append(nil)})
	}
	r, err := Reconcile(program, shape, &Call{Backward: true}, &leader, []*Reply{{}})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Resolve([]*Reply{&fetched}); err != nil {
		t.Fatal(err)
	}
	if got := r.Result(); got.Outcome != Divided || !bytes.Equal(got.End, keys[2]) || len(got.Events)+len(r.Disputed()) > 0 {
		t.Errorf("outcome %d at %x, with %d events", got.Outcome, got.End, len(got.Events))
	}
}
