// Package types has CQL's types, and all that can be done with a value of one:
// check it, order it, take it apart, and turn it into a key, a literal or JSON and back.
//
// A value is the bytes that CQL's protocol carries. Nil is null. No bytes, but not nil,
// is the empty value, which every scalar type has and which sorts before all others.
//
// What a client sends goes through Normalize once. All other functions expect values
// that did: given others they give some answer, and never panic.
//
// A value has two orders that agree: Compare, and the bytes of AppendKey. docs/adr/0038-types.md
// says where these differ from Cassandra's.
package types
