package eventfile

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// outcome is all that a source gives.
type outcome struct {
	events  []event.Event
	lines   []int // of the events
	refused []*client.BadLine
	counts  Counts
	err     error
}

func open(t rapid.TB, in io.Reader, o Options) *Source {
	t.Helper()
	if o.Format == "" {
		o.Format = NDJSON
	}
	o.NewID = event.NewIDs(1).Next
	s, err := New(in, o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func drain(t rapid.TB, s *Source) (got outcome) {
	t.Helper()
	for {
		line, err := s.Next()
		if bad, ok := errors.AsType[*client.BadLine](err); ok {
			got.refused = append(got.refused, bad)
			continue
		}
		if err != nil {
			if err != io.EOF {
				got.err = err
			}
			got.counts = s.Counts()
			return got
		}
		var ev event.Event
		if err := event.Scan(line, &ev); err != nil || bytes.Contains(line, []byte("\n")) || !ev.HasID && !ev.HasKey {
			t.Fatalf("%s: %v", line, err)
		}
		got.events = append(got.events, ev)
		got.lines = append(got.lines, s.Line())
	}
}

func read(t rapid.TB, text string, o Options) outcome {
	t.Helper()
	return drain(t, open(t, strings.NewReader(text), o))
}

func (o outcome) data() (all []string) {
	for _, ev := range o.events {
		all = append(all, string(ev.Data))
	}
	return all
}

func timed(data string) string {
	return `{"stream":"s","time":"2026-01-02T03:04:05Z","data":` + data + `}`
}

// TestLineKeys: ids are those that every release makes of time, line number and
// text. They differ between equal records, and keep their order.
func TestLineKeys(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	line := timed(`{"n": 2.50}`)
	for _, end := range []string{"\n", "\r\n", "\r"} {
		got := read(t, " "+line+end+end+line+end, Options{Key: "line"})
		for i, number := range []uint32{1, 3} {
			if want := event.LineID(at, number, event.LineHash([]byte(line))); got.events[i].ID != want || got.data()[i] != `{"n": 2.50}` {
				t.Errorf("line %d: %+v, want id %s", number, got.events[i], want)
			}
		}
	}
	got := read(t, "["+line+","+line+","+line+"]", Options{Key: "line"}).events
	if len(got) != 3 || got[0].ID.Compare(got[1].ID) >= 0 || got[1].ID.Compare(got[2].ID) >= 0 {
		t.Errorf("an array on one line: %+v", got)
	}
	if fresh := read(t, line+"\n"+line, Options{}).events; fresh[0].ID == fresh[1].ID || !fresh[0].ID.Time().Equal(at) {
		t.Errorf("without --key: %+v", fresh)
	}
}

func TestFieldKeys(t *testing.T) {
	got := read(t, timed(`{"k":"a\"b"}`)+"\n"+timed(`{"k":7}`), Options{Key: "k"}).events
	if string(got[0].Key) != `a"b` || string(got[1].Key) != "7" || got[0].HasID {
		t.Errorf("%+v", got)
	}
	for _, bad := range []string{`{"stream":"s","data":{"k":1}}`, timed(`{"x":1}`), timed(`5`), `{"data":`} {
		if got := read(t, bad, Options{Key: "k"}); got.err != nil || len(got.refused) != 1 || got.refused[0].Line != 1 {
			t.Errorf("%s: %+v", bad, got)
		}
	}
}

func TestOneIDWithOtherContentIsRefused(t *testing.T) {
	const id = `"id":"a3c5b800-e787-11f0-8080-808080808080"`
	got := read(t, strings.Join([]string{
		timed(`{"k":7}`),
		timed(`{"k":7}`),
		`{"stream":"s","time":1767323045,"type":"paid","data":{"k":7}}`,
		`{"stream":"other","time":1767323045,"type":"paid","data":{"k":7}}`,
		`{"stream":"s","time":1767323045,"key":"7","data":2}`,
		`{"stream":"s","time":1767323045,"key":"7","seq":1,"data":2}`,
		`{"stream":"s",` + id + `,"data":1}`,
		`{"stream":"s",` + id + `,"data":2}`,
	}, "\n"), Options{Key: "k"})
	if !slices.Equal(got.lines, []int{1, 2, 4, 6, 7}) || got.counts != (Counts{Repeated: 1, FirstTime: time.Unix(1767323045, 0).UTC(), FirstTimeText: "2026-01-02T03:04:05Z"}) || !strings.Contains(got.refused[0].Reason, "of line 1") {
		t.Errorf("%v %+v %v", got.lines, got.counts, got.refused)
	}
}

// TestForgottenIDsAreAdmitted: the table stays small, and a conflict that it can no
// longer see is counted as unchecked.
func TestForgottenIDsAreAdmitted(t *testing.T) {
	var text strings.Builder
	for i := range 100 {
		fmt.Fprintf(&text, `{"time":%d,"key":"k","data":1}`+"\n", 1000+i)
	}
	s := open(t, strings.NewReader(text.String()+`{"time":1000,"key":"k","data":2}{"time":1095,"key":"k","data":2}`), Options{})
	s.ids.generationMax = 8
	if got := drain(t, s); got.counts.Unchecked != 1 || len(got.refused) != 1 || len(s.ids.current.entries)+len(s.ids.previous.entries) > 16 {
		t.Errorf("%+v %v", got.counts, got.refused)
	}
}

func named(name string) encoding.Encoding {
	enc, err := textfile.Encoding(name)
	if err != nil {
		panic(err)
	}
	return enc
}

func TestFormats(t *testing.T) {
	cp1252 := named("windows-1252")
	for _, c := range []struct {
		in       string
		o        Options
		data     string
		repaired int
		refused  int
	}{
		{"\ufeffplain \"text\"\r\n\r\n  more", Options{Format: Lines}, `"plain \"text\""|""|"  more"`, 0, 0},
		{"ok\nGr\xfc\xdfe\n", Options{Format: Lines}, `"ok"|"Gr\\xFC\\xDFe"`, 1, 0},
		{"Gr\xfc\xdfe\n", Options{Format: Lines, Encoding: cp1252}, `"Grüße"`, 0, 0},
		{"\x80\x81\xfc", Options{Format: Lines, Encoding: named("iso-8859-1")}, "\"€\u0081ü\"", 0, 0},
		{"a\x81 b\n\x84\x31\xa4\x37", Options{Format: Lines, Encoding: named("gb18030")}, "\"\ufffd\"", 0, 1},
		{"\xfc\n\x81\n", Options{Format: Lines, Encoding: cp1252}, `"ü"`, 0, 1},
		{"{\"data\":\"\x81\"}", Options{Encoding: cp1252}, "", 0, 1},
		{"\xff\xfea\x00\n\x00\x00\xd8b\x00", Options{Format: Lines}, `"a"`, 0, 1},
		{"\xff\xfe\xfd\xff\n\x00\x00\xd8b\x00\n\x00c\x00\xfd\xff", Options{Format: Lines}, "\"\ufffd\"|\"c\ufffd\"", 0, 1},
		{strings.Repeat("x", 50) + "\na\x00b\x00", Options{Format: Lines}, `"` + strings.Repeat("x", 50) + `"`, 0, 1},
		{"a\n" + strings.Repeat("x", recordMax+1) + "\nb", Options{Format: Lines}, `"a"|"b"`, 0, 1},
		{"{\n  \"data\": {\n \"a\": [1,\n 2]}\n}\n", Options{Format: JSON}, `{"a":[1,2]}`, 0, 0},
		{`{"data": [1, 2]}`, Options{Format: JSON}, `[1,2]`, 0, 0},
		{"{\"data\":\"\xfc\"}\n{\"data\":NaN}\n{\"stream\":\"\xfc\",\"data\":1}", Options{}, `"\\xFC"|"NaN"`, 2, 1},
		{"Export of today\n\n{\"data\":1}", Options{}, "1", 0, 1},
		{"", Options{}, "", 0, 0},
	} {
		got := read(t, c.in, c.o)
		if got.err != nil || strings.Join(got.data(), "|") != c.data || got.counts.Repaired != c.repaired || len(got.refused) != c.refused {
			t.Errorf("%.80q: %.80q %+v %v %v", c.in, got.data(), got.counts, got.refused, got.err)
		}
	}
	if _, err := New(nil, Options{Format: "xml"}); err == nil {
		t.Error("format xml was accepted")
	}
}

func TestTypeAndTimeOptions(t *testing.T) {
	times, _ := timeparse.New("dmy", "+01:00")
	got := read(t, `{"time":"01/02/2026 03:00","type":null,"data":1} {"time":"01/02/2026 03:00","key":"k","type":"own","data":2}`,
		Options{Type: "given", Times: times}).events
	want := time.Date(2026, 2, 1, 2, 0, 0, 0, time.UTC)
	if string(got[0].Type) != "given" || string(got[1].Type) != "own" || !got[0].ID.Time().Equal(want) || !got[1].Time.Equal(want) {
		t.Errorf("%+v", got)
	}
}

// TestEveryRecordIsAnEventOrOneRefusal, at its line of the file.
func TestEveryRecordIsAnEventOrOneRefusal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := timed("0") + "\n"
		events := []int{1}
		var refused []int
		for _, kind := range rapid.SliceOfN(rapid.IntRange(0, 3), 0, 20).Draw(t, "kinds") {
			line := 1 + strings.Count(text, "\n")
			record := timed(`{"a":[1,"x"]}`)
			switch kind {
			case 0:
				record = ""
			case 1:
				refused = append(refused, line)
				record = record[:rapid.IntRange(1, len(record)-1).Draw(t, "cut")]
			case 2:
				var indented bytes.Buffer
				json.Indent(&indented, []byte(record), "", "  ")
				record = indented.String()
				fallthrough
			case 3:
				events = append(events, line)
			}
			text += record + "\n"
		}
		got := read(t, text, Options{})
		var gotRefused []int
		for _, bad := range got.refused {
			gotRefused = append(gotRefused, bad.Line)
		}
		if got.err != nil || !slices.Equal(got.lines, events) || !slices.Equal(gotRefused, refused) {
			t.Fatalf("%s\nevents %v, want %v; refused %v, want %v; %v", text, got.lines, events, gotRefused, refused, got.err)
		}
	})
}

