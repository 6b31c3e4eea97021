package single

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// programs is the folder of client.py and client.mjs.
const programs = "scripts/compare/single/"

// library is a process of the Python or Node client. It takes a turn for each line of its input.
type library struct {
	cmd       *exec.Cmd
	orders    io.WriteCloser
	latencies *json.Decoder
}

// order describes a turn.
type order struct {
	Operation operation `json:"operation"`
	Callers   int       `json:"callers"`
	Seconds   float64   `json:"seconds"`
	Bucket    string    `json:"bucket"`
	Names     int       `json:"names"` // how many keys or streams there are
	Data      []string  `json:"data"`  // of a write: one for each stream, and new in each turn
}

// libraryCommand runs the checkout's package, whatever release of it the interpreter has.
func libraryCommand(ctx context.Context, o *options, p protocol, urls []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "node", programs+"client.mjs", fmt.Sprint(clients))
	if p == pythonClient {
		cmd = exec.CommandContext(ctx, o.python, "-B", programs+"client.py", fmt.Sprint(clients))
	}
	cmd.Env = append(os.Environ(), "PYTHONPATH=sdk/python/src", "DUNLIN_NODE="+strings.Join(urls, ","), "DUNLIN_USER=", "DUNLIN_PASSWORD=", "DUNLIN_CA=")
	cmd.Stderr = os.Stderr
	return cmd
}

// checkLibraries runs the loads' programs without a turn, so that a missing one does not end a long run.
func checkLibraries(ctx context.Context, o *options, loads []load) error {
	checked := map[protocol]bool{}
	for _, l := range loads {
		if !l.protocol.isLibrary() || checked[l.protocol] {
			continue
		}
		checked[l.protocol] = true
		if err := libraryCommand(ctx, o, l.protocol, nil).Run(); err != nil {
			return fmt.Errorf(`run the %s: %w: run "scripts/clients.sh install bin/.breadth python", and "npm ci && npm run build" in sdk/node`, l.protocol, err)
		}
	}
	return nil
}

func startLibrary(cmd *exec.Cmd) (*library, error) {
	orders, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	latencies, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &library{cmd: cmd, orders: orders, latencies: json.NewDecoder(latencies)}, cmd.Start()
}

func (p *library) stop() {
	_ = p.cmd.Process.Kill() // fails only if it has exited
	_ = p.cmd.Wait()
}

// turn is a turnFunc.
func (p *library) turn(ctx context.Context, o *options, l load) (latencies []time.Duration, err error) {
	defer context.AfterFunc(ctx, func() { _ = p.cmd.Process.Kill() })()
	next := order{Operation: l.op, Callers: l.callers, Seconds: o.each.Seconds(), Bucket: bucket, Names: l.names(o.keys), Data: []string{}}
	if l.op.writes() {
		for number := range streams {
			next.Data = append(next.Data, string(newRequest(l.op, 0, number).data))
		}
	}
	if err = json.NewEncoder(p.orders).Encode(next); err == nil {
		err = p.latencies.Decode(&latencies)
	}
	if err != nil {
		return nil, fmt.Errorf("the %s has ended: %w", l.protocol, err)
	}
	return latencies, nil
}
