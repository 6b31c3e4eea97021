// Package protocol has the messages between the backup commands and a node. All routes are on the
// admin port, for administrators. A backup uses two:
//
//	POST /v1/backup/catalog    CatalogRequest → Catalog: the schema, the users, the members
//	POST /v1/backup/segments   Request → Response: the next segment of a table
//
// A restore uses the others:
//
//	POST /v1/restore/plan      RestoreRequest → RestorePlan: what the restore would do
//	POST /v1/restore/begin     RestoreRequest → RestorePlan: creates the offline tables
//	POST /v1/restore/rows      a batch of records to store
//	POST /v1/restore/erase     EraseRequest: deletes stored events that have been erased since
//	POST /v1/restore/probe     ProbeRequest → ChecksumResponse: reads one row back
//	POST /v1/restore/checksum  ChecksumRequest → ChecksumResponse: reads a span of tokens back
//	POST /v1/restore/finish    RestoreRequest → RestoreResult: gives the tables their names
//	POST /v1/restore/abort     AbortRequest: removes what the restore has created
//
// The package is pure: no I/O, no clock, no goroutine.
package protocol

// The routes of a backup.
const (
	CatalogPath  = "/v1/backup/catalog"
	SegmentsPath = "/v1/backup/segments"
)
