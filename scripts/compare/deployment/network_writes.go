package deployment

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// measureZones compares writes among three nodes.
func measureZones(ctx context.Context, o *options) error {
	return compareLinked(ctx, o, "Three nodes that are 2 ms apart", zoneRoundTrip, zoneRoundTrip, func(r *rivals) error {
		if err := r.inTurns(ctx, 1, roundTripTo(1)); err != nil {
			return err
		}
		if err := r.inTurns(ctx, o.rounds, loneAppends(o.network.turn/4)); err != nil {
			return err
		}
		return r.inTurns(ctx, o.rounds, topRate("quorum", o.network.turn))
	})
}

// loneAppends has one client append one event at a time.
func loneAppends(length time.Duration) turn {
	return func(ctx context.Context, c *linked) ([]figure, error) {
		var number int64
		result := loop.Schedule{Callers: 1, Length: length}.Measure(ctx, func(ctx context.Context) error {
			number++
			return c.post(ctx, 0, "quorum", eventgen.Scattered(2).AppendLine(nil, number, time.Now()))
		})
		return []figure{{"Median of a lone append at `quorum`, ms", milliseconds(result.Percentile(50))}}, result.Err
	}
}

func topRate(level string, length time.Duration) turn {
	return func(ctx context.Context, c *linked) ([]figure, error) {
		rate, err := c.write(ctx, loop.Schedule{Length: length}, nearNodes, level)
		return []figure{{fmt.Sprintf("Batches at `%s`, events a second", level), rate}}, err
	}
}

// backlog writes at the top rate without a rest, and looks twice at what the far node has yet to get.
func backlog(length time.Duration) turn {
	return func(ctx context.Context, c *linked) (figures []figure, err error) {
		before, err := c.Metrics(ctx)
		if err != nil {
			return nil, err
		}
		began := time.Now()
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() error {
			_, err := c.write(ctx, loop.Schedule{Length: length}, nearNodes, "local_quorum")
			return err
		})
		group.Go(func() error {
			for _, percent := range []time.Duration{30, 90} {
				if err := servers.Sleep(ctx, time.Until(began.Add(length*percent/100))); err != nil {
					return err
				}
				now, err := c.Metrics(ctx)
				if err != nil {
					return err
				}
				after := fmt.Sprintf(" after %.1f s at that rate", (length * percent / 100).Seconds())
				const hinted = "dunlin_hinted_kept_rows_total"
				figures = append(figures,
					figure{"Unanswered requests" + after + ", MB", now["dunlin_transport_peer_queue_bytes"] / 1e6},
					figure{"Hinted events" + after, now[hinted] - before[hinted]})
			}
			return nil
		})
		err = group.Wait()
		return figures, err
	}
}

// write sends new batches to so many nodes in rotation, and returns the events a second.
func (c *linked) write(ctx context.Context, s loop.Schedule, nodes int, level string) (rate float64, err error) {
	s.Callers = batches.callers
	began := time.Now()
	sent, err := s.Run(ctx, func(ctx context.Context, r loop.Request) error {
		body, _ := batchBody(c.batches + r.Number)
		return c.post(ctx, int(r.Number)%nodes, level, body)
	})
	c.batches += sent
	return float64(sent*batchEvents) / time.Since(began).Seconds(), err
}

// store writes so many events, rounded down to batches.
func (c *linked) store(ctx context.Context, events int64, nodes int, level string) error {
	_, err := c.write(ctx, loop.Schedule{Count: events / batchEvents}, nodes, level)
	return err
}

func (c *linked) post(ctx context.Context, node int, level string, lines []byte) error {
	return c.request(ctx, http.MethodPost, c.URLs()[node]+batches.path+"?w="+level, lines, func(response io.Reader) error {
		_, err := io.Copy(io.Discard, response)
		return err
	})
}

// request calls read with the body of a successful response.
func (c *linked) request(ctx context.Context, method, url string, lines []byte, read func(io.Reader) error) error {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(lines))
	if err != nil {
		return err
	}
	if lines != nil {
		request.Header.Set("Content-Type", batches.contentType)
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		return fmt.Errorf("%s: %s: %s", url, response.Status, text)
	}
	return read(response.Body)
}
