package tidy

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const callOfSuites = "./.github/workflows/suites.yml"

// workflow has only the keys whose effect checkWorkflows knows. Any other key is an error, such as
// continue-on-error, a job's "if", a matrix's "exclude", or a shell that ignores failures. Without
// them, GitHub starts a job only if each job that it needs has passed: a failed, cancelled or
// skipped job skips all that follow.
type workflow struct {
	Name        string
	On          map[string]any
	Concurrency any
	Permissions map[string]string
	Env         map[string]string
	Jobs        map[string]job
}

type job struct {
	Needs       jobNames
	Uses        string
	RunsOn      string `yaml:"runs-on"`
	Timeout     int    `yaml:"timeout-minutes"`
	Container   any
	Environment string
	Permissions map[string]string
	Env         map[string]string
	Outputs     map[string]string
	Strategy    struct {
		FailFast bool `yaml:"fail-fast"`
		Matrix   struct{ Suite string }
	}
	Steps []step
}

type step struct {
	ID, If, Uses, Run string
	With, Env         map[string]string
}

// jobNames is one name, or a list of names.
type jobNames []string

func (n *jobNames) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		*n = jobNames{node.Value}
		return nil
	}
	return node.Decode((*[]string)(n))
}

// readWorkflows returns the text of each workflow, by the name of its file.
func readWorkflows(t *testing.T) map[string]string {
	const dir = "../../../.github/workflows/"
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{}
	for _, entry := range entries {
		texts[entry.Name()] = readText(t, dir+entry.Name())
	}
	return texts
}

