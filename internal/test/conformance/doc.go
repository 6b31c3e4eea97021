// Package conformance is the data-driven CQL test suite: text files of statements and their
// expected results. Each file in testdata gets its own simulated node, in virtual time that
// begins at 2026-01-01T00:00Z, and a connection that uses the keyspace ks.
//
//	go test ./internal/test/conformance -run TestFiles/NAME [-rewrite]
//
// The directives:
//
//	cql              statements, each ended by ";"
//	bind             one statement, then a line for each execution, with values between " | ":
//	                 JSON, null, unset, empty, or 0x and any bytes
//	prepare          statements, of which markers, partition key and columns are shown
//	pages            SELECTs, of which the rows in each page are counted, for page sizes 1 to 4
//	events           what the connection was told since it was last asked
//	sleep 10s        time passes
//	cluster nodes=3  as the first one: more nodes, and up to three replicas of ks
//	stop 2, kill 2, start 2, join
//	protect          logins are needed from now on; it goes on as the administrator
//	login user=NAME password=SECRET, or login alone for the administrator
//
// cql and bind take level=ONE, timestamp=N (the driver's default), node=2, v3, v4,
// types (show those of the columns) and once.
//
// Unless once is given, each SELECT also runs prepared, and in pages of one and of two rows.
// It must give the same, in pages that are neither too long nor, before the last, empty.
//
// "make cassandra" puts the statements of these files and of internal/frontend/cql/define's, and random ones, to
// Dunlin and to a real Cassandra. Rows, names and types of columns, and codes and texts of errors
// must be the same; warnings, events and lists of signatures are not compared. Three differences
// need no mark: more words around Cassandra's, the words of its generated parser, and where it
// fails within. Any other is marked at the end of its line, or for a whole file:
//
//	-- differs: REASON      and it must
//	-- varies: REASON       it may
//	# Dunlin only: REASON   the file is left out
package conformance
