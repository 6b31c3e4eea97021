// Package admin is the HTTP API of the admin port: health checks, Prometheus metrics, profiles,
// cluster status, and operator commands.
//
// It says what the node tells it (the Node interface, which package node
// implements) and holds no state. The JSON types here are the contract; package
// client reads the same fields.
//
// Handlers run on the server's goroutines; Run owns the server.
package admin
