// Package define implements CQL's DDL. It turns CREATE, ALTER, DROP and TRUNCATE into schema
// changes, with Cassandra's rules and error messages.
//
// It does no I/O. All that depends on the schema is checked within the change, against the
// very schema that the catalog applies it to: so statements that come to several nodes at
// once end as if one had come after the other.
package define
