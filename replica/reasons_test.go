package replica

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/diagnose/diskfault"
	"github.com/dunlindb/dunlin/wire"
)

func TestAStalledReplicaGivesItsReason(t *testing.T) {
	v := stallVerdict(func() error { return fmt.Errorf("sync: %w", diskfault.ErrHangs) })
	if v.Code != wire.Overloaded || v.Reason != wire.ReasonDiskHangs {
		t.Errorf("%+v", v)
	}
}
