package eventfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
)

func TestAPipeStopsAtItsFirstDoubt(t *testing.T) {
	for _, c := range []struct {
		cells   string
		decimal table.Decimal
		stored  int
		says    string
	}{
		{"|1|2.5||x|3", "", 4, `line 6 contradicts the earlier cells of the column "cell"`},
		{"52.517|52.52", table.Comma, 1, "line 3 contradicts"},
		{"1|1,234|2", "", 1, "two readings"},
		{"a|Gr\xfc|b", "", 1, "line 3 has bytes that are invalid"},
		{`a|"hose|b|c"`, "", 1, "--quotes text"},
		{"x|1|2,5", "", 3, ""},
		{`5" disk|"hose|b`, "", 3, ""},
		{"\"a\tb\"|\"c\"", "", 2, ""},
	} {
		text := "time\tcell\n2026-03-14\t" + strings.ReplaceAll(c.cells, "|", "\n2026-03-14\t") + "\n"
		got := read(t, text, Options{Format: TSV, Stream: "s", Table: table.Options{Decimal: c.decimal}})
		if len(got.events) != c.stored || len(got.refused) > 0 || (got.err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(got.err), c.says) {
			t.Errorf("%q: %q, %v, %v", c.cells, got.data(), got.refused, got.err)
		}
	}
}

func TestAPipeWarnsOfAColumnThatItsFirstCellHasMadeText(t *testing.T) {
	s := open(t, strings.NewReader("time,n\n2026-03-14,NA\n2026-03-14,1\n2026-03-14,2\n2026-03-14,3\n"), Options{Format: CSV, Stream: "s"})
	drain(t, s)
	if remarks := strings.Join(s.Remarks(), "\n"); strings.Count(remarks, `because of "NA" on line 2`) != 1 {
		t.Errorf("the remarks are:\n%s", remarks)
	}
}

// TestARowOfAPipeWaitsForNoLaterLine: the input fails if it is read beyond the first row.
func TestARowOfAPipeWaitsForNoLaterLine(t *testing.T) {
	for _, text := range []string{"time,n\n2026-03-14,1\n", "Title\n\"time\";n\n2026-03-14;1\n", "n,m\nx,1\n"} {
		late := &lateReader{}
		o := Options{Format: CSV, Stream: "s", Table: table.Options{NoTime: !strings.Contains(text, "time")}}
		if _, err := open(t, io.MultiReader(iotest.HalfReader(strings.NewReader(text)), late), o).Next(); err != nil || late.wasRead {
			t.Errorf("%q: waited: %t, %v", text, late.wasRead, err)
		}
	}
}

type lateReader struct{ wasRead bool }

func (l *lateReader) Read([]byte) (int, error) {
	l.wasRead = true
	return 0, io.EOF
}

// style is how a program writes a table.
type style struct {
	delimiter, lineEnd string
	quoting            string // "needed", "all" or "none"
	mark, group        string
	title              string
	timeName           string
	trailing           bool
	encoding           string
}

var genStyle = rapid.Custom(func(t *rapid.T) style {
	pick := func(label string, from ...string) string { return rapid.SampledFrom(from).Draw(t, label) }
	s := style{
		delimiter: pick("delimiter", ",", ";", "\t", "|"), lineEnd: pick("line end", "\n", "\r\n"), quoting: pick("quoting", "needed", "all"),
		mark: pick("mark", ".", ","), title: pick("title", "", "Report", "Report\n\nof March"), timeName: pick("name", "time", "created"),
		trailing: rapid.Bool().Draw(t, "trailing"), encoding: pick("encoding", "utf-8", "utf-16", "windows-1252", "unnamed"),
	}
	if s.delimiter == "\t" && rapid.Bool().Draw(t, "database") {
		s.quoting = "none"
	}
	if rapid.Bool().Draw(t, "grouped") {
		s.group = map[string]string{".": ",", ",": "."}[s.mark]
	}
	return s
})

