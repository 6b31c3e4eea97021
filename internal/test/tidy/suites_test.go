package tidy

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	suitesPath   = "../../../.ci/suites"
	makefilePath = "../../../Makefile"
)

// suite is a line of .ci/suites.
type suite struct {
	schedule string
	steps    []string
}

func readSuites(t *testing.T) (suites []suite) {
	for _, line := range regexp.MustCompile(`(?m)^[^#\s]+ +(\S+) +(.*)$`).FindAllStringSubmatch(readText(t, suitesPath), -1) {
		suites = append(suites, suite{schedule: line[1], steps: strings.Split(line[2], "; ")})
	}
	return suites
}

// makeArguments returns the arguments of each step that calls make, without quotes.
func (s suite) makeArguments() (calls []string) {
	for _, step := range s.steps {
		if arguments, ok := strings.CutPrefix(step, "make "); ok {
			calls = append(calls, strings.ReplaceAll(arguments, "'", ""))
		}
	}
	return calls
}

func allMakeArguments(t *testing.T) (calls []string) {
	for _, s := range readSuites(t) {
		calls = append(calls, s.makeArguments()...)
	}
	return calls
}

// submatches returns what the first group of a pattern matches in a text, and fails if that is nothing.
func submatches(t *testing.T, pattern, text string) (found []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	if len(found) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	return found
}

// inNoSuite has the reason why no suite names a target.
var inNoSuite = map[string]string{
	"help": "tests nothing", "build": "tests nothing", "clean": "tests nothing",
	"run":            "TestManual in internal/test/e2e runs its command",
	"console":        "console-lint builds the console, and compares the result",
	"charts":         "rewrites pages from measurements",
	"publish":        "deploy-publish runs its script against servers on loopback",
	"test-all":       "its parts are suites",
	"vet":            "part of test",
	"test-cached":    "part of test",
	"test-uncached":  "part of test",
	"console-lint":   "part of .ci/lint",
	"deploy-files":   "part of deploy-test",
	"deploy-systemd": "part of deploy-test",
	"deploy-image":   "part of deploy-test",
	"deploy-chart":   "part of deploy-test",
	"deploy-go":      "part of deploy-test",
	"deploy-publish": "part of deploy-test",
}

func TestEveryTargetIsInASuite(t *testing.T) {
	targets := strings.Fields(strings.Join(submatches(t, `(?m)^([a-z][a-z0-9 -]*):(?:[^=]|$)`, readText(t, makefilePath)), " "))
	inSuite := map[string]bool{}
	for _, call := range allMakeArguments(t) {
		target, _, _ := strings.Cut(call, " ")
		inSuite[target] = true
		if !slices.Contains(targets, target) {
			t.Errorf(".ci/suites calls make %s, but the Makefile has no such target", target)
		}
	}
	for _, target := range targets {
		if !inSuite[target] && inNoSuite[target] == "" {
			t.Errorf("CI never runs make %s: add it to .ci/suites, or give the reason in inNoSuite", target)
		}
	}
	for target := range inNoSuite {
		if inSuite[target] || !slices.Contains(targets, target) {
			t.Errorf("remove %s from inNoSuite: a suite runs that target, or the Makefile has lost it", target)
		}
	}
}

// Some targets run other tests for each value of a variable.
func TestEveryVariantIsInASuite(t *testing.T) {
	makefile := readText(t, makefilePath)
	calls := allMakeArguments(t)
	variants := []string{"clients", "clients BENCH=1", "dist", "deploy-test", "planted SET=clients"}
	for _, protocol := range strings.Fields(submatches(t, `filter-out ([^,]*),\$\(PROTOCOL\)`, makefile)[0]) {
		variants = append(variants, "gocql PROTOCOL="+protocol)
	}
	for _, set := range []string{"cluster", "package"} {
		parts, _ := strconv.Atoi(submatches(t, `planted SET=`+set+` PART=1/(\d+)`, strings.Join(calls, "\n"))[0]) // the pattern admits only digits
		for part := 1; part <= parts; part++ {
			variants = append(variants, fmt.Sprintf("planted SET=%s PART=%d/%d", set, part, parts))
		}
	}
	for _, variant := range variants {
		if !slices.Contains(calls, variant) {
			t.Errorf(".ci/suites lacks make %s", variant)
		}
	}
	kinds := append(submatches(t, `(?m)^sim KIND=(\w+)`, strings.Join(calls, "\n")), "faults") // the default
	for _, kind := range submatches(t, `(?m)^SIM_(\w+) :=`, makefile) {
		if !slices.Contains(kinds, kind) {
			t.Errorf(".ci/suites lacks make sim KIND=%s", kind)
		}
	}
}

// "go test -run" passes if no test matches, so a renamed test would leave its suite empty and green.
func TestTheMakefileNamesTestsThatExist(t *testing.T) {
	var tests []string
	for _, f := range sources(t) {
		for _, decl := range f.ast.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && f.test {
				tests = append(tests, fn.Name.Name+"$")
			}
		}
	}
	for _, pattern := range submatches(t, `[- .]run ('[^']*'|\S+)`, readText(t, makefilePath)) {
		for _, name := range regexp.MustCompile(`Test\w+\$?`).FindAllString(pattern, -1) {
			if !slices.ContainsFunc(tests, func(test string) bool { return strings.HasPrefix(test, name) }) {
				t.Errorf("the Makefile runs %s, but no test matches %s", pattern, name)
			}
		}
	}
}
