package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestNamesKeepTheirText(t *testing.T) {
	names := []string{"01", "010", "1.10", "1e3", "0x1F", "0o17", "1_000", "+1", ".5", ".inf", "2026-03-14", "True", "no", "12345678901234567890123", "Eu-West"}
	for _, name := range names {
		file := strings.ReplaceAll("zone: X\ndatacenter: X\ncluster_name: X\njoin_token_file: X\nhttp:\n  hosts: [X, a]\n", "X", name)
		c, err := load(t, file, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got := []string{c.Node.Zone, c.Node.Datacenter, c.Node.ClusterName, c.Node.JoinTokenFile, c.Node.HTTPHosts[0]}
		if !slices.Equal(got, slices.Repeat([]string{name}, len(got))) {
			t.Errorf("%s was read as %q", name, got)
		}
	}
}

func TestSpellingsOfAFile(t *testing.T) {
	for name, file := range map[string]string{
		"plain":             "zone: a\nlisten:\n  http_port: 8000\n",
		"dotted keys":       "zone: a\nlisten.http_port: 8000\n",
		"capitals":          "Zone: a\nLISTEN:\n  HTTP_Port: 8000\n",
		"document markers":  "---\n# none\n---\nzone: a\nlisten: {http_port: 8000}\n---\n",
		"an alias":          "cluster_name: &name a\nzone: *name\nlisten: {http_port: 8000}\n",
		"a merge key":       "zone: a\nlisten:\n  <<: {http_port: 1, admin_port: 8003}\n  http_port: 8000\n",
		"YAML's numbers":    "zone: a\nlisten: {http_port: 8_000}\n",
		"a leading zero":    "zone: a\nlisten: {http_port: 08000}\n",
		"null is not given": "zone: a\ndatacenter: ~\njoin:\nlisten: {http_port: 8000}\n",
		"JSON":              `{"zone": "a", "listen": {"http_port": 8000}}`,
		"a BOM and CRLF":    "\ufeffzone: a\r\nlisten:\r\n  http_port: 8000\r\n",
	} {
		c, err := load(t, file, nil)
		if err != nil || c.Node.Zone != "a" || c.Node.Datacenter != "" || c.Node.Listen.HTTPPort != 8000 {
			t.Errorf("%s: zone %q, datacenter %q, port %d, %v", name, c.Node.Zone, c.Node.Datacenter, c.Node.Listen.HTTPPort, err)
		}
	}
}

func TestAmbiguousFilesAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		"zone: a\n---\ndatacenter: b\n":                  "line 2: a second YAML document",
		"Zone: a\nZONE: b\n":                             "zone is given twice, in lines 1 and 2",
		"listen.host: 127.0.0.1\nlisten:\n  host: ::1\n": "listen.host is given twice",
		"zone: a\nzone: b\n":                             "already defined",
		"log:\n\tlevel: warn\n":                          "line 2 is indented with a tab",
		"zone:\u00a0a\njoin: b\n":                        "line 1 has a non-breaking space",
		"```yaml\nzone: a\n```\n":                        "line 1 is a Markdown fence",
		"- zone: a\n":                                    "expected settings",
		"join: [[a]]\n":                                  "must be plain values",
		"join: &loop [*loop]\n":                          "contains itself",
		"zone: {}\n":                                     "is a group of settings",
	} {
		if _, err := load(t, file, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}

func TestNamesThatAnEarlierReleaseChanged(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "zone: 010\ndatacenter: 1.10\ndata_dir: 01\n"
	c, err := load(t, file, nil)
	if err != nil || c.Node.FormerZone != "8" || c.Node.FormerDatacenter != "1.1" || c.Node.DataDir != "01" {
		t.Errorf("a new node: %+v, %v", c.Node, err)
	}
	if err := os.Mkdir("1", 0o700); err != nil {
		t.Fatal(err)
	}
	c, err = load(t, file, nil, "--zone", "b")
	if err != nil || c.Node.FormerZone != "" || c.Node.DataDir != "1" || len(c.Warnings) != 1 {
		t.Errorf("a node with data, and a flag for its zone: %+v, %v", c, err)
	}
}

func TestExamplesOfReleasesLoad(t *testing.T) {
	paths, err := filepath.Glob("testdata/example-*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, path := range paths {
		_, err := load(t, "", nil, "--config", path)
		if path == "testdata/example-0.1.yaml" { // the upgrade from 0.1 has a step for this one key
			if err == nil || !strings.Contains(err.Error(), "unknown http.origins;") {
				t.Errorf("%s: %v", path, err)
			}
		} else if err != nil {
			t.Error(err)
		}
	}
}
