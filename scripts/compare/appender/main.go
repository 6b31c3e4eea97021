// Appender calls the Go client's Append from many goroutines, and prints what they saw as JSON.
//
// It is a program of its own so that it can be built twice: against this tree's client, and
// against that of a release. It must use nothing that the release's client lacks.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/eventgen"
)

func main() {
	callers := flag.Int("callers", 256, "goroutines that append")
	first := flag.Int64("first", 0, "number of the first event")
	count := flag.Int64("count", 1000, "events to append")
	flag.Parse()
	if *callers < 1 || *count < 1 {
		log.Fatal("-callers and -count must be at least 1")
	}
	config := client.DefaultConfig()
	config.Nodes = flag.Args()
	config.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) // release 0.2 has no default
	c, err := client.New(config)
	if err != nil {
		log.Fatal(err)
	}
	logs := eventgen.Logs{Seed: 1, Streams: 2000, Run: 1}
	latencies := make([]time.Duration, *count)
	var next atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for range *callers {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < *count; i = next.Add(1) - 1 {
				stream := string(eventgen.AppendStreamName(nil, logs.Stream(*first+i)))
				data, kind := logs.AppendData(nil, *first+i)
				sent := time.Now()
				if _, err := c.Append(context.Background(), stream, client.Event{Type: kind, Data: data}, ""); err != nil {
					log.Fatal(err)
				}
				latencies[i] = time.Since(sent)
			}
		})
	}
	wg.Wait()
	took := time.Since(began)
	slices.Sort(latencies)
	err = json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"seconds": took.Seconds(),
		"p99_ms":  latencies[*count*99/100].Seconds() * 1000,
	})
	if err != nil {
		log.Fatal(err)
	}
}
