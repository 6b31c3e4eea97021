package node

import (
	"log/slog"

	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

// noteCrashInErasures lets the start go on after an error: the Finisher marks the same erasures, only later.
func noteCrashInErasures(engine *storage.Engine, v *schema.View, log *slog.Logger) {
	if engine.StoppedCleanly() {
		return
	}
	if err := erasures.NoteCrash(engine.Meta(), v); err != nil {
		log.Warn("could not record that the crash may have lost the deletes of running erasures", "error", err)
	}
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
