package backups

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup"
)

func TestPruneSaysThatVersionsStay(t *testing.T) {
	var out strings.Builder
	printPruned(&out, backup.Pruned{Removed: []string{"a"}, VersionedBytes: 2048})
	if !strings.Contains(out.String(), "freed nothing") || !strings.Contains(out.String(), "NoncurrentVersionExpiration") {
		t.Error(&out)
	}
}
