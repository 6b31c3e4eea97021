package antientropy

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestAcceptTimeWaitsAtTheCeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := hlc.New(time.Now, 0, 5*time.Second)
		if _, err := acceptTime(t.Context(), clock); !errors.Is(err, hlc.ErrCeiling) {
			t.Errorf("nobody raises the ceiling: %v", err)
		}
		time.AfterFunc(ceilingWait/2, func() { clock.Raise(hlc.FromTime(time.Now().Add(time.Second))) })
		if at, err := acceptTime(t.Context(), clock); err != nil || at < hlc.FromTime(time.Now()) {
			t.Errorf("the ceiling is raised meanwhile: %v, %v", at, err)
		}
	})
}
