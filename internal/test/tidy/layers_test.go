package tidy

import (
	"slices"
	"strings"
	"testing"
)

// libraryOf says which folders may use which third-party library, by import
// path prefix. An empty list means any package.
var libraryOf = map[string][]string{
	"github.com/alecthomas/participle/v2":     {"internal/logql/syntax"},
	"github.com/axiomhq/hyperloglog":          {"internal/logql"},
	"github.com/prometheus/common/model":      {"internal/logql"},
	"github.com/prometheus/common/expfmt":     {"internal/frontend/admin"},
	"github.com/buraksezer/consistent":        {"ring"},
	"github.com/cockroachdb/pebble/v2":        {"storage"},
	"github.com/cockroachdb/pebble/v2/vfs":    {"storage", "internal/diagnose/diskwatch"},
	"github.com/coder/websocket":              {"internal/frontend/httpapi"},
	"github.com/hashicorp/memberlist":         {"internal/cluster/membership"},
	"github.com/spf13/viper":                  {"config"},
	"go.yaml.in/yaml/v3":                      {"config"},
	"github.com/spf13/cobra":                  {"cmd/dunlin"},
	"github.com/spf13/pflag":                  {"config", "cmd/dunlin"},
	"github.com/klauspost/compress":           {"internal/frontend/httpapi", "internal/frontend/cql/wire", "client", "internal/input/textfile", "internal/backup/rowchunk", "internal/backup", "storage/internal/runs"},
	"github.com/aws/aws-sdk-go-v2":            {"internal/backup/objstore"},
	"github.com/mattn/go-shellwords":          {"internal/backup/objstore"},
	"github.com/minio/minlz":                  {"internal/peer/transport"},
	"github.com/aws/smithy-go":                {"internal/backup/objstore"},
	"github.com/pierrec/lz4/v4":               {"internal/frontend/cql/wire"},
	"github.com/HdrHistogram/hdrhistogram-go": {"internal/bench/latency"},
	"github.com/schollz/progressbar/v3":       {"cmd/dunlin"},
	"golang.org/x/crypto":                     {"access"},
	"golang.org/x/crypto/x509roots":           {"cmd/dunlin"},
	"golang.org/x/sys":                        {"cmd/dunlin", "internal/process/elastic", "internal/process/machine", "internal/node", "storage"},
	"golang.org/x/term":                       {"cmd/dunlin"},
	"google.golang.org/protobuf":              {"internal/frontend/httpapi"},
	"golang.org/x/text":                       {},
	"golang.org/x/sync":                       {},
	"github.com/cespare/xxhash/v2":            {"internal/replica", "internal/peer/wire", "internal/peer/round", "internal/logql", "storage/internal/runs"},
	"github.com/google/uuid":                  {},
	"github.com/prometheus/client_golang":     {},
	"github.com/prometheus/client_model":      {"internal/frontend/admin", "internal/diagnose/traffic", "internal/diagnose/diskwatch"},
}

// testOnly lists the libraries that only tests and the test layer may use.
var testOnly = []string{
	"github.com/anishathalye/porcupine",
	"github.com/cockroachdb/datadriven",
	"github.com/johannesboyne/gofakes3",
	"github.com/santhosh-tekuri/jsonschema",
	"go.opentelemetry.io/proto",
	"go.uber.org/goleak",
	"pgregory.net/rapid",
	"testing",
}

// sharedParts lists, for some packages, the only packages below them that others may import.
var sharedParts = map[string][]string{
	"internal/logql":            {"causes", "logfmt", "syntax"},
	"internal/peer/transport":   {},
	"internal/replica":          {"names", "scrub"},
	"internal/query/survey":     {},
	"internal/frontend/httpapi": {},
	"internal/node":             {},
}

// protocols do not import each other. What two of them need lies beside them, or in a lower subject.
var protocols = []string{"internal/frontend/httpapi", "internal/frontend/cql", "internal/frontend/admin"}