// checkWorkflows requires that suites.yml passes only if every suite has passed, that the nightly
// workflow and the release call it, and that each job that could publish waits for that call.
// ci.yml must run the required suites in the same way.
func checkWorkflows(texts map[string]string) error {
	workflows := map[string]workflow{}
	for file, text := range texts {
		decoder := yaml.NewDecoder(strings.NewReader(text))
		decoder.KnownFields(true)
		var w workflow
		if err := decoder.Decode(&w); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if w.Permissions == nil {
			return fmt.Errorf("%s sets no permissions, so its jobs might write", file)
		}
		for name, j := range w.Jobs {
			if w.couldPublish(j) && !w.waitsForSuites(j) {
				return fmt.Errorf("%s: the job %s could publish, and does not wait for the suites", file, name)
			}
		}
		workflows[file] = w
	}
	for _, file := range []string{"nightly.yml", "release.yml"} {
		if workflows[file].Jobs["suites"].Uses != callOfSuites {
			return fmt.Errorf("%s does not call the suites", file)
		}
	}
	for file, listFlag := range map[string]string{"suites.yml": "--matrix", "ci.yml": "--required"} {
		if err := checkSuitesWorkflow(workflows[file], listFlag); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

func (w workflow) couldPublish(j job) bool {
	permissions := j.Permissions
	if permissions == nil {
		permissions = w.Permissions
	}
	writes := slices.Contains(slices.Collect(maps.Values(permissions)), "write")
	publishes := slices.ContainsFunc(j.Steps, func(s step) bool { return strings.Contains(s.Run, "publish") })
	return writes || publishes || j.Environment != ""
}

// waitsForSuites wants a direct need, which a reader of the job can see.
func (w workflow) waitsForSuites(j job) bool {
	return slices.ContainsFunc(j.Needs, func(name string) bool { return w.Jobs[name].Uses == callOfSuites })
}

// checkSuitesWorkflow follows the names of the suites from .ci/run with a flag to TURN.
// TestCIMatrixRunsEveryStepOnce and TestCIListsTheRequiredSuites show that the names are the right ones.
func checkSuitesWorkflow(w workflow, listFlag string) error {
	list, suite := w.Jobs["list"], w.Jobs["suite"]
	listing := step{ID: "list", Run: "suites=$(.ci/run " + listFlag + ")\necho \"suites=$suites\" >>\"$GITHUB_OUTPUT\"\n"}
	running := step{Run: ".ci/run", Env: map[string]string{"TURN": "${{ matrix.suite }}"}}
	switch {
	case !list.runsOnly(listing) || list.Outputs["suites"] != "${{ steps.list.outputs.suites }}":
		return errors.New("the job list does not output the matrix of .ci/run")
	case !slices.Contains(suite.Needs, "list") || suite.Strategy.Matrix.Suite != "${{ fromJSON(needs.list.outputs.suites) }}":
		return errors.New("the job suite has another matrix")
	case !suite.runsOnly(running):
		return errors.New("the job suite does not run its suite")
	case suite.Timeout < 1 || suite.Timeout > 360:
		return errors.New("the job suite needs a time limit within GitHub's 360 minutes")
	}
	for _, env := range []map[string]string{w.Env, list.Env, suite.Env} {
		for name := range env {
			if !strings.HasPrefix(name, "GIT_CONFIG_") {
				return fmt.Errorf("the variable %s could change what make runs", name)
			}
		}
	}
	return nil
}

// runsOnly reports whether a job checks out the workflow's own commit, and runs no command but one.
func (j job) runsOnly(want step) bool {
	var commands []step
	for _, s := range j.Steps {
		if s.With["ref"] != "" || s.With["repository"] != "" {
			return false
		}
		if s.Run != "" {
			commands = append(commands, s)
		}
	}
	return reflect.DeepEqual(commands, []step{want})
}

func TestNothingIsPublishedWithoutEverySuite(t *testing.T) {
	if err := checkWorkflows(readWorkflows(t)); err != nil {
		t.Error(err)
	}
}

func TestWaysAroundTheSuitesAreFound(t *testing.T) {
	const (
		needs   = "needs: [suites, dist]"
		call    = "uses: " + callOfSuites
		matrix  = "suite: ${{ fromJSON(needs.list.outputs.suites) }}"
		command = "- run: .ci/run"
	)
	for _, c := range []struct{ file, old, changed, want string }{
		{"release.yml", needs, "needs: []", "publish could publish"},
		{"release.yml", "needs: suites", "needs: []", "dist could publish"},
		{"release.yml", "needs: [suites, site, publish]", "needs: site", "pages could publish"},
		{"release.yml", needs, needs + "\n    if: always()", "field if not found"},
		{"release.yml", needs, needs + "\n    if: ${{ !failure() }}", "field if not found"},
		{"release.yml", call, call + "\n    if: false", "field if not found"},
		{"release.yml", call, "uses: ./.github/workflows/ci.yml", "does not wait"},
		{"release.yml", "jobs:", "jobs:\n  early:\n    steps: [{run: make publish}]", "early could publish"},
		{"release.yml", "jobs:", "jobs:\n  early:\n    environment: release", "early could publish"},
		{"ci.yml", "contents: read", "contents: write", "could publish"},
		{"ci.yml", "permissions:\n  contents: read", "", "sets no permissions"},
		{"ci.yml", "--required)", "--matrix)", "ci.yml: the job list does not output the matrix"},
		{"ci.yml", matrix, `suite: ${{ fromJSON('["test"]') }}`, "ci.yml: the job suite has another matrix"},
		{"ci.yml", command, command + " || true", "ci.yml: the job suite does not run its suite"},
		{"nightly.yml", call, "steps: [{run: make soak}]", "does not call the suites"},
		{"suites.yml", "needs: list", "needs: list\n    continue-on-error: true", "field continue-on-error not found"},
		{"suites.yml", "needs: list", "needs: list\n    if: github.event_name == 'schedule'", "field if not found"},
		{"suites.yml", "needs: list", "needs: []", "another matrix"},
		{"suites.yml", matrix, `suite: ${{ fromJSON('[]') }}`, "another matrix"},
		{"suites.yml", matrix, matrix + "\n        exclude: [{suite: spark}]", "field exclude not found"},
		{"suites.yml", "--matrix)", "--matrix | jq -c '.[:3]')", "does not output the matrix"},
		{"suites.yml", "${{ steps.list.outputs.suites }}", `'["test"]'`, "does not output the matrix"},
		{"suites.yml", command, command + " || true", "does not run its suite"},
		{"suites.yml", command, command + "\n        if: matrix.suite != 'race'", "does not run its suite"},
		{"suites.yml", command, command + "\n        continue-on-error: true", "field continue-on-error not found"},
		{"suites.yml", command, command + "\n        shell: true {0}", "field shell not found"},
		{"suites.yml", command, "- run: git checkout v0.5.0\n      " + command, "does not run its suite"},
		{"suites.yml", "fetch-depth: 0", "ref: main", "does not run its suite"},
		{"suites.yml", "TURN: ${{ matrix.suite }}", "TURN: none", "does not run its suite"},
		{"suites.yml", "GIT_CONFIG_COUNT: 1", "MAKEFLAGS: --ignore-errors", "variable MAKEFLAGS"},
		{"suites.yml", "timeout-minutes: 300", "timeout-minutes: 600", "time limit"},
	} {
		texts := readWorkflows(t)
		texts[c.file] = strings.Replace(texts[c.file], c.old, c.changed, 1)
		if err := checkWorkflows(texts); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q in place of %q: got %v, want %q", c.file, c.changed, c.old, err, c.want)
		}
	}
}
