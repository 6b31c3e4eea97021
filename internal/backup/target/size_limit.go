package target

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// sizeLimitNotes says what becomes of the size limits of a backup's table, and of the table that has
// its name, which may be nil. A restore sets no limit: the backup's was chosen for other disks.
func sizeLimitNotes(holder, backup *schema.Table) []string {
	switch {
	case holder != nil && holder.SizeLimit.IsSet():
		return []string{fmt.Sprintf("the restore suspends the size limit of %s, which would drop restored rows first; to set it again: %s",
			holder.FullName(), doctor.SizeLimitCommand(holder))}
	case backup.SizeLimit.IsSet():
		return []string{fmt.Sprintf("%s does not take the backup's size limit; to set it: %s", backup.FullName(), doctor.SizeLimitCommand(backup))}
	}
	return nil
}
