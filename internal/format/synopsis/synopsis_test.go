package synopsis_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

func drawRows(o objects) (rows []synopsis.Row) {
	kinds, rarity := 1+o.IntN(80), pick(o.Rand, 3, 1000)
	for range 1 + o.IntN(1<<o.IntN(9)) {
		row := synopsis.Row{Time: o.Uint64() >> o.IntN(64), Latest: int64(o.Uint64()) >> o.IntN(64), Plain: o.IntN(rarity) > 0}
		if kind := o.IntN(kinds); kind > 0 || kinds%2 == 0 {
			row.Type = fmt.Appendf(nil, "%0*d", kind%12, kind)
		}
		row.Data = []byte(o.object(1))
		if o.IntN(rarity) == 0 {
			row.Data = []byte(pick(o.Rand, ``, `"text"`, `["a",{}]`, `{"body":1}`))
			row.Expires = pick(o.Rand, synopsis.Never, 1+o.Int64N(1<<33))
		}
		rows = append(rows, row)
	}
	return rows
}

func headerOf(r *synopsis.Reader) string {
	least, greatest := r.Times()
	return fmt.Sprintln(r.Ordinal(), r.PackHash(), r.Rows(), least, greatest, r.Latest(), r.Plain(), r.Expires())
}

// checkRows compares all but the filter and the fields.
func checkRows(t *testing.T, r *synopsis.Reader, rows []synopsis.Row, binding synopsis.Binding) {
	t.Helper()
	var times []uint64
	var types, forms []string
	latest, plain, expires := rows[0].Latest, true, int64(synopsis.Never)
	for _, row := range rows {
		times, types = append(times, row.Time), append(types, string(row.Type))
		forms = append(forms, string(columns.FormOf(row.Data)))
		latest, plain = max(latest, row.Latest), plain && row.Plain
		if row.Expires > 0 {
			expires = min(expires, row.Expires)
		}
	}
	want := fmt.Sprintln(binding.Ordinal, binding.PackHash, len(rows), slices.Min(times), slices.Max(times), latest, plain, expires)
	if got := headerOf(r); got != want {
		t.Fatalf("the header is %swant %s", got, want)
	}
	// Both columns are decoded first, since one must stay valid beside the other.
	typeColumn, hasTypes := r.Types()
	formColumn, _ := r.Field(columns.Form)
	distinct := len(slices.Compact(slices.Sorted(slices.Values(types))))
	if got := valuesOf(typeColumn); (hasTypes || distinct <= 64) && !slices.Equal(got, types) {
		t.Fatalf("the types are %q, want %q", got, types)
	}
	if got := valuesOf(formColumn); !slices.Equal(got, forms) {
		t.Fatalf("the forms are %q, want %q", got, forms)
	}
}

func TestSynopsisDescribesItsRows(t *testing.T) {
	var b synopsis.Builder
	var r synopsis.Reader
	buffer := []byte("before")
	for seed := range uint64(500) {
		o := newObjects(seed)
		rows, binding := drawRows(o), bindingOf(o.IntN(1<<20))
		buffer = build(&b, buffer[:len("before")], rows, binding)
		encoded, found := bytes.CutPrefix(buffer, []byte("before"))
		if !found || !bytes.Equal(encoded, build(new(synopsis.Builder), nil, rows, binding)) {
			t.Fatalf("seed %d: a used builder and buffer give other bytes than new ones", seed)
		}
		if !r.Open(encoded) {
			t.Fatalf("seed %d: the synopsis does not open", seed)
		}
		checkRows(t, &r, rows, binding)

		binding.Ordinal = o.Uint64() >> o.IntN(64)
		rebound, ok := synopsis.Rebind([]byte("x"), encoded, binding.Ordinal)
		if !ok || !r.Open(rebound[1:]) {
			t.Fatalf("seed %d: the synopsis does not open with another ordinal", seed)
		}
		checkRows(t, &r, rows, binding)
		if back, _ := synopsis.Rebind(nil, rebound[1:], open(t, encoded).Ordinal()); !bytes.Equal(back, encoded) {
			t.Fatalf("seed %d: Rebind changes more than the ordinal", seed)
		}
	}
}

// knowsRows reports whether a reader says anything that would let a search leave its pack closed.
func knowsRows(r *synopsis.Reader) bool {
	_, types := r.Types()
	_, forms := r.Field(columns.Form)
	_, status := r.Field("status")
	_, absent := r.Field("zzyzxqq")
	return types || forms || status || absent || r.Plain() || r.Lacks(queryOf("zzyzxqq"))
}

func TestUnknownRowLeavesOnlyTheHeader(t *testing.T) {
	for unknown := range 3 {
		rows := rowsOf(`{"status":1}`, `{"status":2}`, `{"status":3}`)
		rows[unknown] = synopsis.Row{Time: 7, Unknown: true}
		r := readerOf(t, rows)
		if _, greatest := r.Times(); knowsRows(r) || r.Rows() != 3 || greatest != 7 {
			t.Errorf("row %d is unknown, and the reader has the header %s", unknown, headerOf(r))
		}
	}
}

var goldenBinding = synopsis.Binding{Ordinal: 300, PackHash: 0x0123456789abcdef, PackSize: 4096}

func goldenRows() []synopsis.Row {
	rows := rowsOf(
		`{"id":"4bf92f3577b34da6","status":200,"http":{"method":"GET"},"text":"The quick brown fox\njumps"}`,
		`{"id":"00f067aa0ba902b7","status":404,"http":{"method":"POST"},"text":"over_the-LAZY dog"}`,
		`{"body":"1234567890","status":"200"}`,
		`{}`,
	)
	for i, kind := range []string{"info", "warn", "", "info"} {
		rows[i].Type, rows[i].Time, rows[i].Latest = []byte(kind), 0x01f0_0000_0000_0000+uint64(i*i)<<20, 1_800_000_000_000_000+int64(i)
	}
	rows[1].Expires = 1_900_000_000
	return rows
}