// importFault returns why a package may not import another, or "".
func importFault(user, used string) string {
	if layerOf(used) < 0 || !mayImport(layerOf(user), layerOf(used)) {
		return "the table in layertable_test.go does not allow that"
	}
	if isWithin(user, testFolder) {
		return ""
	}
	for owner, parts := range sharedParts {
		part, isPart := strings.CutPrefix(used, owner+"/")
		if isPart && !isWithin(user, owner) && !slices.Contains(parts, part) {
			return "it is private to " + owner
		}
	}
	from, to := indexOfFolder(user, protocols), indexOfFolder(used, protocols)
	if from >= 0 && to >= 0 && from != to {
		return "one protocol must not depend on another"
	}
	return ""
}

func indexOfFolder(pkg string, folders []string) int {
	return slices.IndexFunc(folders, func(folder string) bool { return isWithin(pkg, folder) })
}

func TestPackagesImportOnlyLowerLayers(t *testing.T) {
	for _, f := range sources(t) {
		if layerOf(f.pkg) < 0 {
			t.Errorf("%s belongs to no subject: move it into a folder that layertable_test.go lists", f.path)
			continue
		}
		for _, imported := range f.imports() {
			other, inModule := strings.CutPrefix(imported, module+"/")
			if !inModule || f.test {
				continue
			}
			if fault := importFault(f.pkg, other); fault != "" {
				t.Errorf("%s imports %s: %s", f.path, other, fault)
			}
		}
	}
}

func TestWrongImportsAreFound(t *testing.T) {
	for _, wrong := range [][2]string{
		{"storage", "coordinator"},
		{"storage/internal/runs", "internal/logql"}, // the query language must not change what is stored
		{"internal/format/synopsis", "internal/process/conc"},
		{"coordinator", "storage"},
		{"cmd/dunlin", "internal/test/kit"},
		{"cmd/dunlin", "internal/node/fitness"},
		{"internal/frontend/cql/exec", "internal/frontend/httpapi"},
	} {
		if importFault(wrong[0], wrong[1]) == "" {
			t.Errorf("%s may import %s", wrong[0], wrong[1])
		}
	}
}

func TestLibrariesHaveOneUser(t *testing.T) {
	for _, f := range sources(t) {
		for _, path := range f.imports() {
			checkLibrary(t, f, path)
		}
	}
}

func checkLibrary(t *testing.T, f sourceFile, imported string) {
	t.Helper()
	inTests := f.test || isWithin(f.pkg, testFolder)
	for _, lib := range testOnly {
		if (imported == lib || strings.HasPrefix(imported, lib+"/")) && !inTests {
			t.Errorf("%s: imports %s, which is for tests", f.path, imported)
		}
	}
	first, _, _ := strings.Cut(imported, "/")
	if !strings.Contains(first, ".") || strings.HasPrefix(imported, module) || inTests {
		return
	}
	users, known := users(imported)
	if !known {
		t.Errorf("%s: %s is not in the table of libraries", f.path, imported)
		return
	}
	if len(users) > 0 && indexOfFolder(f.pkg, users) < 0 {
		t.Errorf("%s: %s may be used only by %v", f.path, imported, users)
	}
}

// users finds the longest library prefix of an import path.
func users(imported string) ([]string, bool) {
	best, found := "", false
	for lib := range libraryOf {
		if (imported == lib || strings.HasPrefix(imported, lib+"/")) && len(lib) > len(best) {
			best, found = lib, true
		}
	}
	return libraryOf[best], found
}

// TestPureLayersAreDeterministic keeps clocks, randomness and I/O out of the
// packages whose functions must give the same answer everywhere.
func TestPureLayersAreDeterministic(t *testing.T) {
	pure := []string{"ring/token", "internal/model/record", "ring", "internal/cluster/paxos", "access"}
	banned := []string{"context", "net", "net/http", "os", "io/fs", "sync/atomic", "log/slog", "math/rand"}
	for _, f := range sources(t) {
		if f.test || !slices.Contains(pure, f.pkg) {
			continue
		}
		for _, path := range f.imports() {
			if slices.Contains(banned, path) {
				t.Errorf("%s: pure package %s imports %s", f.path, f.pkg, path)
			}
		}
	}
}

func isWithin(pkg, folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") }
