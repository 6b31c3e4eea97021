package health

import (
	"cmp"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// notReported fills the cells of a member that is down.
const notReported = "?"

// printNodes prints what each member says about itself.
func printNodes(out io.Writer, members []admin.Member) error {
	var rows [][]string
	for _, m := range members {
		version := cmp.Or(m.Version, notReported)
		uptime, ready, stored, free := notReported, notReported, notReported, notReported
		if m.Ready != nil {
			uptime = text.Seconds(m.UptimeSeconds)
			ready = yesNo(*m.Ready)
		}
		if m.Disk != nil {
			stored = text.Bytes(m.Disk.StoredBytes)
		}
		if m.Disk != nil && m.Disk.TotalBytes > 0 {
			free = fmt.Sprintf("%s (%.0f%%)", text.Bytes(m.Disk.FreeBytes), 100*float64(m.Disk.FreeBytes)/float64(m.Disk.TotalBytes))
		}
		rows = append(rows, []string{text.Short(m.ID), version, uptime, ready, stored, free, hintCountText(m.HintsPending), hintCountText(m.HintsHeld)})
	}
	return text.Table(out, []string{"NODE", "VERSION", "UP", "READY", "DATA", "DISK FREE", "HINTS PENDING", "HINTS HELD"}, rows)
}

func hintCountText(c *admin.HintCount) string {
	switch {
	case c == nil:
		return notReported
	case c.Hints == 0:
		return "0"
	}
	return fmt.Sprintf("%d (%s)", c.Hints, text.Bytes(uint64(c.Bytes)))
}
