// Command replicas prints which nodes gocql takes for replicas: see ../../README.md.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// noFallback leaves a statement with its replicas alone.
type noFallback struct{ gocql.HostSelectionPolicy }

func (p noFallback) Pick(s gocql.ExecutableStatement) gocql.NextHost {
	if _, ours := s.(statement); ours {
		return func() gocql.SelectedHost { return nil }
	}
	return p.HostSelectionPolicy.Pick(s)
}

type statement struct {
	gocql.ExecutableStatement
	keyspace, key string
}

func (s statement) Keyspace() string               { return s.keyspace }
func (s statement) GetRoutingKey() ([]byte, error) { return []byte(s.key), nil }

func main() {
	for _, host := range strings.Fields(os.Args[1]) {
		policy := gocql.TokenAwareHostPolicy(noFallback{gocql.RoundRobinHostPolicy()})
		cluster := gocql.NewCluster(host)
		cluster.PoolConfig.HostSelectionPolicy = policy
		session, err := cluster.CreateSession()
		if err != nil {
			log.Fatal(err)
		}
		for _, keyspace := range strings.Fields(os.Args[2]) {
			for _, key := range strings.Fields(os.Args[3]) {
				var nodes []any
				next := policy.Pick(statement{keyspace: keyspace, key: key})
				for node := next(); node != nil; node = next() {
					nodes = append(nodes, node.Info().ConnectAddress())
				}
				fmt.Println(nodes...)
			}
		}
		session.Close()
	}
}
