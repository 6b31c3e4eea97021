package node

import (
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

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
