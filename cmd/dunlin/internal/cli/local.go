package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

const dataDirVariable = "DUNLIN_DATA_DIR"

// packagedDataDir is the data directory of a node that a package has installed.
const packagedDataDir = "/var/lib/dunlin"

// localAdvice says how to reach a node on this machine, which may have its data in dir.
func localAdvice(dir string) string {
	if _, err := client.ReadLocal(dir); errors.Is(err, os.ErrPermission) {
		return fmt.Sprintf("This account cannot read %s. For the node on this machine, run the command as its account: sudo -u dunlin dunlin …", dir)
	}
	return "For a node on this machine, you can also give its --data-dir."
}

// findLocal looks where data directories usually are, for the node at a URL or else for the
// first one: a key goes to no other than its own node. Of two at one address the later one runs.
func findLocal(url string) (found client.Local) {
	here, _ := filepath.Glob("dunlin-dev/n*") // the pattern is valid
	// Anybody may have put one into a directory such as /tmp, to be sent passwords.
	here = slices.DeleteFunc(append([]string{"dunlin-data"}, here...), foreign)
	if dir := os.Getenv(dataDirVariable); dir != "" {
		here = []string{dir}
	}
	for _, dir := range append(here, packagedDataDir) {
		l, err := client.ReadLocal(dir)
		if url = cmp.Or(url, l.URL); err == nil && samePort(l.URL, url) && l.Started.After(found.Started) {
			found = l
		}
	}
	return found
}

func samePort(a, b string) bool {
	port := strings.NewReplacer("https://", "", "http://", "", "localhost:", "127.0.0.1:").Replace
	return port(strings.TrimSuffix(a, "/")) == port(strings.TrimSuffix(b, "/"))
}
