package client

import "context"

// Cluster identifies a cluster. Its name is only a label, which several clusters may share.
type Cluster struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

// Cluster asks a node to which cluster it belongs. Nodes of release 0.6 and earlier respond with 404.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	return parsed[Cluster](c.get(ctx, "/v1/cluster", nil))
}