func (s style) cell(value any) string {
	text := fmt.Sprint(value)
	if _, isNumber := value.(json.Number); isNumber {
		whole, fraction, hasFraction := strings.Cut(text, ".")
		for at := len(whole) - 3; at > strings.Count(whole, "-"); at -= 3 {
			whole = whole[:at] + s.group + whole[at:]
		}
		if text = whole; hasFraction {
			text += s.mark + fraction
		}
	}
	if s.quoting == "all" || (s.quoting == "needed" && strings.ContainsAny(text, s.delimiter+"\"\n")) {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

// write returns a table, and the options that say all about it.
func (s style) write(t *rapid.T, names []string, rows []map[string]any) (text []byte, told Options) {
	var lines []string
	if s.title != "" {
		lines = strings.Split(s.title, "\n")
	}
	told.Table = table.Options{Delimiter: rune(s.delimiter[0]), SkipLines: new(len(lines)), Time: s.timeName, Quotes: table.CSVQuotes, Decimal: table.Point}
	add := func(end string, value func(name string) any) {
		var cells []string
		for _, name := range names {
			cells = append(cells, s.cell(value(name)))
		}
		lines = append(lines, strings.Join(cells, s.delimiter)+end)
	}
	add("", func(name string) any { return name })
	for _, row := range rows {
		add(map[bool]string{true: s.delimiter}[s.trailing], func(name string) any { return row[name] })
	}
	if s.quoting == "none" {
		told.Table.Quotes = table.TextQuotes
	}
	if s.mark == "," {
		told.Table.Decimal = table.Comma
	}
	enc := named("windows-1252")
	switch s.encoding {
	case "utf-8":
		enc = unicode.UTF8
	case "utf-16":
		enc = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	default:
		told.Encoding = enc
	}
	text, err := enc.NewEncoder().Bytes([]byte(strings.Join(lines, s.lineEnd) + s.lineEnd))
	if err != nil {
		t.Fatal(err)
	}
	return text, told
}

// genRows draws a column of times, one of text, and one of numbers. Where a separator can mean both, the
// writer's own mark is in the column: without it, 1.200 between commas is documented to be a fraction.
func genRows(t *rapid.T, s style) (rows []map[string]any) {
	texts := rapid.StringMatching(`["aä][aä ,;|"\t\n]{0,5}[a"]`)
	if s.quoting == "none" {
		texts = rapid.StringMatching(`["aä][aä ,;|"]{0,5}[a"]`)
	}
	numbers := rapid.StringMatching(`-?[1-9]\d{0,6}(\.\d{1,18})?`)
	for i := range rapid.IntRange(1, 6).Draw(t, "rows") {
		number := any(json.Number(numbers.Draw(t, "number")))
		if i == 0 && s.group == "." {
			number = json.Number("0.5")
		} else if rapid.IntRange(0, 5).Draw(t, "empty") == 0 {
			number = ""
		}
		at := time.Date(2026, 3, 14, 10, i, 0, 0, time.UTC).Format(time.DateTime)
		rows = append(rows, map[string]any{s.timeName: at, "text": texts.Draw(t, "text"), "number": number})
	}
	return rows
}

func TestATableIsReadWholeOrNotAtAll(t *testing.T) {
	path := filepath.Join(t.TempDir(), "table")
	loaded, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		s := genStyle.Draw(t, "style")
		rows := genRows(t, s)
		text, told := s.write(t, rapid.Permutation([]string{s.timeName, "text", "number"}).Draw(t, "order"), rows)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		var untold Options
		if s.encoding != "unnamed" {
			untold.Encoding = told.Encoding
		}
		for i, o := range []Options{told, untold} {
			file, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			o.Format, o.Stream = CSV, "s"
			got := drain(t, open(t, file, o))
			if err := file.Close(); err != nil {
				t.Fatal(err)
			}
			_, isRefusal := errors.AsType[*UnreadableError](got.err)
			if i == 1 && isRefusal && len(got.events) == 0 && slices.ContainsFunc([]string{"--quotes", "--decimal", "--encoding"}, func(flag string) bool { return strings.Contains(got.err.Error(), flag) }) {
				refused++
				continue
			}
			loaded += i
			if got.err != nil || len(got.refused) > 0 || !reflect.DeepEqual(decodeRows(t, got), rows) {
				t.Fatalf("%q with %+v: %q, %v, %v", text, o.Table, got.data(), got.refused, got.err)
			}
		}
	})
	if refused > loaded {
		t.Errorf("%d tables were refused, and only %d loaded without flags", refused, loaded)
	}
}

func decodeRows(t *rapid.T, got outcome) []map[string]any {
	rows := make([]map[string]any, len(got.events))
	for i, ev := range got.events {
		decoder := json.NewDecoder(bytes.NewReader(ev.Data))
		decoder.UseNumber()
		if err := decoder.Decode(&rows[i]); err != nil {
			t.Fatal(err)
		}
	}
	return rows
}
