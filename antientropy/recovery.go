package antientropy

// CountRecoveryLoss adds ranges that a recovery has left without a replica to the metric of lost
// ranges. Status does not count them: it reports only the damage that this node has found.
func (a *AntiEntropy) CountRecoveryLoss(ranges int) { a.metrics.lost.Add(float64(ranges)) }
