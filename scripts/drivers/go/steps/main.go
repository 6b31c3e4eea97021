// Command steps takes the steps of ../../README.md with gocql.
package main

import (
	"bufio"
	"context"
	"fmt"
	"math/big"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/apache/cassandra-gocql-driver/v2/lz4"
	"golang.org/x/sync/errgroup"
	"gopkg.in/inf.v0"
)

const insertTug = "INSERT INTO harbour.tugs (id, name, pull) VALUES (?, ?, ?)"

var session *gocql.Session

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		name, rest, _ := strings.Cut(lines.Text(), " ")
		if result, err := step(name, rest); err != nil {
			fmt.Printf("error %T %q\n", err, err)
		} else {
			fmt.Println("ok", result)
		}
	}
}

func step(name, rest string) (string, error) {
	var first, end int
	_, _ = fmt.Sscan(rest, &first, &end) // for the steps that have them
	switch name {
	case "connect":
		return "", connect(strings.Fields(rest))
	case "do":
		if err := session.Query(rest).Exec(); err != nil {
			return "", err
		}
		return "", session.AwaitSchemaAgreement(context.Background())
	case "tables":
		keyspace, err := session.KeyspaceMetadata("harbour")
		if err != nil {
			return "", err
		}
		return strconv.Itoa(len(keyspace.Tables)), nil
	case "values":
		return "", values(first)
	case "fill":
		return "", fill(first, end)
	case "batch":
		batch := session.Batch(gocql.LoggedBatch)
		for id := first; id < end; id++ {
			batch.Query(insertTug, id, fmt.Sprint("tug ", id), -id)
		}
		return "", batch.Exec()
	case "page":
		return page(rest)
	case "work":
		var all errgroup.Group
		for id := first; id < end; id++ {
			all.Go(func() error { return work(id) })
		}
		return "", all.Wait()
	}
	return "", fmt.Errorf("no step %s", name)
}

func connect(args []string) (err error) {
	if session != nil {
		session.Close()
	}
	cluster := gocql.NewCluster(args[0])
	cluster.Consistency, cluster.DefaultIdempotence, cluster.PageSize = gocql.LocalQuorum, true, 1000
	cluster.PoolConfig.HostSelectionPolicy = gocql.TokenAwareHostPolicy(gocql.DCAwareRoundRobinPolicy("datacenter1"), gocql.ShuffleReplicas())
	cluster.RetryPolicy = &gocql.SimpleRetryPolicy{NumRetries: 2}
	cluster.Compressor, cluster.Logger = lz4.LZ4Compressor{}, gocql.NewLogger(gocql.LogLevelInfo)
	if len(args) > 1 {
		cluster.Authenticator = gocql.PasswordAuthenticator{Username: args[1], Password: args[2]}
		cluster.SslOpts = &gocql.SslOptions{CaPath: args[3], EnableHostVerification: true}
	}
	session, err = cluster.CreateSession()
	return err
}

func values(id int) error {
	type berth struct {
		Quay   string `cql:"quay"`
		Number int    `cql:"number"`
	}
	const columns = "name, seen, tons, fee, stay, flags, cargo, berths"
	want := []any{
		"Ærø", time.UnixMilli(1773468030250).UTC(), new(big.Int).Lsh(big.NewInt(1), 70), inf.NewDec(-1250, 2),
		gocql.Duration{Months: 1, Days: 2, Nanoseconds: 3}, []string{"", "dk"}, map[string]float64{"salt": 1.5}, []berth{{"west", 7}, {"east", 2}},
	}
	if err := session.Query("INSERT INTO harbour.ships ("+columns+", id) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", append(want, id)...).Exec(); err != nil {
		return err
	}
	var into []any
	for _, v := range want {
		into = append(into, reflect.New(reflect.TypeOf(v)).Interface())
	}
	if err := session.Query("SELECT "+columns+" FROM harbour.ships WHERE id = ?", id).Scan(into...); err != nil {
		return err
	}
	for i := range want {
		if got := reflect.ValueOf(into[i]).Elem().Interface(); !reflect.DeepEqual(got, want[i]) {
			return fmt.Errorf("%v comes back as %v", want[i], got)
		}
	}
	return nil
}

func fill(first, end int) error {
	for ship := first; ship < end; ship++ {
		batch := session.Batch(gocql.UnloggedBatch)
		for n := range 100 {
			batch.Query("INSERT INTO harbour.calls (ship, n, serial) VALUES (?, ?, ?)", ship, n, ship*100+n)
		}
		if err := batch.Exec(); err != nil {
			return err
		}
	}
	return nil
}

func page(statement string) (string, error) {
	var count, sum, v int
	rows := session.Query(statement).Iter()
	for rows.Scan(&v) {
		count, sum = count+1, sum+v
	}
	return fmt.Sprint(count, sum), rows.Close()
}

func work(id int) error {
	name, row := fmt.Sprint("tug ", id), map[string]any{}
	if err := session.Query(insertTug, id, name, -id).Exec(); err != nil {
		return err
	}
	if err := session.Query("SELECT * FROM harbour.tugs WHERE id = ?", id).MapScan(row); err != nil {
		return err
	}
	if row["name"] != name || row["pull"] != -id {
		return fmt.Errorf("%s comes back as %v", name, row)
	}
	return nil
}
