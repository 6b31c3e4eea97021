package node

import (
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/sizelimit"
)

// newSizeLimiter builds what drops old windows early when disks fill.
func (n *Node) newSizeLimiter() *sizelimit.Limiter {
	return sizelimit.New(sizelimit.Env{
		Cluster: n.cluster, Catalog: n.catalog, Store: n.engine, Groups: n.consumers.Store,
		FS: n.env.FS, DataDir: n.cfg.DataDir, Space: n.space.Check, Temporary: n.sortSpace.Used,
		CleanedUp: func(v *schema.View) bool { return n.rebalance == nil || n.rebalance.CleanedUp(v) },
		Now:       n.wall.Now, Passed: n.fitness.Passed, Lag: n.fitness.Lag, LastedLag: n.fitness.LastedLag,
		Panics: n.panics, Logger: n.log, Registerer: n.env.Registry,
	})
}

func (n *Node) retentionReport() doctor.Retention {
	report := n.expirer.Report()
	report.OverLimit = n.sizeLimiter.Obstacles()
	report.LimitStopped = n.sizeLimiter.Stopped()
	return report
}
