package synopsis_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/logql"
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func rowsOf(data ...string) (rows []synopsis.Row) {
	for _, d := range data {
		rows = append(rows, synopsis.Row{Data: []byte(d), Plain: true})
	}
	return rows
}

func readerOf(t *testing.T, rows []synopsis.Row) *synopsis.Reader {
	t.Helper()
	return open(t, build(new(synopsis.Builder), nil, rows, bindingOf(1)))
}

func runnerOf(t *testing.T, pipeline string) (*logql.Program, *logql.Runner) {
	t.Helper()
	q, err := logql.Parse(`{stream="s"} ` + pipeline)
	if err != nil {
		t.Fatal(err)
	}
	return q.Programs()[0], q.Programs()[0].NewRunner()
}

var wordPattern = regexp.MustCompile(`[\w-]{3,}`)

func TestFilterHasEveryTrigram(t *testing.T) {
	var b synopsis.Builder
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		characters := pick(r, "0123456789 ", "0123456789abcdefABCDEF-", "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+/ \"\xff")
		var rows []synopsis.Row
		for range 1 + r.IntN(20) {
			data := make([]byte, r.IntN(1<<r.IntN(10)))
			for i := range data {
				data[i] = characters[r.IntN(len(characters))]
			}
			rows = append(rows, synopsis.Row{Data: data, Plain: r.IntN(2) == 0})
		}
		reader := open(t, build(&b, nil, rows, bindingOf(int(seed))))
		for _, row := range rows {
			for _, word := range wordPattern.FindAllString(string(row.Data), -1) {
				for ; len(word) >= 3; word = word[min(len(word), 30):] { // a set shortens long words
					if reader.Lacks(queryOf(pick(r, word, strings.ToUpper(word), strings.ToLower(word)))) {
						t.Fatalf("seed %d: the filter lacks %s", seed, word)
					}
				}
			}
		}
	}
}

func TestRandomTextKeepsOnlyTheFilterOfIDs(t *testing.T) {
	const base64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	r := rand.New(rand.NewPCG(1, 1))
	data := make([]byte, 16<<10)
	for i := range data {
		data[i] = base64[r.IntN(len(base64))]
	}
	encoded := build(new(synopsis.Builder), nil, rowsOf(string(data)), bindingOf(1))
	if len(encoded) > 300 {
		t.Errorf("the synopsis has %d bytes", len(encoded))
	}
	reader := open(t, encoded)
	if !reader.Lacks(queryOf("4bf92f3577b34da6")) {
		t.Error("an absent id is not excluded")
	}
	for _, word := range wordPattern.FindAllString(string(data), -1) {
		if reader.Lacks(queryOf(word)) {
			t.Fatalf("the filter lacks %s", word)
		}
	}
}

// spell returns a JSON string in which about one of some characters is an escape.
func spell(r *rand.Rand, text string, rarity int) string {
	var spelled strings.Builder
	for _, c := range text {
		if r.IntN(rarity) == 0 {
			fmt.Fprintf(&spelled, pick(r, `\u%04x`, `\u%04X`), c)
			continue
		}
		quoted, _ := json.Marshal(string(c))
		spelled.Write(quoted[1 : len(quoted)-1])
	}
	return `"` + spelled.String() + `"`
}

func TestFilterExcludesNoMatch(t *testing.T) {
	var b synopsis.Builder
	matches, excluded := 0, 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 2))
		word := pick(r, "task", "Desk-7", "a_b_c", "c0ffee", "ntask")
		shown := pick(r, word, word, "other", strings.ToUpper(word), strings.NewReplacer("k", "\u212a", "s", "\u017f").Replace(word))
		around := []string{"", "", "", "\n", "\t", `\`, `"`, "é", "<", "\x1b", " x"}
		rarity := pick(r, 10, 1000)
		data := spell(r, pick(r, around...)+shown+pick(r, around...), rarity)
		if r.IntN(4) > 0 {
			data = pick(r, `{"f":`+data+`}`, spell(r, `{"f":`+data+`}`, rarity), spell(r, `f=`+data, rarity))
		}
		if r.IntN(10) == 0 { // a string's content may have escapes that JSON does not have
			data = spell(r, fmt.Sprintf(pick(r, `f="%s\%s"`, `{"f":"%s\%s"}`), word[:2], word[2:]), rarity)
		}
		program, runner := runnerOf(t, fmt.Sprintf(pick(r, `|= "%s"`, `|~ "(?i)%s"`, `|= "absent" or "%s"`, `| json | f="%s"`, `| logfmt | f="%s"`), word))
		rows := rowsOf(`{"f":1}`, data, `null`)
		rows[1].Plain = r.IntN(2) == 0
		lacks := open(t, build(&b, nil, rows, bindingOf(int(seed)))).Lacks(synopsis.NewQuery(program.WordSet()))
		switch {
		case runner.Matches([]byte("s"), nil, []byte(data)):
			matches++
			if lacks {
				t.Fatalf("seed %d: %s matches %s, which the filter excludes", seed, program.Text(), data)
			}
		case lacks:
			excluded++
		}
	}
	if matches < 500 || excluded < 100 {
		t.Errorf("only %d matches and %d excluded packs", matches, excluded)
	}
}

func TestQueryNeedsAWordOfEachGroup(t *testing.T) {
	reader := readerOf(t, rowsOf(`"alpha beta"`, `"gamma"`))
	for text, want := range map[string]bool{
		"alpha": false, "zzyzxqq": true, "alphabeta": true, "betagamma": true, "1234": true,
		"zzyzxqq|alpha": false, "alpha|zzyzxqq": false, "zzyzxqq|qwertyu": true,
		"aqzx": true, "aqzx|gamma": false, // the set sorts alternatives, and this missing word comes first
		"alpha gamma": false, "alpha zzyzxqq": true, "zzyzxqq alpha": true,
		"zz": false, "zzyzxqq|zz": false, "zz zzyzxqq": true, "": false,
	} {
		var groups [][]words.Word
		for alternatives := range strings.FieldsSeq(text) {
			var group []words.Word
			for word := range strings.SplitSeq(alternatives, "|") {
				group = append(group, words.Word{Text: []byte(word)})
			}
			groups = append(groups, group)
		}
		if got := reader.Lacks(synopsis.NewQuery(words.New(groups))); got != want {
			t.Errorf("%q: Lacks is %v", text, got)
		}
	}
}

func TestOneWordIsNoFalseHitInEveryPack(t *testing.T) {
	rows := requests.packs(1)[0]
	var b synopsis.Builder
	var all [][]byte
	for i := range 50 {
		all = append(all, build(&b, nil, rows, bindingOf(i)))
	}
	for c := 'a'; c <= 'z'; c++ {
		if word := "qz" + string(c); falseHits(t, all, []string{word}) > 60 {
			t.Errorf("%s is a false hit in most packs of the same rows", word)
		}
	}
}