func TestForeignInputIsRefusedByName(t *testing.T) {
	for text, want := range map[string]string{
		"stream,time,ship\r\nquay,2026-03-14,Alpina\r\n":                 "CSV",
		"Ships\nstream;time\nquay;2026-03-14\nquay;2026-03-15\n":         "--format csv",
		"2026-03-14 06:30:00,000 INFO a\n2026-03-14 06:30:01,000 INFO b": "plain text",
		"[warn] rope is slack\n[info] {\"data\":1}\n":                    "--format lines",
		`{"level":"info"}` + "\n" + `{"level":"warn"}`:                   "/v1/ingest",
		"<?xml version=\"1.0\"?>\n<a/>":                                  "XML",
		"PK\x03\x04\x14\x00":                                             "zip",
		"\x00\x00\x01\x02\x00\x00\x03\x04":                               "kv put",
	} {
		got := read(t, text, Options{})
		if _, ok := errors.AsType[*UnreadableError](got.err); !ok || len(got.events) > 0 || !strings.Contains(got.err.Error(), want) {
			t.Errorf("%q: %v", text, got.err)
		}
	}
	long := strings.NewReader(strings.Repeat("a line of a log\n", 100_000))
	if got := drain(t, open(t, long, Options{})); got.err == nil || long.Len() == 0 {
		t.Errorf("a long log was read to its end: %v", got.err)
	}
}

