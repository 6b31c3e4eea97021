package node

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

// noteAcceptedLogs tells the running erasures of a start without some records. The flag stays set after its
// start, so a clean stop shows that no log was damaged.
func noteAcceptedLogs(accepted []string, engine *storage.Engine, v *schema.View) error {
	if len(accepted) == 0 || engine.StoppedCleanly() {
		return nil
	}
	if err := erasures.NoteAcceptedLog(engine.Meta(), v); err != nil {
		return fmt.Errorf("record that a damaged log may have had the deletes of erasures: %w", err)
	}
	return nil
}

// newFinisher builds what finishes erasures without their clients.
func (n *Node) newFinisher() (*erasures.Finisher, error) {
	return erasures.New(erasures.Env{
		Self: n.catalog.Self(), View: n.catalog.View, Meta: n.engine.Meta(), Survey: n.survey, Groups: n.consumers.Store,
		Coordinator: n.coordinator, MaxSkew: n.cfg.Clock.MaxSkew, Ask: n.transport.ControlTo, Panics: n.panics,
		Crashed: !n.engine.StoppedCleanly(),
		Completeness: func() schema.Completeness {
			if d := n.catalog.Document(); d != nil {
				return d.Events
			}
			return schema.Completeness{}
		},
	})
}
