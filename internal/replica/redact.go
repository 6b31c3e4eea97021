package replica

import "regexp"

// fileNumber matches the number of a store's file. Timestamps in microseconds are longer.
var fileNumber = regexp.MustCompile(`\b\d{13,14}\b`)

// forClient returns the text of a storage error without file numbers. The number of a table file is close to
// that of the log, and a writer who knows the log's number can store a value that imitates its records (ADR 77).
func forClient(err error) string { return fileNumber.ReplaceAllLiteralString(err.Error(), "*") }
