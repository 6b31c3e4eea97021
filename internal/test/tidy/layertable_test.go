package tidy

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table of subjects in docs/ARCHITECTURE.md")

// subject is a folder at the root or in internal/, with all the packages below it.
type subject struct {
	folder string
	job    string
	uses   string // the subjects that it may import, without "internal/"
}

// foundation lists the lowest subjects, from the bottom up.
var foundation = []subject{
	{"internal/format", "stored encodings of events: columns, synopses, label sets", ""},
	{"internal/process", "goroutines, limiters, the clock, panics, metrics", ""},
	{"internal/input", "text that people supply: files, times, sizes", "format"},
	{"event", "events and their ids", "input"},
	{"access", "users and permissions", ""},
	{"ring", "tokens and placement", "process"},
	{"internal/model", "CQL types, keys and rows, the schema", "input ring"},
}

// aboveFoundation lists the other subjects, from the bottom up. Each may also import all of the foundation.
var aboveFoundation = []subject{
	{"client", "the Go client, and the JSON types of the APIs", ""},
	{"internal/logql", "the query language", ""},
	{"storage", "the storage engine: Pebble, logs, sealed runs", ""},
	{"internal/peer", "connections between nodes, their messages, and one step of a search", "logql"},
	{"internal/quorum", "consistency levels, and which replicas satisfy them", "peer"},
	{"internal/replica", "one node's copy of its ranges", "storage peer quorum"},
	{"coordinator", "sends reads and writes to replicas, and merges their responses", "peer quorum"},
	{"hinted", "hints and the batch log", "storage peer"},
	{"antientropy", "repair and tombstone GC", "storage peer"},
	{"internal/cluster", "the catalog, gossip, topology changes", "client storage peer"},
	{"internal/query", "searches, and questions to all nodes about their data", "client logql storage peer quorum coordinator"},
	{"internal/consumers", "consumer groups, and the cursors of tails", "client peer quorum coordinator"},
	{"internal/erasures", "removes erased events and their copies from all files", "peer quorum coordinator query consumers"},
	{"internal/diagnose", "the doctor's checks, sick disks, staleness", "client storage peer quorum coordinator cluster consumers"},
	{"internal/backup", "backup, restore, the archive", "client logql storage peer quorum replica coordinator hinted antientropy cluster query diagnose"},
	{"internal/frontend", "HTTP, CQL, the admin API, the console, logins", "client logql peer quorum coordinator cluster query consumers erasures diagnose backup"},
	{"internal/node", "wiring, start and stop, background jobs", everythingBelow},
	{"config", "settings", "client node"},
	{"internal/bench", "load generators", "client peer quorum coordinator diagnose frontend"},
	{"cmd", "the commands", everythingBelow},
	{testFolder, "the simulator, end-to-end tests, house rules", everythingBelow},
}

const (
	everythingBelow = "all"
	testFolder      = "internal/test"
)

var subjects = slices.Concat(foundation, aboveFoundation)

// layerOf returns the index in subjects of a package's subject, or -1.
func layerOf(pkg string) int {
	return slices.IndexFunc(subjects, func(s subject) bool { return isWithin(pkg, s.folder) })
}

func (s subject) name() string { return strings.TrimPrefix(s.folder, "internal/") }

// mayImport reports whether the subject of one layer may import that of another.
func mayImport(user, used int) bool {
	switch {
	case used >= user:
		return used == user
	case user >= len(foundation) && used < len(foundation):
		return true
	}
	uses := subjects[user].uses
	return uses == everythingBelow || slices.Contains(strings.Fields(uses), subjects[used].name())
}

func TestSubjectsNameOnlyLowerSubjects(t *testing.T) {
	below := []string{everythingBelow}
	for _, s := range subjects {
		if _, err := os.Stat("../../../" + s.folder); err != nil {
			t.Errorf("the table of subjects lists %s: %v", s.folder, err)
		}
		for used := range strings.FieldsSeq(s.uses) {
			if !slices.Contains(below, used) {
				t.Errorf("%s may import %s, which is not below it", s.folder, used)
			}
		}
		below = append(below, s.name())
	}
}

const (
	architecturePage = "../../../docs/ARCHITECTURE.md"
	subjectTableHead = "| folder | job |\n|---|---|\n"
)

func TestThePictureShowsTheLayers(t *testing.T) {
	picture := strings.Split(readText(t, architecturePage), "```")[1]
	var got, want []string
	for _, row := range slices.Backward(strings.Split(strings.TrimSpace(picture), "\n")) {
		got = append(got, strings.Fields(row)[1:]...) // after the row's title
	}
	for _, s := range subjects {
		name, isInternal := strings.CutPrefix(s.folder, "internal/")
		if !isInternal {
			name = "/" + name
		}
		want = append(want, name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("from the bottom up, the picture in docs/ARCHITECTURE.md has %q, want %q", got, want)
	}
}

func TestTheArchitecturePageShowsTheSubjects(t *testing.T) {
	table := subjectTableHead
	for _, s := range slices.Backward(subjects) {
		table += fmt.Sprintf("| `%s` | %s |\n", s.folder, s.job)
	}
	page := readText(t, architecturePage)
	if strings.Contains(page, table+"\n") {
		return
	}
	if !*update {
		t.Fatal("the table in docs/ARCHITECTURE.md is stale: go test ./internal/test/tidy -run ArchitecturePage -update")
	}
	stale := regexp.MustCompile(regexp.QuoteMeta(subjectTableHead) + `(\|.*\n)*`)
	if err := os.WriteFile(architecturePage, []byte(stale.ReplaceAllLiteralString(page, table)), 0o644); err != nil {
		t.Fatal(err)
	}
}
