package query

import (
	"context"
	"errors"
	"slices"
)

// lineStores returns the stores of the pushed lines: Dunlin's, and then those of -against and -release.
func (b *bench) lineStores() []*store {
	stores := []*store{b.dunlinStore("dunlin", b.lines, b.dunlin, b.hosts(linesHost, 1))}
	if b.baseline != "" {
		stores = append(stores, b.dunlinStore("baseline", b.lines, b.baseline, b.hosts(linesHost+1, 1)))
	}
	if b.release != "" {
		stores = append(stores, b.dunlinStore("release", b.lines, b.release, b.hosts(linesHost+2, 1)))
	}
	return stores
}

// measureLines compares searches by a field with those by text, and the other questions with another binary.
func (b *bench) measureLines(ctx context.Context) error {
	stores := b.lineStores()
	last := len(stores) - 1
	fields := b.newTable("CPU, ms", b.lines, "by a field", "with |=")
	others := b.newTable("CPU against "+stores[last].program+", ms", b.lines, "Dunlin", stores[last].name)
	return withSystems(ctx, stores, func(systems []system) (err error) {
		if b.baseline != "" {
			_, err = b.newTable("Against "+b.baseline, b.lines, "Dunlin", "baseline").addLoadCosts(stores[:2], systems[:2])
		}
		ours := systems[0].(dunlin)
		for _, q := range b.lines.lineQuestions() {
			if !slices.Contains(b.questionNames, q.name) {
				continue
			}
			if q.asText != nil {
				b.compare(ctx, fields, q.title, q.turn(ours), q.asText.turn(ours))
			} else {
				b.compare(ctx, others, q.title, q.turn(ours), q.turn(systems[last].(dunlin)))
			}
			err = errors.Join(err, b.profileTurn(ctx, "pushed-"+q.name, ours, q.turn(ours)))
		}
		return err
	})
}

func (q *lineQuestion) turn(d dunlin) turn {
	q.truth() // so that no turn waits for it
	return cpuTurn(d, func(ctx context.Context) error {
		body, err := d.askLoki(ctx, q.request)
		if err != nil {
			return err
		}
		got, err := q.parse(body)
		if err != nil {
			return err
		}
		return q.check(got)
	})
}
