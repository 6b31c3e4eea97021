package main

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
