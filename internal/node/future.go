package node

import "context"

// watchFuture looks for stored timestamps in the future, which a node that distrusts its clock cannot tell.
func (n *Node) watchFuture(ctx context.Context) (idle bool, err error) {
	if n.fitness.Fault() != nil {
		return true, nil
	}
	return n.replica.Future.Step(ctx)
}
