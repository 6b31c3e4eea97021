package eventerase

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

func oldVersions(n int) string { return text.Count(n, "old version", "old versions") }

// bucketRemarks tells a preview what the search costs in a bucket, and what becomes of old versions.
func bucketRemarks(planned *backup.Erased) (remarks []string) {
	for _, class := range slices.Sorted(maps.Keys(planned.ChargedBytes)) {
		remarks = append(remarks, fmt.Sprintf("The search has read %s in the storage class %s, for which Amazon charges %s. Each run reads that again, also a dry run.",
			text.Bytes(uint64(planned.ChargedBytes[class])), class, objstore.ReadFee(class)))
	}
	if !planned.Versioned {
		return remarks
	}
	remark := "The bucket is versioned. The erasure removes the replaced files for good, once their replacements are verified."
	if planned.Versions > 0 {
		remark += fmt.Sprintf(" It also removes %s, with all other rows in them. A deleted backup that needs those can then no longer be recovered.", oldVersions(planned.Versions))
	}
	return append(remarks, remark)
}

// listKept has a line for each version, so that an operator can deal with each.
func listKept(kept []backup.KeptVersion) string {
	if len(kept) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nThe files in the location whose old versions stay, with the ids of those versions:")
	for _, k := range kept {
		id := k.ID
		if id == "" {
			id = "(unknown)"
		}
		fmt.Fprintf(&b, "\n  %s  %s", text.Plain(k.File), text.Plain(id))
	}
	return b.String()
}
