//go:build linux

package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeLife prints what a life prints. Its seed says how it ends.
const fakeLife = `#!/bin/bash
while [[ $1 != -seed ]]; do shift; done
report() { echo "    life_test.go:1: $1 of $2 requests had to succeed (0 %); 9 steps"; }
case $2 in
  10) report 30 100 ;;
  11) report 210 300 ;;
  12) report 29 100 ;;
  20) report 90 100; echo 'violation: failed request: at noon'; exit 1 ;;
  21) report 90 100; echo 'violation: failed request: at noon'; echo 'violation: wrong data: a row is missing'; exit 1 ;;
  22) report 90 100; echo 'violation: slow work: after 15m0s'; exit 1 ;;
  23) echo 'panic: out of range'; exit 2 ;;
  30) report 90 100 ;;
  31) echo PASS ;;
esac
`

func TestSoakJudgesItsLives(t *testing.T) {
	dir := t.TempDir()
	binary := filepath.Join(dir, "life")
	if err := os.WriteFile(binary, []byte(fakeLife), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, seed, lives string
		passes            bool
		prints            []string
	}{
		{"the share is of all requests", "10", "2", true, []string{"240 of 400 requests had to succeed (60 %)", "2 passed, 0 failed"}},
		{"too much is excused", "11", "2", false, []string{"(59 %)", "2 passed, 0 failed", "the checker excuses too much"}},
		{"kinds are apart", "20", "4", false, []string{
			"21.history: wrong data: a row is missing",
			"23.history: broken promise: panic: out of range",
			"lives with wrong data: 1; a broken promise: 1; slow work: 1; only failed requests: 1",
			"0 passed, 4 failed",
		}},
		{"a life without a report", "30", "2", false, []string{"1 passed, 1 failed"}},
		{"a mistyped count", "10", "two", false, []string{"LIVES is 'two': give a number"}},
	} {
		soak := exec.Command("bash", "../../../scripts/soak.sh", binary, "1h", "2", c.seed)
		soak.Env = append(os.Environ(), "LIVES="+c.lives, "KEEP="+dir)
		out, err := soak.CombinedOutput()
		if (err == nil) != c.passes {
			t.Errorf("%s: the soak has ended with %v:\n%s", c.name, err, out)
		}
		for _, text := range c.prints {
			if !strings.Contains(string(out), text) {
				t.Errorf("%s: the output lacks %q:\n%s", c.name, text, out)
			}
		}
	}
}
