package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// warnOfOtherWindow says if the cluster of an earlier run has another width than the flag asks for.
func (o Options) warnOfOtherWindow(ctx context.Context, out io.Writer, member node) {
	if o.EventsWindow == 0 || member.founds > 0 {
		return
	}
	switch width, err := member.clusterWindow(ctx); {
	case err != nil:
		fmt.Fprintf(out, "Warning: --events-window applies only to a new cluster, and the width of this cluster is unknown: %v\n", err)
	case width != o.EventsWindow:
		fmt.Fprintf(out, "Warning: --events-window is ignored, because the cluster in %s has windows of %s. For a new cluster, give another --dir, or --wipe.\n",
			o.Dir, units.FormatDuration(width))
	}
}

// clusterWindow asks a running node for the width of the events' windows.
func (n node) clusterWindow(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := n.admin()
	if err != nil {
		return 0, err
	}
	body, err := c.Status(ctx)
	if err != nil {
		return 0, err
	}
	var status admin.Status
	if err := json.Unmarshal(body, &status); err != nil {
		return 0, err
	}
	for _, t := range status.Tables {
		if t.Name == "dunlin.events" {
			return time.Duration(t.WindowSeconds) * time.Second, nil
		}
	}
	return 0, errors.New("the node's status lacks dunlin.events")
}
