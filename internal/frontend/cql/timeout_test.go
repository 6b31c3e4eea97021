package cql

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestStatementsEndBeforeTheirClientGivesUp(t *testing.T) {
	const java = "Apache Cassandra Java Driver"
	for _, c := range []struct {
		driver, version, application string
		cfg                          Config
		want                         string
	}{
		{driver: java, version: "4.19.4", want: "9s"},
		{driver: "DataStax Java driver for Apache Cassandra(R)", version: "4.13.0", want: "9s"},
		{driver: "DataStax Java Driver", version: "3.11.5", want: "9s"},
		{driver: "Apache Cassandra Python Driver", want: "9s"},
		{driver: "dunlin cql", want: "1m48s"},
		{driver: java, application: "Spark-Cassandra-Connector-local-17", want: "1m48s"},
		{driver: java, application: "reports timeout=30s", cfg: Config{StatementTimeout: time.Second}, want: "27s"},
		{driver: java, application: "timeout=2000000h", want: "1m48s"},
		{driver: java, application: "5s timeout=-1s timeout=long", want: "9s"},
		{driver: java, cfg: Config{ReplicaTimeout: 15 * time.Second}, want: "15s"},
		{driver: java, application: "DataStax Bulk Loader LOAD_1", want: "1m48s"},
		{driver: java, cfg: Config{StatementTimeout: 5 * time.Minute}, want: "5m0s"},
	} {
		options := map[string]string{"DRIVER_NAME": c.driver, "DRIVER_VERSION": c.version, "APPLICATION_NAME": c.application}
		want(t, fmt.Sprint(options), c.cfg.timeoutOf(options).String(), c.want)
	}
}

func TestOneUsersLongStatementsLeavePlacesToOthers(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		hog, other := d.addUser("hog"), d.addUser("other")
		var crowds sync.WaitGroup
		defer crowds.Wait()
		for range 3 {
			c := d.connect(hog)
			crowds.Go(func() { d.crowd(c, d.cfg.Statements, "sleep 8s") })
		}
		time.Sleep(2 * time.Second)
		want(t, "the other user", d.ask(d.connect(other), "who"), "other@")
	})
}