func TestBrokenArchives(t *testing.T) {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	fmt.Fprint(w, "one\ntwo\nthree\n")
	w.Close()
	load := func(content []byte) outcome {
		path := filepath.Join(t.TempDir(), "log.gz")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		return drain(t, open(t, file, Options{Format: Lines}))
	}
	cut := load(packed.Bytes()[:bytes.Index(packed.Bytes(), []byte("ree"))])
	if len(cut.events) != 2 || cut.err == nil || !strings.Contains(cut.err.Error(), "cut off after line 2") {
		t.Errorf("cut: %q, %v", cut.data(), cut.err)
	}
	damaged := load(bytes.Replace(packed.Bytes(), []byte("two"), []byte("twa"), 1))
	if _, ok := errors.AsType[*UnreadableError](damaged.err); !ok || len(damaged.events) > 0 {
		t.Errorf("damaged: %q, %v", damaged.data(), damaged.err)
	}
}

func TestBrokenJSONIsShown(t *testing.T) {
	got := read(t, "{\"data\":1}\n// two\n{\n  \"data\": [\n    1 2\n  ]\n}\n{\"data\":1,}\n", Options{})
	for i, want := range []string{`not "// two"`, `"    1 2" on line 5`, `"{\"data\":1,}"`} {
		if !strings.Contains(got.refused[i].Reason, want) {
			t.Errorf("%v, want %s", got.refused[i], want)
		}
	}
}

// TestKeyNeedsNoNewID: ids from lines are the same in every load, so nothing has to generate any.
func TestKeyNeedsNoNewID(t *testing.T) {
	const line = `{"time":"2026-03-14T06:00:00Z","data":1}`
	s, err := New(strings.NewReader(line), Options{Format: NDJSON, Stream: "s", Key: "line"})
	if err != nil {
		t.Fatal(err)
	}
	if got := drain(t, s); len(got.events) != 1 || !got.events[0].HasID {
		t.Errorf("events %+v, refused %v, error %v", got.events, got.refused, got.err)
	}
}
