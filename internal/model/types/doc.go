// Package types is CQL's type system. It validates, compares and decomposes values, and converts
// them to and from byte-comparable keys, literals and JSON.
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
