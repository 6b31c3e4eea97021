package eventread

import "time"

// LongestQuery is the longest timeout that nodes accept. A command can afford it, because a query
// ends when its client leaves.
const LongestQuery = time.Hour

// TailLevel is the default level of a tail, which covers the writes of every datacenter.
const TailLevel = "each_quorum"
