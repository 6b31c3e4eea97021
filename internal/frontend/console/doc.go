// Package console serves the web console on the admin port: its page, and what the page needs
// besides the admin API, namely the data API, CQL over HTTP, and the caller's permissions.
//
// The page's source is in ui. "make console" builds it into static, which is embedded.
//
// Invariants:
//   - The page is public, and says nothing about the cluster.
//   - Data and CQL pass the same origin, host, login and permission checks as on their own ports.
//   - In an open cluster, only the node's own machine gets at data here, unless Env.RemoteData is set.
//   - With Env.NoData, nobody does.
//   - Data and CQL are served only between Open and the end of the function that it returns.
//
// Handlers run on the admin server's goroutines.
package console
