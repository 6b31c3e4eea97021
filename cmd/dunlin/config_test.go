package main

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestConfigCommands(t *testing.T) {
	const token = "a-token-that-nobody-may-see-0123"
	t.Chdir(t.TempDir())
	t.Setenv("DUNLIN_JOIN_TOKEN", token)
	for name, text := range map[string]string{
		"a.yaml":      "join: [a]\nhints: {total_bytes: 4G}\nzone: z1\n",
		"escape.yaml": `zone: "\e[2J"`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"check a.yaml", 0, "a.yaml is valid."},
		{"check --config a.yaml -o json", 0, `"valid": true`},
		{"check", 0, "No file was checked"},
		{"check none.yaml", 2, "none.yaml"},
		{"check a.yaml --config a.yaml", 2, "not both"},
		{"check a.yaml --shutdown-delay 5 -o json", 2, `"exit_code":2`},
		{"check a.yaml --zone " + strings.Repeat("z", 1000), 2, "zone: has 1000 bytes"},
		{"check a.yaml --tls-cert-file none --tls-key-file none", 1, "tls.cert_file"},
		{"show a.yaml", 0, `hints.total_bytes 4GiB file a.yaml, as "4G"`},
		{"show a.yaml", 0, "log.level info default"},
		{"show a.yaml --changed --join b", 0, "join b flag --join, overrides a.yaml join_token (hidden) environment DUNLIN_JOIN_TOKEN zone"},
		{"show escape.yaml", 2, "invisible character U+001B"},
		{"show -o json", 0, `"value": "(hidden)"`},
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields("config "+c.line), &out, &out)
		got := strings.Join(strings.Fields(out.String()), " ")
		if code != c.code || !strings.Contains(got, c.want) || strings.Contains(got, token) || strings.Contains(got, "\x1b") {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.line, code, c.code, c.want, &out)
		}
	}
}

func TestEveryDurationFlagTakesDays(t *testing.T) {
	found := 0
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			found++
			if err := f.Value.Set("3d"); err != nil {
				t.Errorf("%s --%s: %v", cmd.CommandPath(), f.Name, err)
			}
		})
		for _, child := range cmd.Commands() {
			check(child)
		}
	}
	check(newRootCommand())
	if found == 0 {
		t.Error("no command has a duration flag")
	}
}
