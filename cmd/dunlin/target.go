package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// targetTimeout limits the request for a cluster's name, without which a preview still has the address.
const targetTimeout = 5 * time.Second

// target names the cluster of an admin port, for the preview of a deletion.
func (a *adminFlag) target(ctx context.Context, c *client.Admin) string {
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	status, _ := nodeStatus(ctx, c)
	return describeCluster(client.Cluster{Name: status.Cluster, ID: status.ClusterID}, a.chosen)
}

// target names the cluster of the nodes, for the preview of a deletion.
func (h *httpFlag) target(ctx context.Context, c *client.Client) string {
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	cluster, _ := c.Cluster(ctx)
	return describeCluster(cluster, h.chosen...)
}

// describeCluster has the id and the addresses too, because most clusters keep the default name.
func describeCluster(c client.Cluster, urls ...string) string {
	at := text.Plain(strings.Join(urls, ", "))
	if c.ID == "" {
		return fmt.Sprintf("Cluster: the one at %s, which has not told its name", at)
	}
	return fmt.Sprintf("Cluster: %q (id %s) at %s", c.Name, text.Plain(c.ID), at)
}
