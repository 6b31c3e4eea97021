package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

const referencePath = "../docs/reference/configuration.md"

const referenceIntro = `# Configuration reference

<!-- Generated from config/settings.go: go test ./config -run TestReference -update -->

'dunlin serve' takes each setting from a flag, an environment variable, or the YAML file that '--config' names, in that order of precedence. Only 'log.level' changes without a restart. [Check, show and reload](../running.md#check-and-reload-the-configuration) them with 'dunlin config' and SIGHUP. An unknown key or 'DUNLIN_' variable is an error.

In the file, the part of a key before the dot is a section, as in [dunlin.example.yaml](../../dunlin.example.yaml). In a flag or a variable, a list is separated by commas.

| value | examples | notes |
|---|---|---|
| size | '1048576', '64KiB', '4G', '1.5gb' | 'G', 'Gi' and 'GiB' are powers of 1024, and 'GB' is a power of 1000; likewise 'K', 'M' and 'T'. A rate may end in '/s', and is in bytes: 'Mb' and 'Gb' are refused |
| share | '50%' | Of the memory for 'memory.budget'. Of the volume for 'storage.disk_reserve', 'hints.target_bytes' and 'hints.total_bytes' |
| duration | '500ms', '1h30m', '3d', '2w', '1y', '5 minutes' | A day is 24 hours, and a year 365 days. Months and numbers without a unit are refused |

The flags of all other commands take the same sizes and durations.
`

// reference renders the page that lists all settings.
func reference() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(referenceIntro, "'", "`"))
	sections := map[string]string{
		"cluster_name":       "Cluster and node",
		"listen.host":        "Network",
		"storage.durability": "Storage and memory",
		"hints.enabled":      "Hints, repair and rebalancing",
		"clock.max_skew":     "Limits and timeouts",
		"log.level":          "Logs",
	}
	for _, s := range settings() {
		if title, first := sections[s.key]; first {
			fmt.Fprintf(&b, "\n## %s\n\n| key | flag and variable | default | meaning |\n|---|---|---|---|\n", title)
		}
		flag := "`--" + s.flag() + "`"
		if s.secret {
			flag = "no flag"
		}
		value := "`" + s.unset + "`"
		if s.unset == "" {
			value = "empty"
		}
		fmt.Fprintf(&b, "| `%s` | %s<br>`%s` | %s | %s |\n", s.key, flag, s.environment(), value, strings.ReplaceAll(s.help, "\n", " "))
	}
	return b.String()
}

func TestReferenceIsCurrent(t *testing.T) {
	want := reference()
	if *update {
		if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referencePath)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s differs from the code; run: go test ./config -run TestReference -update", referencePath)
	}
}
