package tidy

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// libraryOf says which packages may use which third-party library, by import
// path prefix. An empty list means any package.
var libraryOf = map[string][]string{
	"github.com/alecthomas/participle/v2":     {"internal/query/logql/syntax"},
	"github.com/prometheus/common/model":      {"internal/query/logql"},
	"github.com/prometheus/common/expfmt":     {"admin"},
	"github.com/buraksezer/consistent":        {"ring"},
	"github.com/cockroachdb/pebble/v2":        {"storage", "storage/internal/runs", "storage/internal/rebuild", "storage/internal/logfile"},
	"github.com/cockroachdb/pebble/v2/vfs":    {"storage", "storage/internal/runs", "storage/internal/rebuild", "storage/internal/logfile", "storage/internal/stopmark", "internal/diagnose/diskwatch"},
	"github.com/coder/websocket":              {"httpapi"},
	"github.com/hashicorp/memberlist":         {"membership"},
	"github.com/spf13/viper":                  {"config"},
	"go.yaml.in/yaml/v3":                      {"config"},
	"github.com/spf13/cobra":                  {"cmd/dunlin"},
	"github.com/spf13/pflag":                  {"config", "cmd/dunlin"},
	"github.com/klauspost/compress":           {"httpapi", "cql/wire", "client", "internal/input/textfile", "internal/backup/rowchunk", "internal/backup", "storage/internal/runs"},
	"github.com/minio/minio-go/v7":            {"internal/backup/objstore"},
	"github.com/minio/minlz":                  {"transport"},
	"gopkg.in/ini.v1":                         {"internal/backup/objstore"},
	"github.com/pierrec/lz4/v4":               {"cql/wire"},
	"github.com/HdrHistogram/hdrhistogram-go": {"internal/measure/latency"},
	"github.com/schollz/progressbar/v3":       {"cmd/dunlin"},
	"golang.org/x/crypto":                     {"access"},
	"golang.org/x/crypto/x509roots":           {"cmd/dunlin"},
	"golang.org/x/sys":                        {"cmd/dunlin", "internal/conc/elastic", "internal/measure/machine", "node", "storage"},
	"golang.org/x/term":                       {"cmd/dunlin"},
	"google.golang.org/protobuf":              {"httpapi"},
	"golang.org/x/text":                       {},
	"golang.org/x/sync":                       {},
	"github.com/cespare/xxhash/v2":            {"replica", "wire", "internal/query/round", "storage/internal/runs"},
	"github.com/google/uuid":                  {},
	"github.com/prometheus/client_golang":     {},
	"github.com/prometheus/client_model":      {"admin", "internal/measure/traffic", "internal/diagnose/diskwatch"},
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

// family is the listed package that a package is or belongs to.
func family(pkg string) (name string, known bool) {
	for name = pkg; name != "."; name = path.Dir(name) {
		if _, known := layerOf[name]; known {
			return name, true
		}
	}
	return "", false
}

func TestPackagesImportOnlyLowerLayers(t *testing.T) {
	for _, f := range sources(t) {
		own, known := family(f.pkg)
		if !known && len(f.ast.Decls) > 0 { // the comment of a group has no layer
			t.Errorf("%s: package %q is not in the table of layers: add it to layertable_test.go", f.path, f.pkg)
			continue
		}
		for _, imported := range f.imports() {
			other, inModule := strings.CutPrefix(imported, module+"/")
			if !inModule || f.test {
				continue
			}
			switch parent, ok := family(other); {
			case !ok:
				t.Errorf("%s: imports %s, which is not in the table of layers", f.path, other)
			case parent == own:
			case parent != other && (own != "node" || parent != "cql"): // node puts the parts of that door together
				t.Errorf("%s: imports %s, which is %s's own", f.path, other, parent)
			case layerOf[parent] >= layerOf[own]:
				t.Errorf("%s: package %s (layer %d) imports %s (layer %d)", f.path, f.pkg, layerOf[own], other, layerOf[parent])
			}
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
	own, _ := family(f.pkg)
	inTests := f.test || layerOf[own] == testLayer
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
	if len(users) > 0 && !slices.Contains(users, own) {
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
	pure := []string{"token", "record", "ring", "paxos", "access"}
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

// TestStoredFormatsAreApartFromQueries keeps an edit to the query language from changing what a
// node stores. The layers alone would allow that, since parts of internal/query lie below storage.
func TestStoredFormatsAreApartFromQueries(t *testing.T) {
	imports := map[string][]string{}
	for _, f := range sources(t) {
		for _, imported := range f.imports() {
			other, inModule := strings.CutPrefix(imported, module+"/")
			if inModule && !f.test {
				imports[f.pkg] = append(imports[f.pkg], other)
			}
		}
	}
	if len(imports["storage"]) == 0 {
		t.Fatal("package storage is missing")
	}
	for pkg := range imports {
		for reached, chain := range reachableFrom(pkg, imports) {
			switch {
			case isWithin(pkg, "storage") && isWithin(reached, "internal/query"):
				t.Errorf("%s: move what storage needs to internal/format", chain)
			case isWithin(pkg, "internal/format") && !isWithin(reached, "internal/format"):
				t.Errorf("%s: a stored format may depend only on internal/format", chain)
			}
		}
	}
}

// reachableFrom returns a package and all that it depends on, each with a shortest chain of imports.
func reachableFrom(start string, imports map[string][]string) map[string]string {
	chains := map[string]string{start: start}
	for queue := []string{start}; len(queue) > 0; queue = queue[1:] {
		for _, imported := range imports[queue[0]] {
			if chains[imported] == "" {
				chains[imported] = chains[queue[0]] + " imports " + imported
				queue = append(queue, imported)
			}
		}
	}
	return chains
}

func isWithin(pkg, folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") }
