package deployment

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// repairStatus is a part of GET /v1/repair.
type repairStatus struct {
	Tables []struct {
		Name                    string  `json:"name"`
		OldestUnverifiedSeconds float64 `json:"oldest_unverified_seconds"`
		NeverVerified           int     `json:"never_verified"`
	} `json:"tables"`
}

// awaitVerified waits until each node has verified all its ranges with each peer, after a time.
func awaitVerified(ctx context.Context, nodes *servers.Dunlin, after time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	for node := range nodes.Hosts {
		err := nodes.Until(ctx, time.Second, func(ctx context.Context) error {
			body, err := nodes.Admin(ctx, node, "/v1/repair")
			if err != nil {
				return err
			}
			var status repairStatus
			if err := json.Unmarshal(body, &status); err != nil {
				return err
			}
			for _, t := range status.Tables {
				if t.NeverVerified > 0 || t.OldestUnverifiedSeconds > time.Since(after).Seconds() {
					return fmt.Errorf("node %d has not verified %s", node+1, t.Name)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
