package node

import "time"

// drain keeps serving for Config.ShutdownDelay after the node has stopped being ready. A load
// balancer learns of that only with its next checks, and sends requests until then.
func (n *Node) drain(g *group) {
	if n.cfg.ShutdownDelay == 0 || g.hasFailed() {
		return
	}
	n.log.Info("draining: not ready, but serving until shutdown.delay is over; a second signal skips it", "delay", n.cfg.ShutdownDelay)
	n.frontends.api.Drain()
	over := time.NewTimer(n.cfg.ShutdownDelay)
	defer over.Stop()
	select {
	case <-over.C:
	case <-g.failed:
	case <-n.env.SkipDelay:
		n.log.Info("skipping the rest of shutdown.delay")
	}
}
