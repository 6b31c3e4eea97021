//go:build surface

package node

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// TestListSurface prints the metrics of a real node and their labels, for scripts/compat/check.sh.
func TestListSurface(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Listen.Host = loopback.Host(t)
	cfg.Bootstrap = true
	cfg.ReplicationFactor = 1
	env, err := SystemEnv(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	// Once the node runs, which series exist depends on what has happened.
	listSeries(t, env.Registry)

	// Some components register their metrics only when the node is a member.
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	for poll := time.Tick(10 * time.Millisecond); !isReady(env.Registry); {
		select {
		case err := <-ended:
			t.Fatalf("the node ended before it was ready: %v", err)
		case <-poll:
		}
	}
	listDescriptions(t, env.Registry)
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// isReady reads a metric, because this file must also compile in the releases that borrow it.
func isReady(registry *prometheus.Registry) bool {
	families, _ := registry.Gather() // an error leaves out only the families that have failed
	for _, family := range families {
		if family.GetName() == "dunlin_node_ready" {
			return family.GetMetric()[0].GetGauge().GetValue() == 1
		}
	}
	return false
}

// listSeries prints the types and label values of the series that exist.
func listSeries(t *testing.T, registry *prometheus.Registry) {
	families, err := registry.Gather()
	if err != nil {
		t.Error(err)
	}
	for _, family := range families {
		fmt.Println("surface: type", family.GetName(), family.GetType())
		for _, series := range family.Metric {
			for _, label := range series.Label {
				if label.GetName() != "peer" { // a random id
					fmt.Printf("surface: value %s{%s=%q}\n", family.GetName(), label.GetName(), label.GetValue())
				}
			}
		}
	}
}

// A Desc shows its fields only as text.
var (
	descText      = regexp.MustCompile(`^Desc\{fqName: "(\w+)",.* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)
	constantLabel = regexp.MustCompile(`(\w+)="[^"]*"`)
)

// listDescriptions prints every registered metric, also those that have no series yet.
func listDescriptions(t *testing.T, registry *prometheus.Registry) {
	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	for desc := range descs {
		fields := descText.FindStringSubmatch(desc.String())
		if fields == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		name := fields[1]
		labels := constantLabel.ReplaceAllString(fields[2], "$1") + "," + fields[3]
		fmt.Println("surface: metric", name)
		for label := range strings.SplitSeq(labels, ",") {
			if label != "" {
				fmt.Println("surface: label", name, label)
			}
		}
	}
}
