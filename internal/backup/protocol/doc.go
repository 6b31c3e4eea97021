// Package protocol has the messages by which "dunlin backup create" reads a cluster. Both
// routes are on the admin port, for administrators:
//
//	POST /v1/backup/catalog    CatalogRequest → Catalog: the schema, the users, the members
//	POST /v1/backup/segments   Request → Response: the next segment of a table
//
// The package is pure: no I/O, no clock, no goroutine.
package protocol

// The paths of the routes.
const (
	CatalogPath  = "/v1/backup/catalog"
	SegmentsPath = "/v1/backup/segments"
)
