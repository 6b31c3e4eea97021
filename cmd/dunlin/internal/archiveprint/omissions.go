package archiveprint

import (
	"errors"
	"io"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/archive"
)

// Omissions prints what a search or an export leaves out, and remembers whether there was anything.
type Omissions struct {
	found bool
}

// Options returns the options of a search that prints its plan and its omissions.
func (o *Omissions) Options(out io.Writer, allowGaps bool) archive.Options {
	return archive.Options{
		Now: time.Now(), AllowGaps: allowGaps,
		Planned: func(p archive.Plan) {
			o.found = o.found || len(p.Gaps) > 0
			PrintPlan(out, p)
		},
		Skipped: func(skipped []archive.Skipped) {
			o.found = o.found || len(skipped) > 0
			PrintSkipped(out, skipped)
		},
	}
}

// Err returns an error if a search has left out anything.
func (o *Omissions) Err() error {
	if o.found {
		return errors.New("the output is incomplete: it has all that the archive could supply")
	}
	return nil
}
