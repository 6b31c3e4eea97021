package main

import "fmt"

// Only dunlin_cluster_info knows a node's cluster, so every query is matched against it. The three
// labels identify a target both in a static configuration and under a ServiceMonitor.
const sameTarget = "on (namespace, job, instance)"

// inCluster keeps the series of all nodes of the selected cluster.
func inCluster(expr string) string {
	return fmt.Sprintf(`%s and %s dunlin_cluster_info{cluster_id="$cluster_id"}`, expr, sameTarget)
}

// onNodes keeps the series of the selected nodes.
func onNodes(expr string) string {
	return fmt.Sprintf(`%s and %s dunlin_cluster_info{cluster_id="$cluster_id",instance=~"$instance"}`, expr, sameTarget)
}

func rate(counter string) string { return "rate(" + counter + "[$__rate_interval])" }

// sumBy adds up the series of the selected nodes.
func sumBy(labels, expr string) string { return fmt.Sprintf("sum by (%s) (%s)", labels, onNodes(expr)) }

// maxBy takes the largest of the series of the selected nodes.
func maxBy(labels, expr string) string { return fmt.Sprintf("max by (%s) (%s)", labels, onNodes(expr)) }

// nonzero keeps idle series out of the legend. It also drops the NaN of a quantile without requests.
func nonzero(expr string) string { return expr + " > 0" }

func quantile(q float64, labels, histogram string) string {
	return nonzero(fmt.Sprintf("histogram_quantile(%v, %s)", q, sumBy("le, "+labels, rate(histogram+"_bucket"))))
}

func topTen(expr string) string { return "topk(10, " + expr + ")" }

// withAddress adds the label address to a metric that has the label peer.
func withAddress(expr string) string {
	return expr + " * on (namespace, job, instance, peer) group_left (address) dunlin_peer_info"
}
