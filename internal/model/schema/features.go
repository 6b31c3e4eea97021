package schema

// FeatureLevel says which formats every member of a cluster can read. A node writes a new
// format, to its disk or to a peer, only once the cluster has reached that format's level, so
// that releases can run side by side during a rolling upgrade.
//
// The level is part of the catalog. It rises when all members report that they support a
// higher one, and never falls: from then on, older releases are refused.
//
// To change a format, add a level, make it NewestFeatureLevel, and write the new format only
// where View.Features has reached it. Read the new format at any level, since a peer may
// learn of the level first.
type FeatureLevel int

// The feature levels.
const (
	// FeatureBase is the level of a cluster that may have members without CQL.
	FeatureBase FeatureLevel = 0
	// FeatureCQL is the level of release 0.2. It is what Upgraded reports.
	FeatureCQL FeatureLevel = 1
	// FeatureLargeRows is the first level after release 0.2. It allows rows of 16 MiB.
	FeatureLargeRows FeatureLevel = 2
	// FeatureOfflineTables allows tables without a name for clients, which restores fill and
	// which let DROP and TRUNCATE be undone.
	FeatureOfflineTables FeatureLevel = 3
	// FeatureSustainedIngest allows sealed runs on disk, and anti-entropy that compares only
	// what has arrived since the last comparison.
	FeatureSustainedIngest FeatureLevel = 4
	// FeatureConditionalWrites allows Paxos state among a table's rows, and the requests that use it.
	FeatureConditionalWrites FeatureLevel = 5
	// FeatureCounters allows counter columns. It is the same level.
	FeatureCounters = FeatureConditionalWrites
	// FeatureIndexes allows secondary indexes. It is the same level.
	FeatureIndexes = FeatureConditionalWrites
	// FeatureReopenedWindows is the first level after release 0.3. It allows a table's retention
	// cutoff to move back.
	FeatureReopenedWindows FeatureLevel = 6
	// FeatureQueries allows the requests with which replicas search and count events. It is the same level.
	FeatureQueries = FeatureReopenedWindows
	// FeatureMerges has tombstones kept for merging a truncated table's rows back. It is the same level.
	FeatureMerges = FeatureReopenedWindows
	// FeatureUserLimits allows a write rate limit for each user. It is the same level.
	FeatureUserLimits = FeatureReopenedWindows
	// FeatureConsumerGroups allows consumer groups: a worker would take an older node's 404 for a
	// dropped group. It is the same level.
	FeatureConsumerGroups = FeatureReopenedWindows
	// FeatureStreamRetention allows retention rules for stream prefixes. It is the same level.
	FeatureStreamRetention = FeatureReopenedWindows
	// FeatureQueuedReplication allows changes of replication that wait in the catalog. It is the same level.
	FeatureQueuedReplication = FeatureReopenedWindows
	// FeatureExtendedRuns allows directory format 5, and the requests that use it. It is the same level.
	FeatureExtendedRuns = FeatureReopenedWindows
	// FeatureSkippingBackups allows scans that sum up windows or leave them out. It is the same level.
	FeatureSkippingBackups = FeatureReopenedWindows
	// FeatureGroupReports is the first level after release 0.4. It allows the fields of a consumer
	// group's row that 0.4 would drop, such as stalls, and a tail's cursors with more than four spans.
	FeatureGroupReports FeatureLevel = 7
	// FeatureQueryRules2 allows the second version of the query language, in which replicas match
	// and count some events differently. It is the same level.
	FeatureQueryRules2 = FeatureGroupReports
	// FeatureLabelSets allows pushes from Loki's shippers, whose tenants older queries cannot keep apart.
	// It is the same level.
	FeatureLabelSets = FeatureGroupReports
	// FeatureSynopses allows directory format 6, in which sealed events have synopses. It is the same level.
	FeatureSynopses = FeatureGroupReports
	// FeatureCompression is the first level after release 0.5. It allows compressed messages between nodes.
	FeatureCompression FeatureLevel = 8
	// FeatureLagReports lets a replica tell a peer that it is behind, beside its sums. It is the same level.
	FeatureLagReports = FeatureCompression
	// FeatureQueryRules3 allows the third version of the query language, in which replicas count pushed lines
	// by their nanoseconds, and find more of their labels. It is the same level.
	FeatureQueryRules3 = FeatureCompression
	// FeatureSizeLimits allows retention by size. It is the same level.
	FeatureSizeLimits = FeatureCompression
	// FeatureCompleteness has the catalog record since when dunlin.events is complete. It is the same level.
	FeatureCompleteness = FeatureCompression
	// FeatureFarPeers lets a request for packs name the size of its page, and gives a distant peer more
	// anti-entropy sessions. It is the same level.
	FeatureFarPeers = FeatureCompression
	// FeatureEventErasure allows the requests with which members search and check an erasure by a query. It is
	// the same level.
	FeatureEventErasure = FeatureCompression
	// FeatureLoggedRows allows directory format 7, in which unsealed rows stay in the write-ahead log. It is
	// the same level.
	FeatureLoggedRows = FeatureCompression
	// FeatureFastLines allows version 2 of synopses in that format, and the listings and calls with which
	// a query finds a field of pushed lines by its words. It is the same level.
	FeatureFastLines = FeatureLoggedRows
	// FeatureGroupFailures lets a consumer group's row keep budgets of dead letters, and its workers' crashes.
	// It is the same level.
	FeatureGroupFailures = FeatureCompression
	// FeatureGroupPauses is the first level after release 0.6. It lets a consumer group's row keep a pause,
	// and the names of its dead-letter streams.
	FeatureGroupPauses FeatureLevel = 9
	// FeatureSyncedPositions lets responses say how far their node has synced its rows. It is the same level.
	FeatureSyncedPositions = FeatureGroupPauses
	// FeatureWriteOrder is the first level after release 0.7. It lets a replica's acknowledgement name a
	// newer timestamp that the replica holds.
	FeatureWriteOrder FeatureLevel = 10
	// FeatureErasureTimestamps lets a node ask all members for the timestamp of an erasure. It is the same level.
	FeatureErasureTimestamps = FeatureWriteOrder
	// FeatureRestrictedAppends allows rows with versions that replace nothing. It is the same level.
	FeatureRestrictedAppends = FeatureWriteOrder
	// FeatureMonitorPermission lets the catalog's users have the permission to read metrics. It is the same level.
	FeatureMonitorPermission = FeatureWriteOrder
)

// OldestFeatureLevel is the level of the previous release. Below it a node serves nothing, and waits
// until all members can rise together. So no code needs a gate for this level or an earlier one.
const OldestFeatureLevel FeatureLevel = 9

// NewestFeatureLevel is the highest level that this binary supports. It is not a constant,
// because it changes between releases and exported constants do not.
func NewestFeatureLevel() FeatureLevel { return FeatureWriteOrder }
