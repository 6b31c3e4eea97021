package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/internal/process/machine"
)

const secretToken = "a-token-that-nobody-may-see-0123"

// inDir writes dunlin.yaml into a new working directory, and returns flags that name it.
func inDir(t *testing.T, file string, args ...string) *pflag.FlagSet {
	t.Helper()
	t.Chdir(t.TempDir())
	write(t, "dunlin.yaml", file)
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	AddFlags(flags)
	if err := flags.Parse(append(args, "--config", "dunlin.yaml")); err != nil {
		t.Fatal(err)
	}
	return flags
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestExplainNamesOriginsAndHidesSecrets(t *testing.T) {
	flags := inDir(t, "zone: a\nhints: {max_age: 72h}\njoin_token: "+secretToken, "--zone", "c")
	_, values, err := Explain(flags, []string{"DUNLIN_ZONE=b", "DUNLIN_MEMORY_BUDGET=4GiB"})
	if err != nil || len(values) != len(settings()) {
		t.Fatalf("%d values, %v", len(values), err)
	}
	got, _ := json.Marshal(values)
	for _, want := range []string{
		`{"key":"zone","value":"c","source":"flag","from":"--zone","overrides":[{"source":"environment","from":"DUNLIN_ZONE"},{"source":"file","from":"dunlin.yaml"}]}`,
		`{"key":"memory.budget","value":"4GiB","source":"environment","from":"DUNLIN_MEMORY_BUDGET"}`,
		`{"key":"hints.max_age","value":"3d","given":"72h","source":"file","from":"dunlin.yaml"}`,
		`{"key":"join_token","value":"(hidden)","source":"file","from":"dunlin.yaml"}`,
		`{"key":"log.level","value":"info","source":"default"}`,
	} {
		if !strings.Contains(string(got), want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
}

func TestErrorsHideTheToken(t *testing.T) {
	for _, line := range []string{"join_token: X X", "join_token:X", "join_token=X", "join_token: [X]", "join_token: {X}", "join_token:\n  X: 1", "join_token: *X", "join_token: !!int X"} {
		_, err := load(t, "zone: a\n"+strings.ReplaceAll(line, "X", secretToken)+"\n", nil)
		if err == nil || strings.Contains(err.Error(), secretToken) {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func TestAllErrorsAreReportedWithTheirOrigins(t *testing.T) {
	for file, want := range map[string][]string{
		"memory: {budget: lots}\nhints: {max_age: 3}": {`memory.budget (dunlin.yaml) is "lots"`, `hints.max_age (dunlin.yaml) is "3"`},
		"join_count: 0\nshutdown: {delay: 1h}":        {"give 1 to 64 (dunlin.yaml)", "give 0s to 10m (dunlin.yaml)"},
		"advertise: {client_host: '${POD_IP}'}":       {"advertise.client_host", "are not expanded"},
		"advertise: {client_host: 'a.example:9042'}":  {"advertise.client_host", "ports have their own settings"},
		"advertise: {cql_port: 7480}":                 {"advertise.cql_port", "another of this node's ports"},
	} {
		_, err := Load(inDir(t, file), nil)
		for _, want := range want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", file, err, want)
			}
		}
	}
}

// TestEverySizeAndDurationTakesUnits goes by the types of the fields, so it covers new settings too.
func TestEverySizeAndDurationTakesUnits(t *testing.T) {
	for _, s := range settings() {
		c := Default()
		field := reflect.ValueOf(s.field(&c)).Elem()
		var text string
		var want int64
		switch {
		case field.Type() == reflect.TypeFor[time.Duration]():
			text, want = "3d", int64(72*time.Hour)
		case field.Kind() == reflect.Int64 || strings.HasSuffix(s.key, "_bytes"):
			text, want = "4G", 4<<30
		case strings.HasSuffix(s.key, "_percent"):
			text, want = "50%", 50
		default:
			continue
		}
		if err := s.assign(&c, text); err != nil || field.Int() != want {
			t.Errorf("%s: %s is %d, %v", s.key, text, field.Int(), err)
		}
	}
}

func TestShareOfTheVolume(t *testing.T) {
	dir := t.TempDir()
	volume, _, err := machine.Volume(dir)
	if err != nil {
		t.Skip(err)
	}
	c, err := load(t, "storage: {disk_reserve: 10%}", nil, "--data-dir", filepath.Join(dir, "not", "yet"))
	if got := c.Node.Storage.DiskReserve; err != nil || got > volume/10 || got <= volume/10-1<<20 {
		t.Errorf("a tenth of %d is %d, %v", volume, got, err)
	}
}

func TestReload(t *testing.T) {
	const rest = "\njoin_token: " + secretToken + "\ntimeouts: {read: 10s}"
	flags := inDir(t, "log: {level: error, audit_file: audit.log}"+rest, "--zone", "a")
	c, err := Load(flags, nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	r := NewReloader(c, flags, nil, &out)
	log := r.Logger().With("part", "made before the reload")
	reload := func(file string, debug bool, want ...string) {
		t.Helper()
		out.Reset()
		write(t, "dunlin.yaml", file)
		r.Reload()
		lines := slices.Collect(strings.Lines(out.String()))
		if !slices.EqualFunc(lines, want, strings.Contains) || strings.Contains(out.String(), secretToken) {
			t.Errorf("%q: logged %q, want %q", file, lines, want)
		}
		log.Debug("detail")
		if got := strings.Contains(out.String(), "detail"); got != debug {
			t.Errorf("%q: debug lines are logged: %v", file, got)
		}
	}
	reload("log: {level: debug, audit_file: audit.log}"+strings.Replace(rest, "10s", "10000ms", 1), true, "log_level=debug from=dunlin.yaml")
	if !exists("audit.log") {
		t.Error("the audit file was not created anew")
	}
	reload("log: {level: warn}\nmemory: {budget: 1}", true, "memory.budget")
	reload("log: [", true, "keeps its settings")
	changed := "log: {level: error, audit_file: audit.log}\nzone: b\nmemory: {budget: 1G}\njoin_token: x" + secretToken
	for range 2 { // they are pending until the restart
		reload(changed, false, "log_level=error", "file\" settings=zone", "restart\" settings=join_token,memory.budget")
	}
}

func TestCheck(t *testing.T) {
	for file, want := range map[string]string{
		"join_token_file: none":                         "join_token_file: open none",
		"join_token_file: /dev/null":                    "has 0 characters",
		"tls: {cert_file: dunlin.yaml, key_file: none}": "tls.cert_file",
		"log: {audit_file: none/audit.log}":             "log.audit_file",
		"data_dir: dunlin.yaml":                         "is not a directory",
	} {
		c, err := Load(inDir(t, file), nil)
		if err == nil {
			_, err = c.Check()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
	c, err := Load(inDir(t, "log: {audit_file: audit.log}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	warnings, err := c.Check()
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "bootstrap or join") {
		t.Errorf("a new node: %q, %v", warnings, err)
	}
	if entries, _ := os.ReadDir("."); len(entries) != 1 {
		t.Errorf("the check has created files: %v", entries)
	}
}

func TestCheckWarnsOfANodeThatCannotWork(t *testing.T) {
	for file, want := range map[string]string{
		"join: a": "needs a token",
		"bootstrap: true\nstorage: {disk_reserve: 900000T}": "would refuse all writes",
		"bootstrap: true\nstorage: {disk_reserve: 16M}":     "",
		"join: a\njoin_token: " + secretToken:               "",

		"join: [10.0.0.1]\njoin_token: " + secretToken:                              "node at 10.0.0.1 cannot reach",
		"join: [a, '10.0.0.2:7481']\njoin_token: " + secretToken:                    "node at 10.0.0.2:7481 cannot reach",
		"join: [127.0.0.2]\njoin_token: " + secretToken:                             "",
		"join: [10.0.0.1]\nadvertise: {host: 10.0.0.2}\njoin_token: " + secretToken: "",
	} {
		c, err := Load(inDir(t, file), nil)
		if err != nil {
			t.Fatal(err)
		}
		warnings, err := c.Check()
		got := strings.Join(warnings, "\n")
		if err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, %v; want %q", file, got, err, want)
		}
	}
}
