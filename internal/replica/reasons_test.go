package replica

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/diskfault"
)

func TestAStalledReplicaGivesItsReason(t *testing.T) {
	v := stallVerdict(func() error { return fmt.Errorf("sync: %w", diskfault.ErrHangs) })
	if v.Code != wire.Overloaded || v.Reason != wire.ReasonDiskHangs {
		t.Errorf("%+v", v)
	}
}
