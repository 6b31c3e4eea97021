package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const release = `
-- go.mod
module example.com/m
go 1.26
-- replica/replica.go
package replica
import "example.com/m/internal/cas"
type Replica struct{ Notify func(cas.Listener) }
func (*Replica) Vote(id int, v []*cas.Vote) error { return nil }
-- internal/cas/cas.go
package cas
type Vote struct { Ballot Ballot; Next *Vote; hidden int }
func (*Vote) Accepted(since int) bool { return true }
type Ballot struct { Round int64; Node string }
type Listener interface{ Heard() }
type Unused struct{ Spare int }
`

func unpack(t *testing.T, tree string) string {
	dir := t.TempDir()
	for _, file := range strings.Split(tree, "\n-- ")[1:] {
		name, text, _ := strings.Cut(file, "\n")
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Each case also moves the internal package, which alone is no break.
func TestCompare(t *testing.T) {
	old := unpack(t, release)
	moved := strings.ReplaceAll(release, "internal/cas", "internal/replication/cas")
	for _, c := range []struct{ name, from, to, want string }{
		{"only the move", "", "", ""},
		{"a renamed type", "Listener", "Observer", ""},
		{"a new field", "hidden int", "Added int", ""},
		{"a renamed parameter", "since int", "after int", ""},
		{"a type that no program reaches", "Spare int", "", ""},
		{"a removed field", "Next *Vote;", "", "Replica.Vote(1).Next has type"},
		{"a removed field further down", "; Node string", "", "Replica.Vote(1).Ballot.Node has type string"},
		{"a field of another type", "Round int64", "Round int32", "Round has type int64"},
		{"a removed method", "Accepted", "accepted", "Replica.Vote(1).Accepted has type func(int) bool"},
		{"a further method to implement", "Heard()", "Heard(); Left()", "is an interface of 1 methods"},
		{"no longer comparable", "hidden int", "hidden []int", "Replica.Vote(1) is comparable"},
		{"a public parameter of another type", "id int", "id uint", "(*Replica).Vote: changed"},
		{"a removed public method", "*Replica) Vote", "*Replica) vote", "(*Replica).Vote: removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			breaks, err := compare(old, unpack(t, strings.ReplaceAll(moved, c.from, c.to)), "replica")
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Join(breaks, "\n")
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestAPublicTypeMayBecomeAnAlias(t *testing.T) {
	const types = "type Problem struct{ Status int }\nfunc (Problem) Denied() bool { return false }\ntype Fix struct{ Status int }\n"
	const uses = "func Read(id int, p ...*Problem) Fix { return Fix{} }\n"
	const head = "\n-- go.mod\nmodule example.com/m\ngo 1.26\n-- client/client.go\npackage client\n"
	old := unpack(t, head+types+uses)
	moved := head + "import \"example.com/m/internal/shared\"\ntype Problem = shared.Problem\ntype Fix = shared.Fix\n" + uses +
		"-- internal/shared/shared.go\npackage shared\n" + types
	for _, c := range []struct{ name, from, to, want string }{
		{"only the move", "", "", ""},
		{"a field of another type", "Problem struct{ Status int }", "Problem struct{ Status uint }", "Problem.Status has type int"},
		{"a removed method", "Denied", "denied", "Problem.Denied has type"},
		{"no longer comparable", "Fix struct{ Status int }", "Fix struct{ Status int; steps []int }", "Fix is comparable"},
		{"another parameter", "id int", "id uint", "Read: changed"},
		{"another moved type", "...*Problem", "...*Fix", "Read: changed"},
		{"two types in one", "shared.Fix", "shared.Problem", "changed"},
	} {
		breaks, err := compare(old, unpack(t, strings.ReplaceAll(moved, c.from, c.to)), "client")
		got := strings.Join(breaks, "\n")
		if err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}

func TestOnlyTheNamedPackagesAreStable(t *testing.T) {
	const module = "\n-- go.mod\nmodule example.com/m\ngo 1.26\n-- client/client.go\npackage client\nfunc Read() {}\n"
	const event, ring = "-- event/event.go\npackage event\nfunc Parse() {}\n", "-- ring/ring.go\npackage ring\nfunc Walk() {}\n"
	old := unpack(t, module+event+ring)
	for _, c := range []struct{ name, tree, want string }{
		{"another package is removed", module + event, ""},
		{"a stable package is added", module + event + "-- access/access.go\npackage access\n", ""},
		{"a stable package is removed", module + ring, "example.com/m/event: removed"},
	} {
		breaks, err := compare(old, unpack(t, c.tree), "client", "event", "access")
		got := strings.Join(breaks, "\n")
		if err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
	}
}
