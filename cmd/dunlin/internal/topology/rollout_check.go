package topology

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// This file decides whether Kubernetes may begin to roll the pods of the Helm chart.
//
// With podManagementPolicy Parallel, a StatefulSet restarts its highest pod without looking at the
// others or at the disruption budget. It then waits for each pod before it restarts the next. So a
// rollout takes one replica down at a time exactly if all pods but the highest are ready when it begins.
// The highest may be broken: a bad upgrade stops there, and the next one has to repair it.
//
// rolloutCheck.Await owns the goroutines of its probes.

const (
	probeEvery     = time.Second
	probeTimeout   = 3 * time.Second
	probeReasonMax = 500 // bytes
)

// rolloutCheck is one rollout that is about to begin.
type rolloutCheck struct {
	Client *http.Client
	// Pods are the URLs of the admin ports of the present pods, by ordinal.
	Pods []string
	// Replicas is the number of pods afterwards.
	Replicas int
	// Steady is how long no pod may change. An earlier rollout that still runs shows as a change: it
	// would restart one pod while the new one restarts another.
	Steady time.Duration
	// Wait is how long obstacles may last.
	Wait time.Duration
}

// Await returns the obstacles that outlast c.Wait; none: the rollout may begin. The error is ctx's.
func (c *rolloutCheck) Await(ctx context.Context) ([]string, error) {
	if c.Replicas == 0 || len(c.Pods) == 0 { // a stop of the whole cluster, or its start
		return nil, nil
	}
	deadline := time.Now().Add(c.Wait)
	var last []string
	var since time.Time
	for {
		unready := c.probeAll(ctx)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		changed := !slices.EqualFunc(unready, last, func(a, b string) bool { return (a == "") == (b == "") })
		overdue := !time.Now().Before(deadline)
		if changed {
			since = time.Now()
		}
		found := c.obstacles(unready)
		switch {
		case len(found) > 0 && overdue:
			return found, nil
		case len(found) == 0 && time.Since(since) >= c.Steady:
			return nil, nil
		case changed && overdue && last != nil:
			return []string{"pods keep starting and stopping, as during an earlier rollout"}, nil
		}
		last = unready
		_ = conc.Sleep(ctx, probeEvery) // the next round checks ctx
	}
}

// obstacles judges the pods by why each is not ready.
func (c *rolloutCheck) obstacles(unready []string) (found []string) {
	first := min(len(c.Pods), c.Replicas) - 1 // to be restarted
	for i, pod := range c.Pods {
		switch {
		case i < first && unready[i] != "":
			found = append(found, fmt.Sprintf("%s is not ready: %s", pod, unready[i]))
		case i > first && unready[i] == "":
			found = append(found, pod+` would be removed, but is still a member: run "dunlin node decommission" for it first`)
		}
	}
	return found
}

// probeAll says for each pod why it is not ready; empty: it is.
func (c *rolloutCheck) probeAll(ctx context.Context) []string {
	unready := make([]string, len(c.Pods))
	var probes sync.WaitGroup
	for i, pod := range c.Pods {
		path := "/readyz?data=true"
		if i >= c.Replicas { // of a pod that goes, the question is whether it serves at all
			path = "/readyz?quorum=false"
		}
		probes.Go(func() { unready[i] = c.probe(ctx, pod+path) })
	}
	probes.Wait()
	return unready
}

func (c *rolloutCheck) probe(ctx context.Context, url string) (unready string) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err.Error()
	}
	resp, err := c.Client.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, probeReasonMax)) // a part of it is not "ready"
	text := strings.TrimSpace(string(body))
	if resp.StatusCode == http.StatusOK && text == "ready" {
		return ""
	}
	return fmt.Sprintf("%s (%d)", strings.ReplaceAll(text, "\n", "; "), resp.StatusCode)
}
