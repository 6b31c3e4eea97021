package client

import "context"

// Cluster asks a node to which cluster it belongs. The result is zero if the node has not
// joined yet, or does not accept the client's login.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	root, err := parsed[struct{ Cluster Cluster }](c.get(ctx, "/", nil))
	return root.Cluster, err
}
