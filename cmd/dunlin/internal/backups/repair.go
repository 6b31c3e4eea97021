package backups

import (
	"fmt"
	"io"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
)

// exitUnrepaired says that a backup is complete, and that earlier ones stay damaged. After a 1, a
// scheduler would repeat the job, which would check other files, succeed, and hide the failure.
const exitUnrepaired = 5

// reportRepairs names the files that a backup has repaired, and fails if it has left any damaged.
func reportRepairs(loud io.Writer, location string, scrubbed backup.Scrubbed) error {
	if len(scrubbed.Repaired) > 0 {
		fmt.Fprintf(loud, "Warning: this backup has repaired %s in %s. Check that disk.%s\n",
			text.Count(len(scrubbed.Repaired), "damaged file", "damaged files"), location, indentFirst(scrubbed.Repaired))
	}
	if len(scrubbed.Unrepaired) == 0 {
		return nil
	}
	return cli.WithExitCode(exitUnrepaired, cli.Reported(fmt.Errorf("backup create: the new backup is complete, but it cannot repair %s of earlier backups in %s:%s\n"+
		`Check that disk, and put intact copies back. "dunlin backup verify" lists the backups that need them`,
		text.Count(len(scrubbed.Unrepaired), "damaged file", "damaged files"), location, indentFirst(scrubbed.Unrepaired))))
}

// indentFirst puts the first few lines below a message.
func indentFirst(lines []string) string {
	const most = 10
	var b strings.Builder
	for _, line := range lines[:min(len(lines), most)] {
		b.WriteString("\n  " + text.Plain(line))
	}
	if len(lines) > most {
		fmt.Fprintf(&b, "\n  and %d more", len(lines)-most)
	}
	return b.String()
}
