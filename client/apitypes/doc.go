// Package apitypes has the JSON types and the constants that nodes share with the Go client. Package client
// offers each under the same name, so all that is exported here keeps the promise of compatibility. Nodes
// import this package and not that one, so that an edit of the client does not rebuild or retest them.
package apitypes
