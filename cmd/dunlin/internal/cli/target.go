package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// targetTimeout limits the request for a cluster's name, without which a preview still has the address.
const targetTimeout = 5 * time.Second

// LookTimeout limits a read that only informs a command's messages.
const LookTimeout = 15 * time.Second

// Target names the cluster of an admin port, for the preview of a deletion.
func (a *AdminFlag) Target(ctx context.Context, c *client.Admin) string {
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	// Decoding all of admin.Status would link the node into every command's tests.
	status, _ := nodehttp.Decode[struct {
		Cluster   string `json:"cluster"`
		ClusterID string `json:"cluster_id"`
	}](c.Status(ctx))
	return describeCluster(client.Cluster{Name: status.Cluster, ID: status.ClusterID}, a.chosen)
}

// Target names the cluster of the nodes, for the preview of a deletion.
func (h *HTTPFlag) Target(ctx context.Context, c *client.Client) string {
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
