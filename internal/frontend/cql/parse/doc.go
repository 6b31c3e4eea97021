// Package parse is the CQL parser: it turns a statement's text into a syntax tree.
//
// It knows Cassandra 5's grammar and no schema. Text that is not CQL is a syntax
// error with its line and column; CQL that Dunlin lacks is an invalid request that
// says so. What comes out has nothing in it that may be ignored.
//
// Names in a tree are as the schema has them: without quotes, and in lower case unless
// they were quoted. A tree is of bounded size and depth, so it may be walked by
// recursion. Its strings may share memory with the text.
package parse
