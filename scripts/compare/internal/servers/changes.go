package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"
)

// DataDir returns a node's data directory.
func (d *Dunlin) DataDir(node int) string { return d.dataDir(node) }

// Log returns all that a node has logged, over its restarts.
func (d *Dunlin) Log(node int) ([]byte, error) { return os.ReadFile(d.Group[node].log) }

// CrashAll kills all nodes with SIGKILL, and starts them again.
func (d *Dunlin) CrashAll(ctx context.Context) error {
	if err := d.Check(); err != nil {
		return err
	}
	d.Kill()
	return d.start(ctx, nil)
}

// Join adds a node, and waits until it has received its ranges, however long that takes.
func (d *Dunlin) Join(ctx context.Context, host string) error {
	if err := d.placement.checkFree(host); err != nil {
		return err
	}
	node := len(d.Hosts)
	d.Hosts = append(d.Hosts, host)
	p, err := d.launch(node, nil)
	if err != nil {
		return err
	}
	d.Group = append(d.Group, p)
	// A status costs the node CPU, which counts for the join.
	err = d.Until(ctx, 500*time.Millisecond, func(ctx context.Context) error {
		body, err := d.Admin(ctx, node, "/v1/status")
		if err != nil {
			return err
		}
		var s status
		if err := json.Unmarshal(body, &s); err != nil {
			return err
		}
		if !s.formed(len(d.Hosts)) {
			return fmt.Errorf("the join has not finished: the new node reports %+v", s)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.awaitFormed(ctx)
}
