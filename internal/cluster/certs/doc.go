// Package certs provides TLS for client connections: the cluster's certificate authority, each
// node's certificate, and a listener that serves TLS and plaintext on one port.
//
// Each node signs its own certificate, so none waits for another. That happens when one is
// needed, and so does the look at files: there is no goroutine. Open connections are never touched.
//
// Nodes know each other by their keys, without any of this: see package transport.
package certs
