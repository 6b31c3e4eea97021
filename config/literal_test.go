package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestNoSettingTakesAPlaceholder also covers the settings that are added later.
func TestNoSettingTakesAPlaceholder(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, s := range settings() {
		for _, text := range []string{"${X}", "$X", "a$(X)", "%X%", `"a"`, "'a'", "a\r"} {
			if s.kind == kindList && text == "a\r" {
				continue // white space around an element is dropped
			}
			_, err := load(t, "", []string{s.environment() + "=" + text})
			if err == nil || !strings.Contains(err.Error(), s.environment()) {
				t.Errorf("%s=%q: %v", s.environment(), text, err)
			}
		}
	}
}

func TestMistakenPathsAndLists(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"DUNLIN_DATA_DIR=~/dunlin":          "write './~/dunlin'",
		"DUNLIN_DATA_DIR=nas:/srv":          "another machine",
		"DUNLIN_DATA_DIR=./data\r":          "carriage return",
		"DUNLIN_LOG_AUDIT_FILE=udp://log:1": "another machine",
		"DUNLIN_JOIN_TOKEN_FILE=~/token":    "full path",
		`DUNLIN_JOIN=["a","b"]`:             "quotes",
		"DUNLIN_JOIN=[a, b]":                "write a,b",
		"DUNLIN_JOIN=[10.0.0.1]":            "write a,b",
		"DUNLIN_ZONE=ZONE":                  "node invite",
		"DUNLIN_DATACENTER=DATACENTER":      "node invite",
		"DUNLIN_HTTP_HOSTS=a;b":             "write a,b",
	} {
		if _, err := load(t, "", []string{line}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", line, err, want)
		}
	}
	for _, line := range []string{"DUNLIN_DATA_DIR=./${X}", "DUNLIN_JOIN=[::1]:7481, [::2],::3,a\r", "DUNLIN_CLUSTER_NAME=Ada's (test)"} {
		if c, err := load(t, "", []string{line}); err != nil || len(c.Warnings) > 0 {
			t.Errorf("%q: %v, %q", line, err, c.Warnings)
		}
	}
}

func TestANodeThatHasDataUnderAPlaceholderStarts(t *testing.T) {
	t.Chdir(t.TempDir())
	const dir = "${STATE_DIRECTORY}/node"
	file := "data_dir: " + dir + "\nzone: $(ZONE)\n"
	if _, err := load(t, file, nil); err == nil {
		t.Fatal("a new node is accepted")
	}
	if err := os.MkdirAll(filepath.Join(dir, "meta"), 0o700); err != nil {
		t.Fatal(err)
	}
	c, err := load(t, file, nil)
	if err != nil || c.Node.DataDir != dir || c.Node.Zone != "$(ZONE)" || len(c.Warnings) != 2 {
		t.Errorf("%v: %q in %q, with the warnings %q", err, c.Node.DataDir, c.Node.Zone, c.Warnings)
	}
}

func TestRepeatedListFlagsAddUp(t *testing.T) {
	c, err := load(t, "", []string{"DUNLIN_JOIN=z"}, "--join", "a", "--join", "b,c", "--http-hosts", "d", "--http-hosts", "e")
	if err != nil || !slices.Equal(c.Node.Join, []string{"a", "b", "c"}) || !slices.Equal(c.Node.HTTPHosts, []string{"d", "e"}) {
		t.Errorf("%v: %q and %q", err, c.Node.Join, c.Node.HTTPHosts)
	}
}