// golden returns a synopsis of version 1. Never regenerate its file.
func golden(t testing.TB) []byte {
	text, err := os.ReadFile("testdata/version1/synopsis.hex")
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := hex.DecodeString(strings.ReplaceAll(string(text), "\n", ""))
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestStoredSynopsisIsRead(t *testing.T) {
	r, rows := open(t, golden(t)), goldenRows()
	checkRows(t, r, rows, goldenBinding)
	for label, want := range map[string]string{"status": "200,404,200,", "http_method": "GET,POST,,", "level": ",,,"} {
		column, _ := r.Field(label)
		if got := strings.Join(valuesOf(column), ","); got != want {
			t.Errorf("%s is %s, want %s", label, got, want)
		}
	}
	for _, row := range rows {
		for _, word := range wordPattern.FindAllString(string(row.Data), -1) {
			if r.Lacks(queryOf(word)) {
				t.Errorf("the filter lacks %s", word)
			}
		}
	}
	if !r.Lacks(queryOf("deadlock")) || !r.Lacks(queryOf("c0ffee")) {
		t.Error("the filter has a word that no row has")
	}
}

// A builder may choose other sizes and columns without a new version. This test then needs a file
// of its own, and TestStoredSynopsisIsRead must still pass.
func TestEncodingIsUnchanged(t *testing.T) {
	if got := build(new(synopsis.Builder), nil, goldenRows(), goldenBinding); !bytes.Equal(got, golden(t)) {
		t.Errorf("the encoding is %x", got)
	}
}

func withChecksum(body []byte) []byte {
	return binary.LittleEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
}

func TestDamagedSynopsisIsMissing(t *testing.T) {
	whole := golden(t)
	body := whole[:len(whole)-4]
	detailed := buildDetailed(new(synopsis.Builder), goldenRows())
	newVersion, newFlag := detailed[:len(detailed)-4], slices.Clone(body)
	newVersion[0] = byte(synopsis.Version2 + 1)
	newFlag[1] |= 0x80
	damaged := [][]byte{withChecksum(newVersion), withChecksum(newFlag), withChecksum(body[:20]), withChecksum(body[:50])}
	for i := range whole {
		damaged = append(damaged, whole[:i])
		for bit := range 8 {
			flipped := slices.Clone(whole)
			flipped[i] ^= 1 << bit
			damaged = append(damaged, flipped)
		}
	}
	for _, encoded := range damaged {
		if r := open(t, whole); r.Open(encoded) || knowsRows(r) {
			t.Fatalf("%x is read", encoded)
		}
		if rebound, ok := synopsis.Rebind(nil, encoded, 1); ok && new(synopsis.Reader).Open(rebound) {
			t.Fatalf("%x is read after Rebind", encoded)
		}
	}
}

// readAll reads a synopsis with any content, as a faulty writer could make it.
func readAll(t *testing.T, body []byte) {
	var r synopsis.Reader
	if !r.Open(withChecksum(body)) {
		return
	}
	r.Lacks(queryOf("c0ffee"))
	r.Lacks(queryOf("deadlock"))
	check := func(d columns.Dictionary, ok bool) {
		if ok && (len(d.Codes) != r.Rows() || r.Rows() > 1<<16 || len(d.Values) > 256) {
			t.Fatalf("%x: %d values and %d codes for %d rows", body, len(d.Values), len(d.Codes), r.Rows())
		}
		if slices.ContainsFunc(d.Codes, func(code uint16) bool { return int(code) >= len(d.Values) }) {
			t.Fatalf("%x: a code has no value", body)
		}
	}
	check(r.Types())
	check(r.Streams(nil))
	missingDetails(&r)
	for _, label := range []string{columns.Form, "status", "http_method", "level"} {
		check(r.Field(label))
	}
}

func TestMalformedSynopsisIsSurvived(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	versions := [][]byte{golden(t), buildDetailed(new(synopsis.Builder), storedLines(1_000_000))}
	for range 40_000 {
		whole := pick(r, versions...)
		body := slices.Clone(whole[:len(whole)-4])
		for range 1 + r.IntN(3) {
			at := r.IntN(len(body))
			replacement := pick(r, nil, []byte{0}, []byte{byte(r.Uint32())}, binary.AppendUvarint(nil, r.Uint64()>>r.IntN(64)))
			body = slices.Replace(body, at, at+1, replacement...)
		}
		readAll(t, body)
	}
}

func FuzzRead(f *testing.F) {
	whole := golden(f)
	f.Add(whole[:len(whole)-4])
	whole = buildDetailed(new(synopsis.Builder), storedLines(1_000_000))
	f.Add(whole[:len(whole)-4])
	f.Fuzz(readAll)
}

// FuzzBuild takes a row from each line. Stored data is valid JSON, but no data may stop a seal.
func FuzzBuild(f *testing.F) {
	f.Add("{\"a\":{\"b\":1},\"c\":\"x\"}\n{\"a\":{\"b\": 2 } ,\"c\":[1]}")
	f.Add("{\"a\":\"\n{\"a\":\n{\"a\"\n{\"\n{")
	var b synopsis.Builder
	f.Fuzz(func(t *testing.T, text string) {
		rows := rowsOf(strings.SplitN(text, "\n", 100)...)
		checkRows(t, open(t, buildVersion(&b, synopsis.Version2, nil, rows, bindingOf(1))), rows, bindingOf(1))
	})
}
