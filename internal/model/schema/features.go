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
// learn of the level first. After a release, raise OldestFeatureLevel and delete its gates.
type FeatureLevel int

// FeatureRelease09 allows the messages and formats that release 0.8 does not know.
const FeatureRelease09 FeatureLevel = 11

// OldestFeatureLevel is the level of the previous release. Below it a node serves nothing, and waits
// until all members can rise together. So no code needs a gate for this level or an earlier one.
const OldestFeatureLevel FeatureLevel = 10

// NewestFeatureLevel is the highest level that this binary supports.
func NewestFeatureLevel() FeatureLevel { return FeatureRelease09 }
