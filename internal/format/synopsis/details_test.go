package synopsis_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/logql"
)

// epoch is 1970 as a Row.Time.
const epoch = 1<<60 + 122192928000000000

func buildDetailed(b *synopsis.Builder, rows []synopsis.Row) []byte {
	return buildVersion(b, synopsis.Version2, nil, rows, goldenBinding)
}

// The files of version 2 are of these lines, so never change them.
var detailedLines = []string{
	``, `null`, `17`, `""`, `"a=\"b\"\n\u00e9\ud83d\ude00\ud83d é"`, `{"msg":"a\nb"}`, `["a","b"]`, `[1,{"c":"d"}]`, `["a", {"e":"f"}]`,
	`["a",{}]`, `["a\\",{"trace.id":"1","level":"x"}]`, `[{"a":"\t"},{"level":"y","":[1],"trace.id":null}]`, `["a",{"g":"h"},1]`,
}

func drawLines(r *rand.Rand) (rows []synopsis.Row) {
	lines := detailedLines[r.IntN(len(detailedLines)):]
	unit, gap := pick[uint64](r, 1, 5_000_000), uint64(1)<<r.IntN(22)
	for stream := range 1 + r.IntN(8) {
		at := epoch + 1_700_000_000*10_000_000 + r.Uint64N(gap)*unit
		for range 1 + r.IntN(1<<r.IntN(7)) {
			at += r.Uint64N(gap) * unit * pick[uint64](r, 0, 0, 1)
			rows = append(rows, synopsis.Row{Stream: fmt.Append(nil, "s", stream), Time: at, Data: []byte(pick(r, lines...)), Plain: true})
		}
	}
	return rows
}

func detailsOf(r *synopsis.Reader, last []byte) string {
	seconds, _ := r.Seconds()
	lengths, _ := r.Lengths()
	streams, _ := r.Streams(last)
	var keys []string
	all, _ := r.MetadataKeys()
	for _, key := range all {
		keys = append(keys, string(key))
	}
	slices.Sort(keys)
	return fmt.Sprintf("%d %d %q %q", seconds, lengths, valuesOf(streams), keys)
}

