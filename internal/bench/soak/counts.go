package soak

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
)

const (
	countPause = 5 * time.Second
	// countEvents bounds the events of one query, so that its time does not grow with the run.
	countEvents  = 2_000_000
	countTimeout = 5 * time.Minute
)

// nextSeconds is the first part of some seconds of the run that has not expired, and fits one query.
func (l *ledger) nextSeconds(from, to int64) span {
	from = max(from, l.expiredSeconds())
	return span{from, min(to, from+countEvents/l.Plan.Rate)}
}

// nextFinalSeconds is nextSeconds for the final check. The seconds with unacknowledged batches get
// queries of their own: their count is a range, which would hide a surplus in the complete seconds.
func (l *ledger) nextFinalSeconds(from int64) span {
	if complete := l.nextSeconds(from, l.completeSeconds()); complete.length() > 0 {
		return complete
	}
	return l.nextSeconds(from, l.begunSeconds())
}

// countBounds returns how many events some seconds must have, and may have. The two are equal
// except at the end of a load that stopped with unacknowledged batches.
func (l *ledger) countBounds(seconds span) (least, most int64) {
	from := min(seconds.From*l.Plan.Rate, l.Plan.events())
	to := min(seconds.To*l.Plan.Rate, l.Plan.events())
	return l.acknowledgedBelow(to) - l.acknowledgedBelow(from), to - from
}

// followCounts counts each second soon after all its events were acknowledged.
func (r *run) followCounts(ctx context.Context) error {
	return every(ctx, countPause, func() error {
		seconds := view(r, func(l *ledger) span { return l.nextSeconds(l.Counted, l.completeSeconds()) })
		if seconds.length() == 0 {
			return nil
		}
		var got int64
		err := r.operate(ctx, queries, time.Now(), func() (err error) {
			got, err = r.count(ctx, seconds, r.plan.ReadLevel)
			return err
		})
		if err != nil {
			return err
		}
		judged, err := r.judgeCount(ctx, checkLiveCounts, seconds, got, forever)
		if judged {
			r.update(func(l *ledger) { l.Counted = seconds.To })
		}
		return err
	})
}

func (r *run) verifyCounts(ctx context.Context, done *atomic.Int64) error {
	for counted := int64(0); ; {
		seconds := view(r, func(l *ledger) span { return l.nextFinalSeconds(counted) })
		if seconds.length() == 0 {
			return nil
		}
		var got int64
		err := r.patiently(ctx, func() (err error) {
			got, err = r.count(ctx, seconds, r.promises.finalLevel)
			return err
		})
		if err != nil {
			return err
		}
		judged, err := r.judgeCount(ctx, checkCounts, seconds, got, r.cfg.Patience)
		if err != nil {
			return err
		}
		if judged {
			counted = seconds.To
			done.Add(got)
		}
	}
}

func (p *plan) countQuery(seconds span) (logql string, at time.Time) {
	logql = fmt.Sprintf(`sum(count_over_time({stream=~"%s.*"}[%ds]))`, p.prefix(), seconds.length())
	return logql, p.Start.Add(time.Duration(seconds.To) * time.Second)
}

func (r *run) count(ctx context.Context, seconds span, level string) (events int64, err error) {
	logql, at := r.plan.countQuery(seconds)
	all, err := r.client.QueryMetric(ctx, logql, client.QueryOptions{To: at, Level: level, Timeout: countTimeout})
	for _, series := range all {
		for _, point := range series.Points {
			events += int64(point.Value)
		}
	}
	return events, err
}

// judgeCount returns false if some of the seconds have expired meanwhile. The rest must then be counted again.
func (r *run) judgeCount(ctx context.Context, check string, seconds span, got int64, patience time.Duration) (judged bool, err error) {
	var least, most int64
	r.update(func(l *ledger) { least, most = l.countBounds(seconds) })
	logql, at := r.plan.countQuery(seconds)
	subject := func(want int64) string {
		return fmt.Sprintf("%s at %s is %d, not %d", logql, at.Format(time.RFC3339), got, want)
	}
	switch {
	case got > most:
		r.found(check, overcounted, got-most, subject(most))
	case got < least:
		err := r.refresh(ctx, patience)
		if err != nil || seconds.From < view(r, (*ledger).expiredSeconds) {
			return false, err
		}
		r.found(check, undercounted, least-got, subject(least))
	}
	r.countChecked(check, least)
	return true, nil
}
