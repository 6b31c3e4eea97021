package synopsis_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/logql"
)

// This file holds the code to the files in testdata, whose lines are a name, a tab and a value.
// Package format says what to do if a test here fails.

const (
	// storedDirectory stands for the synopses on users' disks, and for what they mean.
	storedDirectory = "testdata/version1/"
	// writtenDirectory has what today's writer writes.
	writtenDirectory = "testdata/version1/"
)

// The digests are of what releases have written. A new format adds files, and changes none of these.
func TestStoredFilesAreUnchanged(t *testing.T) {
	for name, want := range map[string]string{
		"synopsis.hex": "f63dd2bdf01d74d4",
		"corpus.tsv":   "1546497581def337",
		"answers.tsv":  "c02e8b9508ae1913",
		"choices.tsv":  "59c225b9f82f49be",
		"rules.tsv":    "cc320374eaca6770",

		"../version2/details.tsv": "5f54deb53a9ee7f3",
	} {
		text, err := os.ReadFile(storedDirectory + name)
		if err != nil || digest(string(text)) != want {
			t.Errorf("restore %s%s, which stands for stored data (error: %v)", storedDirectory, name, err)
		}
	}
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// table is the lines of a file.
type table []string

func (lines *table) add(name string, value any) {
	*lines = append(*lines, fmt.Sprintf("%s\t%v", name, value))
}

func readTable(t *testing.T, path string) table {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Error(err)
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

// expect compares the lines with a file. With go test -artifacts, differing lines are kept as a
// file for a new directory.
func (lines table) expect(t *testing.T, path string) {
	t.Helper()
	want := readTable(t, path)
	if slices.Equal(lines, want) {
		return
	}
	first := 0
	for first < min(len(lines), len(want)) && lines[first] == want[first] {
		first++
	}
	t.Errorf("%s:%d: a stored format has changed; read internal/format/doc.go\n got %.300q\nwant %.300q",
		path, first+1, lines[first:min(first+1, len(lines))], want[first:min(first+1, len(want))])
	kept := filepath.Join(t.ArtifactDir(), filepath.Base(path))
	if err := os.WriteFile(kept, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		t.Error(err)
	}
}

func TestCorpusIsWrittenAsStored(t *testing.T) {
	var b synopsis.Builder
	var lines table
	for _, p := range corpus() {
		lines.add(p.name, hex.EncodeToString(build(&b, nil, p.rows, p.binding)))
	}
	lines.expect(t, writtenDirectory+"corpus.tsv")
}

func TestChoicesAreAsStored(t *testing.T) {
	var b synopsis.Builder
	var lines table
	for _, s := range sweeps() {
		var all []byte
		for i := range s.packs {
			data, packSize := s.pack(i)
			all = build(&b, all, rowsOf(data...), synopsis.Binding{PackSize: packSize})
		}
		lines.add(s.name, digest(string(all)))
	}
	lines.expect(t, writtenDirectory+"choices.tsv")
}

// eachStored visits the packs of the corpus, each with a reader of its stored synopsis.
func eachStored(t *testing.T, visit func(corpusPack, *synopsis.Reader)) {
	packs, lines := corpus(), readTable(t, storedDirectory+"corpus.tsv")
	if len(lines) != len(packs) {
		t.Fatalf("%d synopses are stored for %d packs", len(lines), len(packs))
	}
	for i, p := range packs {
		encoded, err := hex.DecodeString(strings.TrimPrefix(lines[i], p.name+"\t"))
		if err != nil {
			t.Fatalf("line %d is no synopsis of %q: %v", i+1, p.name, err)
		}
		visit(p, open(t, encoded))
	}
}

func describeColumn(column columns.Dictionary, ok bool) string {
	values := valuesOf(column)
	text := fmt.Sprintf("%+q", values)
	switch {
	case !ok:
		return "unknown"
	case strings.Join(values, "") == "":
		return "empty"
	case len(text) > 120:
		return fmt.Sprintf("%.60s... %s", text, digest(text))
	}
	return text
}

// TestStoredSynopsesGiveTheStoredAnswers asks each filter for every trigram there is.
func TestStoredSynopsesGiveTheStoredAnswers(t *testing.T) {
	var queries []*synopsis.Query
	for _, a := range wordCharacters {
		for _, b := range wordCharacters {
			for _, c := range wordCharacters {
				queries = append(queries, queryOf(string([]rune{a, b, c})))
			}
		}
	}
	var lines table
	eachStored(t, func(p corpusPack, r *synopsis.Reader) {
		lacked, count := make([]byte, len(queries)), 0
		for i, q := range queries {
			if r.Lacks(q) {
				lacked[i] = 1
				count++
			}
		}
		lines.add(p.name+": header", strings.TrimSpace(headerOf(r)))
		lines.add(p.name+": lacks", fmt.Sprint(count, " trigrams ", digest(string(lacked))))
		lines.add(p.name+": types", describeColumn(r.Types()))
		for _, label := range slices.Concat([]string{columns.Form}, commonLabels, p.labels) {
			lines.add(p.name+": field "+label, describeColumn(r.Field(label)))
		}
	})
	lines.expect(t, storedDirectory+"answers.tsv")
}

// TestStoredSynopsesAgreeWithTheLanguage finds a change to the query language that makes old
// synopses wrong, although no byte of them changes.
func TestStoredSynopsesAgreeWithTheLanguage(t *testing.T) {
	_, json := runnerOf(t, `| json`)
	_, logfmt := runnerOf(t, `| logfmt`)
	eachStored(t, func(p corpusPack, r *synopsis.Reader) {
		rows := p.rows[:min(len(p.rows), 300)] // the rest of a longer pack is alike
		for _, row := range rows {
			for _, word := range wordPattern.FindAllString(decodedForms(row.Data, json, logfmt), -1) {
				if r.Lacks(queryOf(word)) {
					t.Fatalf("%s: the filter lacks %s", p.name, word)
				}
			}
		}
		for _, label := range slices.Concat(commonLabels, p.labels) {
			column, ok := r.Field(label)
			if !ok {
				continue
			}
			values := valuesOf(column)
			for i, row := range rows {
				if want := labelOf(t, json, row.Data, label); values[i] != want {
					t.Fatalf("%s: %s is %q in the column, and %q in %s", p.name, label, values[i], want, row.Data)
				}
			}
		}
	})
}

// decodedForms returns the texts in which a query can find words: the data with and without its
// escapes, and the values that parsers find.
func decodedForms(data []byte, parsers ...*logql.Runner) string {
	forms := []string{string(data), string(jsonwalk.Unescaped(data, new([]byte)))}
	for _, parser := range parsers {
		entry, _ := parser.Entry([]byte("s"), nil, data)
		for _, label := range entry.Parsed {
			if !strings.HasPrefix(label.Name, "__error") {
				forms = append(forms, label.Value)
			}
		}
	}
	return strings.Join(forms, " ")
}

// TestRulesAreAsStored pins, for every byte and character, the rules of which the corpus has samples.
func TestRulesAreAsStored(t *testing.T) {
	var characters, escapes, spellings, names, decoded []byte
	for i := range 256 {
		b := byte(i)
		if words.IsCharacter(b) {
			characters = append(characters, b)
		}
		names = append(jsonwalk.AppendName(names, []byte{b}), ' ')
		names = append(append(names, jsonwalk.AppendName(nil, []byte{b, 'a'})...), ' ')
		decoded = append(decoded, jsonwalk.Unescaped([]byte{'\\', b, '0', '0', '4', '1'}, new([]byte))...)
	}
	for r := range rune(unicode.MaxRune + 1) {
		if r <= 0xffff && words.HasOtherSpelling(fmt.Appendf(nil, `\u%04x`, r)) {
			escapes = append(escapes, string(r)...)
		}
		if words.HasOtherSpelling([]byte(string(r))) {
			spellings = append(spellings, string(r)...)
		}
	}
	var lines table
	lines.add("the characters of words", string(characters))
	lines.add("characters whose escapes forbid a filter", fmt.Sprintf("%+q", escapes))
	lines.add("characters that forbid a filter", fmt.Sprintf("%+q", spellings))
	lines.add("each byte in a name", digest(string(names)))
	lines.add("each byte after a backslash", digest(string(decoded)))
	lines.expect(t, storedDirectory+"rules.tsv")
}

// TestUnicodeFoldsNoOtherCharacterToASCII fails under a new Go whose (?i) equates a further
// character with a letter. A stored filter would lack a word that is spelled with that character.
func TestUnicodeFoldsNoOtherCharacterToASCII(t *testing.T) {
	for _, c := range wordCharacters {
		for r := unicode.SimpleFold(c); r != c; r = unicode.SimpleFold(r) {
			if r > unicode.MaxASCII && !words.HasOtherSpelling([]byte(string(r))) {
				t.Errorf("Unicode %s folds %U to %c: read internal/format/doc.go", unicode.Version, r, c)
			}
		}
	}
}
