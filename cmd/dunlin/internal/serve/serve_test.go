package serve

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/storage"
)

func TestOnlyDamageGetsTheAdviceToRescue(t *testing.T) {
	damage := errors.Join(fmt.Errorf("replica: load: %w", storage.ErrCorrupt), nil)
	if got := adviseOnDamage(damage, "/my data").Error(); !strings.Contains(got, "--from-data-dir '/my data' --rescue") {
		t.Errorf("damage: %s", got)
	}
	if got := adviseOnDamage(storage.ErrInUse, "/data").Error(); got != storage.ErrInUse.Error() {
		t.Errorf("a directory in use: %s", got)
	}
}

// refusedLog is the error of a start that a flag would overrule.
type refusedLog struct{}

func (refusedLog) Error() string { return "refused" }

func (refusedLog) Unwrap() []error {
	return []error{storage.ErrCorrupt, &storage.DamagedLogsError{Logs: []string{"rows/7.log", "rows/9.log"}}}
}

func TestTheFlagForADamagedLogIsAdvisedBeforeARescue(t *testing.T) {
	got := adviseOnDamage(refusedLog{}, "/data").Error()
	_, rest, _ := strings.Cut(got, `"--accept-damaged-log rows/7.log --accept-damaged-log rows/9.log"`)
	if !strings.Contains(rest, "--from-data-dir /data --rescue") {
		t.Error(got)
	}
}
