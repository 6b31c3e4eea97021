package life

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/test/sim"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// Workers are calls of client.Consume, each on a machine of its own. They run beside the steps, so they
// never touch the model: their handlers write a ledger (ledger.go), which steps audit (groups.go).

const (
	workersMax = groupParts + 1 // so that one stands by
	// workerHosts is how many addresses the workers take in turn. Host 0 is the users'.
	workerHosts = 250
)

// fate is how a worker ends.
type fate string

const (
	stops   fate = ""
	crashes fate = "crashes"
	// crashesAtLetter is a crash between the append of a dead letter and its commit.
	crashesAtLetter fate = "crashes at a dead letter"
	// isCutOff loses the network for a while, which may be longer than the lease, and then stops.
	isCutOff fate = "is cut off"
)

// workerPlan is all that is drawn for a worker.
type workerPlan struct {
	options  client.ConsumeOptions
	handler  temper
	lifetime time.Duration
	fate     fate
	outage   time.Duration // of isCutOff
}

// worker is safe for use by several goroutines.
type worker struct {
	workerPlan
	began time.Time
	host  *network.Host
	stop  context.CancelFunc
	// powered ends with a crash. The worker's goroutines then wind down, without effect on anything.
	powered context.Context
	crash   func()

	ended chan struct{}
	err   error // of Consume; it is set before ended is closed
}

// consume starts a worker or two, and audits the group when they have ended.
func (w *world) consume() {
	w.reapWorkers()
	if !w.ensureGroup() {
		return
	}
	for range 1 + w.draw.IntN(2) {
		plan := w.drawWorker()
		if w.countPoweredWorkers() < workersMax {
			w.startWorker(plan)
			w.later("auditing the consumer group", plan.lifetime+plan.outage, func() bool {
				w.auditGroup()
				return true
			})
		}
	}
}

func (w *world) countPoweredWorkers() (count int) {
	for _, worker := range w.workers {
		if worker.powered.Err() == nil {
			count++
		}
	}
	return count
}

func (w *world) drawWorker() workerPlan {
	plan := workerPlan{
		options:  w.drawOptionsOfCleanup(),
		lifetime: 5*time.Second + w.upTo(25*time.Second),
		fate:     oneOf(w.draw, stops, stops, crashes, crashesAtLetter, crashesAtLetter, isCutOff),
	}
	if plan.fate == isCutOff {
		plan.outage = oneOf(w.draw, 3*time.Second, 25*time.Second)
	}
	o := &plan.options
	o.BatchTimeout = oneOf(w.draw, 0, time.Second, 3*time.Second)
	o.Parallel = oneOf(w.draw, 0, 1)
	o.DeadLetterLimit = oneOf(w.draw, 0, 0, 1)
	if w.chance(6) {
		o.DeadLetter, o.DeadLetterLimit, o.Attempts = "", 0, oneOf(w.draw, 0, 2)
	}
	plan.handler = temper{
		perEvent: oneOf(w.draw, 0, 0, 30*time.Millisecond, 400*time.Millisecond),
		lingers:  oneOf(w.draw, 0, 0, 2*time.Second),
		hangs:    o.BatchTimeout > 0 && w.chance(2),
		flaky:    w.chance(4),
		judges:   w.chance(2),
		dies:     plan.fate == crashes,
	}
	return plan
}

// drawOptionsOfCleanup returns options with which a worker gets past every bad event. Batches grow with
// the table, since each costs the nodes a read.
func (w *world) drawOptionsOfCleanup() client.ConsumeOptions {
	size := oneOf(w.draw, 1, 3, 10, 50) + w.tables[eventsTable].size()/50
	return client.ConsumeOptions{BatchSize: min(size, 1000), Attempts: oneOf(w.draw, 1, 2), DeadLetter: deadLetterStream, DeadLetterLimit: 1000}
}

