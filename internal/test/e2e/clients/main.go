package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
)

type command struct {
	N, Call, Limit, Attempts, Callers int
	BatchSize                         int `json:"batch_size"`
	Op, Stream, Prefix, Type, W, R    string
	Last, Query, After, Group         string
	Bucket, Key                       string
	DeadLetter                        string `json:"dead_letter"`
	IfMatch                           string `json:"if_match"`
	IfAbsent                          bool   `json:"if_absent"`
	Desc, Fail                        bool
	Since, Until                      time.Time
	TTL, Seconds                      float64
	Data                              json.RawMessage
	Value                             []byte
	Events                            []client.Event
	Writes                            []valueWrite
}

type object = map[string]any

type program struct {
	db *client.Client

	mu      sync.Mutex        // guards the fields below
	calls   int               // of handlers
	returns map[int]chan bool // by a handler's call: whether it fails
	stops   map[int]func()    // by the number of a consume
}

func main() {
	if err := serve(os.Args[len(os.Args)-2], os.Args[len(os.Args)-1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(attempts, timeout string) error {
	cfg := client.Config{Nodes: strings.Split(os.Getenv(client.NodeVariable), ",")}
	var badLogin, badAttempts, badTimeout error
	cfg.Login, badLogin = client.LoginFromEnvironment()
	cfg.Attempts, badAttempts = strconv.Atoi(attempts)
	cfg.Timeout, badTimeout = time.ParseDuration(timeout + "s")
	cfg.Stall = cfg.Timeout
	db, err := client.New(cfg)
	if err := errors.Join(badLogin, badAttempts, badTimeout, err); err != nil {
		return err
	}
	p := &program{db: db, returns: map[int]chan bool{}, stops: map[int]func(){}}
	input := json.NewDecoder(bufio.NewReader(os.Stdin))
	for {
		var c command
		switch err := input.Decode(&c); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
		go p.answer(&c) // until the process ends
	}
}

func (p *program) answer(c *command) {
	result, err := p.run(context.Background(), c)
	if err != nil {
		emit(c, "error", describe(c, err))
		return
	}
	emit(c, "result", result)
}

// emit needs no lock: an os.File finishes one write before it begins the next.
func emit(c *command, field string, value any) {
	if err := json.NewEncoder(os.Stdout).Encode(object{"n": c.N, field: value}); err != nil {
		panic(err)
	}
}

func describe(c *command, err error) object {
	problem, answered := errors.AsType[*client.Problem](err)
	applied := !answered || problem.MayHaveApplied
	switch {
	case strings.HasSuffix(c.Op, "_if") || c.IfAbsent || c.IfMatch != "":
		applied = errors.Is(err, client.ErrOutcomeUnknown)
	case c.Op == "append_many" || c.Op == "produce":
		applied = true // the error describes one event, not the others
	}
	described := object{"kind": kindOf(err), "may_be_applied": applied, "message": err.Error()}
	if answered {
		described["replicas"] = replicasOf(problem.Receipt)
	}
	return described
}

func kindOf(err error) string {
	problem, answered := errors.AsType[*client.Problem](err)
	switch {
	case errors.Is(err, client.ErrConditionFailed):
		return "condition"
	case errors.Is(err, client.ErrSuperseded):
		return "superseded"
	case !answered:
	case problem.Status == http.StatusUnauthorized:
		return "login"
	case problem.Status == http.StatusForbidden:
		return "right"
	case problem.Status == http.StatusBadRequest:
		return "invalid"
	case problem.Status == http.StatusRequestEntityTooLarge:
		return "too large"
	case problem.Retryable():
		return "unavailable"
	}
	return "other"
}
