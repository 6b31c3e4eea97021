package query

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

// scaleFactor is how many times more events the large store has.
const scaleFactor = 10

// measureScale compares a node that has more events with the usual one, first with warm caches.
func (b *bench) measureScale(ctx context.Context) error {
	stores := []*store{b.largeStore(), b.singleStore(b.data[0])}
	sides := []string{fmt.Sprint(scaleFactor, "×"), "1×"}
	warm := b.newTable("CPU with more events, ms", b.data[0], sides...)
	coldCPU := b.newTable("CPU with cold caches, ms", b.data[0], sides...)
	coldWall := b.newTable("Latency with cold caches, ms", b.data[0], sides...)
	many, few := b.questions(stores[0].data), b.questions(stores[1].data)
	return withSystems(ctx, stores, func(systems []system) error {
		nodes := [2]dunlin{systems[0].(dunlin), systems[1].(dunlin)}
		for i, q := range many {
			b.compare(ctx, warm, q.title, questionTurn(nodes[0], q), questionTurn(nodes[1], few[i]))
			if err := b.profile(ctx, "large", nodes[0], q); err != nil {
				return err
			}
		}
		if b.coldRounds == 0 {
			return nil
		}
		for i, q := range many {
			cpu, wall, err := b.askCold(ctx, nodes, [2]question{q, few[i]})
			b.record(ctx, coldCPU, row{q.title, cpu}, err)
			if err == nil {
				coldWall.rows = append(coldWall.rows, row{title: q.title, sides: wall})
			}
		}
		return nil
	})
}

// askCold asks each node its question once after each restart. The results are by node and round.
func (b *bench) askCold(ctx context.Context, nodes [2]dunlin, questions [2]question) (cpu, wall [][]float64, _ error) {
	cpu, wall = make([][]float64, len(nodes)), make([][]float64, len(nodes))
	for range b.coldRounds {
		var restarts errgroup.Group
		for _, node := range nodes {
			restarts.Go(func() error { return node.chill(ctx) })
		}
		if err := restarts.Wait(); err != nil {
			return nil, nil, err
		}
		for i, node := range nodes {
			began := time.Now()
			cost, err := questionTurn(node, questions[i])(ctx, 0)
			if err != nil {
				return nil, nil, err
			}
			cpu[i] = append(cpu[i], cost)
			wall[i] = append(wall[i], milliseconds(time.Since(began)))
		}
	}
	return cpu, wall, nil
}
