package query

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/internal/logql"
)

const (
	someLogs  = `{stream="a"}`
	someCount = `sum(count_over_time({stream="a"}[5m]))/sum(count_over_time({stream="b"}[1h]))`
)

func TestQueryRemarks(t *testing.T) {
	query, err := logql.Parse(`sum(count_over_time({stream="a"}[1d]))`)
	if err != nil {
		t.Fatal(err)
	}
	for until, want := range map[string]bool{"2026-03-16": false, "2026-03-16T05:00Z": true} {
		f := queryFlags{since: "2026-03-14", until: until, order: "asc", timeout: time.Second}
		o, err := f.options(query, func(flag string) bool { return flag == "since" }, time.Now())
		if remark := f.earlyStart(query, o); err != nil || (remark != "") != want {
			t.Errorf("%s: %q, %v", until, remark, err)
		}
	}
}

func TestQueryAbandonsAFullPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, pipe := io.Pipe()
		defer unread.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w, release := newInterruptibleWriter(ctx, pipe)
		defer release()
		if _, err := w.Write([]byte("x")); err == nil || ctx.Err() == nil {
			t.Errorf("write: %v, context: %v", err, ctx.Err())
		}
	})
}

func TestQueryTimes(t *testing.T) {
	now := time.Date(2026, 3, 14, 6, 2, 30, 0, time.UTC)
	for _, tc := range []struct{ query, flags, want string }{
		{someLogs, "", "05:02:30 06:02:30 0s"},
		{someLogs, "--until 2026-03-14T03:00:00Z", "02:00:00 03:00:00 0s"},
		{someLogs, "--since 2026-03-14 --tz -01:00", "01:00:00 06:02:30 0s"},
		{someCount, "", "05:02:30 06:02:30 0s"},
		{someCount, "--step 1m", "05:03:30 06:02:30 1m0s"},
		{someCount, "--since 2026-03-14", "00:02:30 06:02:30 5m0s"},
		{someCount, "--since 2026-03-14 --until 2026-03-14T00:12:00Z", "00:02:00 00:12:00 5m0s"},
		{someCount, "--since 2026-03-14 --until 2026-03-14T00:12:00Z --step 1h", "00:12:00 00:12:00 1h0m0s"},
	} {
		var f queryFlags
		cmd := &cobra.Command{}
		f.add(cmd)
		query, err := logql.Parse(tc.query)
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.ParseFlags(strings.Fields(tc.flags)); err != nil {
			t.Fatal(err)
		}
		o, err := f.options(query, cmd.Flags().Changed, now)
		got := fmt.Sprint(o.From.UTC().Format(time.TimeOnly), " ", o.To.UTC().Format(time.TimeOnly), " ", o.Step)
		if err != nil || got != tc.want {
			t.Errorf("%s %s: %s, %v, want %s", tc.query, tc.flags, got, err, tc.want)
		}
	}
}
