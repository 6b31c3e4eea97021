package backup

// Progress says how far a backup, a restore, an export or a check has come.
type Progress struct {
	Step string // what is being worked on, such as a table's name
	// Done of Total is the share of the work that is finished, in any unit. Total may be an
	// estimate, and is 0 if there is none.
	Done, Total int64
	Rows, Bytes int64 // so far
}