// trueDetails takes the lengths from the query language, and the keys from the standard library.
func trueDetails(t *testing.T, rows []synopsis.Row) string {
	q, err := logql.Parse(`{app="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	runner := q.Programs()[0].NewRunner()
	var seconds, lengths []int64
	var streams []string
	keys := map[string]any{}
	for _, row := range rows {
		at := time.Unix(0, int64(row.Time-epoch)*100)
		seconds = append(seconds, at.Add(time.Second-1).Truncate(time.Second).UnixNano())
		entry, _ := runner.Entry([]byte(`loki/default/-/{app="a"}`), nil, row.Data)
		lengths = append(lengths, int64(len(entry.Line)))
		streams = append(streams, string(row.Stream))
		if entry.Line != string(row.Data) {
			_ = json.Unmarshal(row.Data, &[]any{nil, &keys}) // a plain string has no keys
		}
	}
	return fmt.Sprintf("%d %d %q %q", seconds, lengths, streams, slices.Sorted(maps.Keys(keys)))
}

func checkDetails(t *testing.T, encoded []byte, rows []synopsis.Row) {
	t.Helper()
	r := open(t, encoded)
	checkRows(t, r, rows, goldenBinding)
	if got, want := detailsOf(r, rows[len(rows)-1].Stream), trueDetails(t, rows); got != want {
		t.Fatalf("the details are\n%s, want\n%s", got, want)
	}
}

func TestDetailsDescribeTheirRows(t *testing.T) {
	var b synopsis.Builder
	for seed := range uint64(400) {
		rows := drawLines(rand.New(rand.NewPCG(seed, 2)))
		rebound, _ := synopsis.Rebind(nil, buildDetailed(&b, rows), goldenBinding.Ordinal)
		checkDetails(t, rebound, rows)
	}
}

// storedLines returns the rows of a synopsis in testdata/version2, whose times lie so many ticks apart.
func storedLines(gap uint64) (rows []synopsis.Row) {
	for i := range uint64(3 * len(detailedLines)) {
		rows = append(rows, synopsis.Row{
			Stream: fmt.Append(nil, "s", i/15), Time: epoch + 1_700_000_000*10_000_000 + i%15*gap, Rest: gap << 55,
			Data: []byte(detailedLines[i%uint64(len(detailedLines))]), Plain: true,
		})
	}
	return rows
}

func TestStoredDetailsAreWrittenAndRead(t *testing.T) {
	const path = "testdata/version2/details.tsv"
	gaps := []uint64{0, 1, 1_000_000, 25_000_000, 1 << 40}
	var written table
	for _, gap := range gaps {
		written.add(fmt.Sprint("a gap of ", gap), hex.EncodeToString(buildDetailed(new(synopsis.Builder), storedLines(gap))))
	}
	written.expect(t, path)
	for i, line := range readTable(t, path) {
		_, text, _ := strings.Cut(line, "\t")
		encoded, _ := hex.DecodeString(text)
		checkDetails(t, encoded, storedLines(gaps[i]))
	}
}

// missingDetails names the parts that a reader lacks.
func missingDetails(r *synopsis.Reader) string {
	has := map[string]bool{"nanoseconds": r.SecondsHoldForLines()}
	_, has["seconds"] = r.Seconds()
	_, has["lengths"] = r.Lengths()
	_, has["streams"] = r.Streams(nil)
	_, has["keys"] = r.MetadataKeys()
	maps.DeleteFunc(has, func(_ string, ok bool) bool { return ok })
	return strings.Join(slices.Sorted(maps.Keys(has)), " ")
}

func TestRowsBeyondAGuaranteeCostOnlyThatDetail(t *testing.T) {
	withData := func(data string) synopsis.Row { return synopsis.Row{Time: epoch, Data: []byte(data)} }
	manyKeys := ""
	for i := range 65 {
		manyKeys += fmt.Sprintf(`,"k%d":"v"`, i)
	}
	for i, c := range []struct {
		row     synopsis.Row
		missing string
	}{
		{synopsis.Row{Time: epoch + 1, Rest: 1 << 55}, ""},
		{synopsis.Row{Time: epoch, Rest: 3<<62 | 1<<54}, ""},
		{synopsis.Row{Time: epoch, Rest: 1 << 55}, "nanoseconds"},
		{synopsis.Row{Time: epoch, Rest: 1 << 61}, "nanoseconds"},
		{synopsis.Row{Time: epoch - 1}, "nanoseconds seconds"},
		{synopsis.Row{Time: epoch + (1<<32-1)*10_000_000}, ""},
		{synopsis.Row{Time: epoch + (1<<32-1)*10_000_000 + 1}, "nanoseconds seconds"},
		{synopsis.Row{Time: epoch, Unknown: true}, "keys lengths"},
		{withData(` "a"`), "lengths"},
		{withData(`"a" `), "lengths"},
		{withData(`["a",{"l\u0065vel":"b"}]`), "keys"},
		{withData(`["a",{"http":{"status":"b"}}]`), "keys"},
		{withData(`["a",{` + manyKeys[1:] + `}]`), "keys"},
		{withData(`["a",{` + strings.Repeat(`,"k":"v"`, 65)[1:] + `}]`), "keys"},
		{withData(`["a",{"k":"` + strings.Repeat("v", 32<<10) + `"}]`), "keys"},
	} {
		rows := []synopsis.Row{withData(`"a"`), c.row, withData(`"b"`)}
		if got := missingDetails(open(t, buildDetailed(new(synopsis.Builder), rows))); got != c.missing {
			t.Errorf("case %d: the synopsis lacks %q, want %q", i, got, c.missing)
		}
	}
	rows := storedLines(0)
	for i := range rows {
		rows[i].Stream = []byte{byte(i)}
	}
	r := open(t, buildDetailed(new(synopsis.Builder), rows))
	if got := missingDetails(r); got != "streams" {
		t.Errorf("a synopsis of many streams lacks %q", got)
	}
	small := buildVersion(new(synopsis.Builder), synopsis.Version2, nil, rows, synopsis.Binding{PackSize: 500})
	if got := missingDetails(open(t, small)); got != "lengths streams" {
		t.Errorf("that of a small pack lacks %q", got)
	}
	if !r.Open(golden(t)) || missingDetails(r) != "keys lengths nanoseconds seconds streams" {
		t.Errorf("version 1 lacks only %q", missingDetails(r))
	}
}
