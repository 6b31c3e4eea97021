// Command tugs adds a row with gocql, and prints the rows so far.
package main

import (
	"log"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

func main() {
	session, err := gocql.NewCluster("127.0.0.1").CreateSession()
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	if err := session.Query("INSERT INTO harbour.assists (tug, at, ship) VALUES (?, now(), ?)", "Knot", "Calidris").Exec(); err != nil {
		log.Fatal(err)
	}
	log.Println(session.Query("SELECT ship FROM harbour.assists WHERE tug = ?", "Knot").Iter().SliceMap())
}
