package query

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// measureQuorum compares two levels on three nodes.
func (b *bench) measureQuorum(ctx context.Context) error {
	s := b.clusterStore()
	t := b.newTable("CPU of three nodes, ms", s.data, "quorum", "one")
	questions := b.questions(s.data)
	return withSystems(ctx, []*store{s}, func(systems []system) error {
		one := systems[0].(dunlin)
		quorum := one
		quorum.level = "quorum"
		note, err := awaitConfirmed(ctx, quorum, questions[0])
		if err != nil {
			return err
		}
		t.notes = append(t.notes, note)
		for _, q := range questions {
			b.compare(ctx, t, q.title, questionTurn(quorum, q), questionTurn(one, q))
			err = errors.Join(err, b.profile(ctx, "quorum", quorum, q))
		}
		return err
	})
}

// awaitConfirmed repeats a question until no round of it needs a second replica's scan. After a
// start, anti-entropy first has to show that the replicas are equal. The note says how long that took.
func awaitConfirmed(ctx context.Context, d dunlin, q question) (note string, _ error) {
	const limit, pause = time.Minute, 2 * time.Second
	began := time.Now()
	for {
		before, err := d.Metrics(ctx)
		if err != nil {
			return "", err
		}
		if err := askAndCheck(ctx, d, q); err != nil {
			return "", err
		}
		after, err := d.Metrics(ctx)
		if err != nil {
			return "", err
		}
		added := func(name string) float64 { return after[name] - before[name] }
		rounds, confirmed := added("dunlin_coordinator_query_rounds_total"), added("dunlin_coordinator_query_confirmed_rounds_total")
		if waited := time.Since(began); confirmed == rounds || waited > limit {
			note = fmt.Sprintf("%.0f s after the first query, %.0f of a query's %.0f rounds needed only one replica's scan.", waited.Seconds(), confirmed, rounds)
			return note, awaitIdle(ctx, d, 500*time.Millisecond)
		}
		if err := servers.Sleep(ctx, pause); err != nil {
			return "", err
		}
	}
}
