package query

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"
)

// measureWrites compares what the stored form of events costs with another binary: ingest, disk
// space, and reading one event.
func (b *bench) measureWrites(ctx context.Context, d *dataset) error {
	stores := []*store{b.singleStore(d), b.baselineStore(d)}
	t := b.newTable("Against "+b.baseline, d, "Dunlin", "baseline")
	return withSystems(ctx, stores, func(systems []system) error {
		if _, err := t.addLoadCosts(stores, systems); err != nil {
			return err
		}
		var sides []turn
		for _, s := range systems {
			side, err := pointReadTurn(ctx, s.(dunlin), d)
			if err != nil {
				return err
			}
			sides = append(sides, side)
		}
		b.compare(ctx, t, "a point read, µs of CPU", sides...)
		return nil
	})
}

// pointReadTurn reads random events by their ids. It reads all of them in a request, whose
// milliseconds are therefore the microseconds of one read.
func pointReadTurn(ctx context.Context, node dunlin, d *dataset) (turn, error) {
	const reads = 1000
	var urls [reads]string
	var data [reads][]byte
	for i := range urls {
		e := d.event(int64(mix(-int64(i)-2) % uint64(d.events)))
		found, err := node.urlOf(ctx, e)
		if err != nil {
			return nil, err
		}
		urls[i], data[i] = found, e.appendData(nil)
	}
	return cpuTurn(node, func(ctx context.Context) error {
		for i := range urls {
			body, err := get(ctx, urls[i])
			if err != nil {
				return err
			}
			if !bytes.Contains(body, data[i]) {
				return fmt.Errorf("WRONG answer: %s has %s, and should have %s", urls[i], body, data[i])
			}
		}
		return nil
	}), nil
}

// urlOf looks up the id that the node gave an event.
func (d dunlin) urlOf(ctx context.Context, e event) (string, error) {
	stream := "?r=one&stream=" + url.QueryEscape(string(e.appendStream(nil)))
	body, err := get(ctx, d.url()+"/v1/stream/events"+stream+"&limit=1&from="+time.UnixMilli(e.ms).UTC().Format(time.RFC3339Nano))
	if err != nil {
		return "", err
	}
	var page struct{ Events []struct{ ID string } }
	if err := json.Unmarshal(body, &page); err != nil {
		return "", err
	}
	if len(page.Events) == 0 {
		return "", fmt.Errorf("WRONG answer: event %d is missing", e.number)
	}
	return d.url() + "/v1/stream/events/" + page.Events[0].ID + stream, nil
}
