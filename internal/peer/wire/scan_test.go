package wire

import (
	"reflect"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

var (
	someScan = ScanRequest{
		Version: 1, Table: 2, Ranges: token.Set{3}, Data: token.Set{1}, First: -4, Last: 5,
		After: ScanPosition{Partition: []byte("p"), Suffix: []byte{}, Taken: 6, Bare: true},
		Spans: []record.Span{{Start: []byte{}, End: []byte("a")}, {Start: []byte("b")}}, Columns: []uint16{7, 8},
		Filter:       []Condition{{Column: 9, Op: 1, Key: []byte{}, Values: [][]byte{nil, {}, {1}}}, {Values: [][]byte{}}},
		PerPartition: 10, Count: true, Digest: true, Limit: ScanCost{Rows: 11, Bytes: 12, Looks: 13}, Now: 14,
	}
	someScanAnswer = ScanAnswer{Open: token.Set{4}, Missing: token.Set{8}, Parts: []ScanPart{
		{Digest: record.Digest{1}, End: ScanPosition{Partition: []byte("o")}, Entries: []byte{}},
		{Range: 2, End: someScan.After, Cost: someScan.Limit, Entries: []byte("rows")},
	}}
)

// TestScanRoundTrip: nil, which means all or null, stays apart from empty.
func TestScanRoundTrip(t *testing.T) {
	for _, q := range []ScanRequest{someScan, {Raw: true}, {SkipWindows: []uint32{0}, SumWindows: []uint32{1, 2}}, {Spans: []record.Span{}, Columns: []uint16{}}} {
		var got ScanRequest
		if err := DecodeScanRequest(AppendScanRequest(nil, &q), &got); err != nil || !reflect.DeepEqual(got, q) {
			t.Errorf("%+v came as %+v, %v", q, got, err)
		}
		read, again := ReadRequest{Partition: []byte("p"), Spans: q.Spans}, ReadRequest{}
		b := AppendReadRequest(nil, &read)
		if err := DecodeReadRequest(b, &again); err != nil || !reflect.DeepEqual(again, read) || len(b) != ReadRequestSize(&read) {
			t.Errorf("%+v came in %d bytes as %+v, %v", read, len(b), again, err)
		}
	}
	var got ScanAnswer
	if err := DecodeScanAnswer(AppendScanAnswer(nil, &someScanAnswer), &got); err != nil || !reflect.DeepEqual(got, someScanAnswer) {
		t.Errorf("the answer came as %+v, %v", got, err)
	}
	for _, id := range []token.RangeID{0, token.Ranges} {
		got.Parts[1].Range = id
		if DecodeScanAnswer(AppendScanAnswer(nil, &got), new(ScanAnswer)) == nil {
			t.Errorf("range %d is taken after range 0", id)
		}
	}
}
