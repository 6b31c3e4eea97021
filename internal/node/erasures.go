package node

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

// noteAcceptedLogs tells the running erasures of a start without some records. It must precede replica.New,
// after which the engine forgets those logs.
func noteAcceptedLogs(engine *storage.Engine) error {
	if logs, err := engine.AcceptedLogs(); err != nil || len(logs) == 0 {
		return err
	}
	if err := erasures.NoteAcceptedLog(engine.Meta()); err != nil {
		return fmt.Errorf("record that a damaged log may have had the deletes of erasures: %w", err)
	}
	return nil
}

// newFinisher builds what finishes erasures without their clients.
func (n *Node) newFinisher() (*erasures.Finisher, error) {
	return erasures.New(erasures.Env{
		Cluster: n.cluster, Meta: n.engine.Meta(), Survey: n.survey, Groups: n.consumers.Store,
		Coordinator: n.coordinator, MaxSkew: n.cfg.Clock.MaxSkew, Panics: n.panics,
		Completeness: func() schema.Completeness {
			if d := n.catalog.Document(); d != nil {
				return d.Events
			}
			return schema.Completeness{}
		},
	})
}

// runningErasures describes the running erasures for the doctor.
func (n *Node) runningErasures() doctor.Erasures {
	running := n.erasures.Running()
	if len(running) == 0 {
		return doctor.Erasures{}
	}
	oldest := running[0]
	gc := n.cfg.AntiEntropy
	report := doctor.Erasures{
		Running: len(running), At: int64(oldest.At), Age: max(0, n.wall.Now().Sub(oldest.Submitted.Time())),
		Usual: 3*gc.PurgeLag + gc.PurgePace,
	}
	for _, w := range oldest.Waiting {
		report.Waiting = append(report.Waiting, doctor.ErasureWait{Node: w.Node, Reason: w.Why})
	}
	return report
}
