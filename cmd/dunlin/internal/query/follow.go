package query

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// followedOutput is the matchOutput of dunlin query --follow.
type followedOutput struct {
	*matchPrinter
	run      *queryRun
	progress *eventread.Progress
	notices  eventread.TailNotices
}

// printFollowed ends without an error at Ctrl-C.
func (r *queryRun) printFollowed(ctx context.Context, c *client.Client, out *bufio.Writer, progress *eventread.Progress) error {
	output := &followedOutput{matchPrinter: r.newPrinter(out), run: r, progress: progress}
	err := searchAndFollow(ctx, c, r.logql, r.options, output)
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return cmp.Or(err, output.flush())
}

// CaughtUp prints the remarks on the past.
func (o *followedOutput) CaughtUp(found int) error {
	err := o.flush()
	o.progress.Clear()
	remark := ""
	if found == 0 {
		remark = fmt.Sprintf("No events match since %s. Waiting for new ones.", text.Time(&o.run.options.From))
	}
	o.run.printRemarks(remark)
	return err
}

// Mark shows what has come.
func (o *followedOutput) Mark(m *client.Mark) error {
	err := o.flush()
	o.notices.Print(o.run.cmd.ErrOrStderr(), m)
	return err
}