func (w *world) startWorker(plan workerPlan) {
	w.happened("worker")
	number := w.report.Happened["worker"]
	plan.options.Worker = fmt.Sprint("worker-", number)
	w.note("%s starts: %+v", plan.options.Worker, plan)
	note := func(text any) { w.note("    %s: %v", plan.options.Worker, text) }

	k := &worker{workerPlan: plan, began: time.Now(), host: w.cluster.ClientHost(1 + number%workerHosts), ended: make(chan struct{})}
	powered, cutPower := context.WithCancel(context.Background())
	wanted, stop := context.WithCancel(powered)
	k.powered, k.stop = powered, stop
	k.crash = sync.OnceFunc(func() {
		note("its machine goes down")
		k.host.Kill()
		cutPower()
	})
	k.options.OnError = func(err error) {
		if powered.Err() == nil {
			note(err)
		}
	}
	c := w.connectOperator(workerTransport{w.newHTTPClient(k.host).Transport, k})
	h := &handler{worker: k, ledger: w.group.ledger, copied: &w.copied}
	w.workers = append(w.workers, k)
	go func() {
		defer close(k.ended)
		var fated sync.WaitGroup
		fated.Go(func() { k.meetFate(wanted, w.cluster, len(w.machines)) })
		err := c.Consume(wanted, groupName, k.options, h.handle)
		if powered.Err() == nil {
			k.err = err
		}
		note(fmt.Sprint("Consume has returned ", err))
		k.crash()
		fated.Wait()
	}()
}

func (w *world) connectOperator(transport http.RoundTripper) *client.Client {
	var nodes []string
	for _, m := range w.members() {
		// As for other users, a node is left out that may serve a table from before the operator's last change.
		if m.catalog >= w.catalog || !m.down && m.connected() {
			nodes = append(nodes, "http://"+w.address(m, sim.HTTPPort))
		}
	}
	return w.connectTo(transport, nodes)
}

func (w *world) connectTo(transport http.RoundTripper, nodes []string) *client.Client {
	cfg := client.Config{
		Nodes: nodes,
		Login: client.Login{User: operatorName, Password: w.secret, Insecure: true},
		HTTP:  &http.Client{Transport: transport},
		Rand:  rand.New(rand.NewPCG(w.route.Uint64(), 0)),
		Now:   w.now,
	}
	c, err := client.New(cfg)
	if err != nil {
		panic(err)
	}
	return c
}

// workerTransport brings about the fate crashesAtLetter.
type workerTransport struct {
	http.RoundTripper
	worker *worker
}

// RoundTrip implements http.RoundTripper.
func (t workerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	got, err := t.RoundTripper.RoundTrip(r)
	isAppend := r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/events")
	if isAppend && t.worker.fate == crashesAtLetter && err == nil && got.StatusCode < 300 {
		t.worker.crash()
	}
	return got, err
}

// meetFate ends a worker after its lifetime, unless wanted ends first.
func (k *worker) meetFate(wanted context.Context, cluster *sim.Cluster, machines int) {
	defer k.stop()
	if conc.Sleep(wanted, k.lifetime) != nil {
		return
	}
	switch k.fate {
	case crashes:
		k.crash()
	case isCutOff:
		for i := range machines {
			cluster.Network().Block(k.host.Address(), cluster.Address(i))
			cluster.Network().Block(cluster.Address(i), k.host.Address())
		}
		_ = conc.Sleep(wanted, k.outage) // the links are mended in any case
		for i := range machines {
			cluster.Network().Unblock(k.host.Address(), cluster.Address(i))
			cluster.Network().Unblock(cluster.Address(i), k.host.Address())
		}
		_ = conc.Sleep(wanted, 5*time.Second) // the worker finds out what it has lost
	}
}

// reapWorkers forgets the workers that have ended. Consume may fail only if a fault explains that.
func (w *world) reapWorkers() {
	w.workers = slices.DeleteFunc(w.workers, func(k *worker) bool {
		select {
		case <-k.ended:
		default:
			return false
		}
		w.observeFaults()
		explained := k.fate == isCutOff || !k.began.After(w.troubled) || w.mayHaveLostRows() || w.mayHaveRewound()
		if k.err != nil && !explained && w.currentGroup() != nil {
			w.violate(FailedRequest, "%s has failed on a healthy cluster: %v", k.options.Worker, k.err)
		}
		return true
	})
}

// endWorkers stops all workers, and waits for them.
func (w *world) endWorkers() {
	for _, k := range w.workers {
		k.stop()
	}
	for _, k := range w.workers {
		<-k.ended
	}
	w.reapWorkers()
}
