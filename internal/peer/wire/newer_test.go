package wire

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestNewerRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rows := rapid.MapOfN(rapid.Make[RowID](), rapid.Make[hlc.Timestamp](), 1, 50).Draw(t, "rows")
		encoded := []byte(NewerOf(rows))
		decoded, err := DecodeNewer(encoded)
		if err != nil || !maps.Equal(maps.Collect(decoded.All()), rows) {
			t.Fatalf("got %q, error %v", decoded, err)
		}
		if _, err := DecodeNewer(encoded[1:]); err == nil {
			t.Fatal("a cut payload was accepted")
		}
	})
}

func TestTooManyNewerRowsStandForAll(t *testing.T) {
	rows := map[RowID]hlc.Timestamp{}
	for i := range newerRowsMax + 1 {
		rows[RowID(i+1)] = hlc.Timestamp(i + 1)
	}
	want := map[RowID]hlc.Timestamp{AllRows: newerRowsMax + 1}
	if got := maps.Collect(NewerOf(rows).All()); !maps.Equal(got, want) {
		t.Errorf("got %d rows, want %v", len(got), want)
	}
}
