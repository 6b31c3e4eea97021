package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryfollow"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// followedOutput is the queryfollow.Output of dunlin query --follow.
type followedOutput struct {
	*matchPrinter
	run      *queryRun
	progress *queryProgress
	delays   follower // says which ranges are delayed, as for dunlin event tail
}

// printFollowed ends without an error at Ctrl-C.
func (r *queryRun) printFollowed(ctx context.Context, c *client.Client, out *bufio.Writer, progress *queryProgress) error {
	output := &followedOutput{matchPrinter: r.newPrinter(out), run: r, progress: progress, delays: follower{loud: r.cmd.ErrOrStderr()}}
	err := queryfollow.Run(ctx, c, r.logql, r.options, output)
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return cmp.Or(err, output.flush())
}

// CaughtUp prints the remarks on the past.
func (o *followedOutput) CaughtUp(found int) error {
	err := o.flush()
	o.progress.clear()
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
	o.delays.say(m.Waiting)
	o.delays.warnOfUncovered(m.Uncovered)
	return err
}
