package tidy

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// subjects is the map of the code: each folder at the root or in internal/ belongs to one subject.
var subjects = []struct{ name, start, others string }{
	{"Starting a node", "cmd config", "node admin bench internal/console"},
	{"Placement and metadata", "ring", "token catalog paxos schema membership rebalance"},
	{"Requests between nodes", "coordinator", "transport wire hlc batchlog sieve survey internal/replication"},
	{"One node's data", "storage", "record replica internal/format"},
	{"Repair", "hinted antientropy", "scrub"},
	{"Clients' protocols", "httpapi cql", "client event rows types access login certs bounds internal/input internal/nodehttp"},
	{"Searching and consuming", "internal/query", "internal/consumers"},
	{"Operating", "internal/backup", "internal/diagnose internal/measure"},
	{"Support", "internal/test", "internal/conc internal/panics"},
}

const subjectTableHead = "| subject | start in | belongs with it |\n|---|---|---|\n"

func TestTheArchitecturePageShowsTheSubjects(t *testing.T) {
	cell := func(folders string) string { return "`" + strings.Join(strings.Fields(folders), "`, `") + "`" }
	table := subjectTableHead
	for _, s := range subjects {
		table += fmt.Sprintf("| %s | %s | %s |\n", s.name, cell(s.start), cell(s.others))
	}
	expectTable(t, subjectTableHead, table)
}

func TestEachFolderHasOneSubject(t *testing.T) {
	var mapped []string
	for _, s := range subjects {
		mapped = append(mapped, strings.Fields(s.start+" "+s.others)...)
	}
	for i, folder := range mapped {
		if slices.Index(mapped, folder) != i {
			t.Errorf("%s has two subjects", folder)
		}
		if _, err := os.Stat("../../../" + folder); err != nil {
			t.Errorf("the table of subjects lists %s: %v", folder, err)
		}
	}
	for name := range layerOf {
		holdsIt := func(folder string) bool { return strings.HasPrefix(name+"/", folder+"/") }
		if !slices.ContainsFunc(mapped, holdsIt) {
			t.Errorf("%s has no subject: add its folder to subjects_test.go", name)
		}
	}
}
