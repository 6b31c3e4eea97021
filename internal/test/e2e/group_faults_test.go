//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// sinkScript appends each event to the file $SINK, after its part and token, in a write of its own.
// An event's type can make it slow, fail or hang.
const sinkScript = `while read -r line; do
	case $line in
	*'"type":"slow"'*) sleep 0.2 ;;
	*'"type":"fails"'*) echo 'no such card' >&2; exit 3 ;;
	*'"type":"hangs"'*) sleep 600 ;;
	esac
	printf '%s\n' "$DUNLIN_PART $DUNLIN_PART_TOKEN $line" >>"$SINK"
done`

// deadLetterStream is under the group's prefix, where the workers must pass over it.
const deadLetterStream = "g/failed"

// typeOf says what sinkScript does with a producer's nth event.
func typeOf(producer, number int) string {
	switch {
	case producer == 1 && number == 30:
		return "hangs"
	case number%201 == 50:
		return "fails"
	case number%67 == 0:
		return "slow"
	}
	return "good"
}

// TestGroupUnderFaults kills, pauses and adds workers while nodes are killed and cut off. A sink that
// honors fencing tokens must get every good acknowledged event, and those of each stream in order.
// Each bad one must have one dead letter, and no good one may have any.
func TestGroupUnderFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for several leases to end")
	}
	parallelFirst(t)
	net := newNetwork(t, 3)
	nodes := []*apart{net.start(1), net.start(2), net.start(3)}
	await(t, groupPatience, "the joins to end", func() bool {
		s, _ := nodes[0].status()
		return len(s.Members) == 3 && s.Change == nil
	})
	awaitSight(t, 3, nodes...)
	c := nodes[0].beside
	createGroup(t, c, "g", client.GroupConfig{Prefix: "g/", LeaseSeconds: 15})
	sink := filepath.Join(t.TempDir(), "sink")
	inside := func(space int, start func()) {
		if err := net.inside(space, start); err != nil {
			t.Fatal(err)
		}
	}
	workerBeside := func(space int) (w *node) {
		hosts := net.host(1) + "," + net.host(2) + "," + net.host(3)
		flags := strings.Fields("--batch-size 20 --parallel 4 --exec-timeout 5s --attempts 2 --dead-letter " + deadLetterStream)
		args := append([]string{"group", "consume", "g", "--node", hosts, "--exec", sinkScript}, flags...)
		inside(space, func() { w = startWorkerWith(t, []string{"SINK=" + sink}, binary, args...) })
		return w
	}
	acked := &written{acked: map[string]time.Time{}}
	ctx, stop := context.WithCancel(t.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer stop()
	for _, n := range nodes {
		producers.Go(func() { produceInOrder(ctx, n, acked) })
	}

	killed, paused, isolated := workerBeside(1), workerBeside(2), workerBeside(3)
	awaitOwners(t, c, 3)
	acked.awaitGrowth(t, 100)

	killed.kill()
	nodes[1].kill()
	awaitOwners(t, c, 2)
	inside(2, nodes[1].start)
	awaitSight(t, 3, nodes...)

	paused.signal(syscall.SIGSTOP)
	net.plug(secondBridge, 3)
	added := workerBeside(1)
	awaitOwners(t, c, 1)
	awaitCommitted(t, c)

	paused.signal(syscall.SIGCONT)
	net.plug(mainBridge, 3)
	awaitOwners(t, c, 3)
	stopWorker(added)
	acked.awaitGrowth(t, 100)
	stop()
	producers.Wait()
	awaitCommitted(t, c)
	stopWorker(paused)
	stopWorker(isolated)
	checkSink(t, contents(sink), deadLetters(t, c, deadLetterStream), acked)
}

// produceInOrder appends rising numbers to the streams of one node, each after the last has ended.
func produceInOrder(ctx context.Context, n *apart, acked *written) {
	for number := 1; conc.Sleep(ctx, 20*time.Millisecond) == nil; number++ {
		stream := fmt.Sprintf("g/%d/%d", n.i, number%16)
		ev := client.Event{Type: typeOf(n.i, number), Data: []byte(strconv.Itoa(number))}
		if _, err := n.beside.Append(ctx, stream, ev, "quorum"); err == nil {
			acked.note(fmt.Sprint(stream, " ", number), time.Now())
		}
	}
}

func checkSink(t *testing.T, sink string, letters []deadLetter, acked *written) {
	tokens := map[int]int64{}
	last := map[string]int{}
	seen := map[string]bool{}
	var fenced, repeated int
	for line := range strings.Lines(sink) {
		var part int
		var token int64
		var text []byte
		var e struct {
			Stream string
			Data   int
		}
		if _, err := fmt.Sscan(line, &part, &token, &text); err != nil || json.Unmarshal(text, &e) != nil {
			t.Fatalf("the sink has the line %q", line)
		}
		tokens[part] = max(tokens[part], token)
		key := fmt.Sprint(e.Stream, " ", e.Data)
		_, acknowledged := acked.acked[key]
		switch {
		case token < tokens[part]:
			fenced++
		case seen[key]:
			repeated++
		case acknowledged:
			if e.Data < last[e.Stream] {
				t.Errorf("%s came after %d", key, last[e.Stream])
			}
			seen[key] = true
			last[e.Stream] = e.Data
		}
	}
	t.Logf("%d events acknowledged, %d repeated, %d fenced off, %d dead letters", len(acked.acked), repeated, fenced, len(letters))
	setAside := checkDeadLetters(t, letters)
	for key := range acked.acked {
		if !seen[key] && !setAside[key] {
			t.Errorf("the acknowledged event %s is neither handled nor dead-lettered", key)
		}
	}
}

// checkDeadLetters returns the events that have one.
func checkDeadLetters(t *testing.T, letters []deadLetter) map[string]bool {
	setAside := map[string]bool{}
	for _, d := range letters {
		key := fmt.Sprint(d.Event.Stream, " ", string(d.Event.Data))
		wantError, bad := map[string]string{"fails": "exit status 3: no such card", "hangs": "timeout"}[d.Event.Type]
		switch {
		case !bad:
			t.Errorf("the %s event %s is dead-lettered: %s", d.Event.Type, key, d.Error)
		case setAside[key]:
			t.Errorf("%s has two dead letters", key)
		case !strings.Contains(d.Error, wantError):
			t.Errorf("the dead letter of %s has the error %q, want %q", key, d.Error, wantError)
		}
		setAside[key] = true
	}
	if len(letters) == 0 {
		t.Error("no event has failed")
	}
	return setAside
}
