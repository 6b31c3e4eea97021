package systems

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// jetstreamSetup is NATS JetStream with one stream of three replicas, and a subject for each of the
// load's streams. It has no read from a majority.
type jetstreamSetup struct {
	sync       bool // each write is synced before it is acknowledged, as in Dunlin; by default every two minutes
	compressed bool
	publishing publishing
}

func (setup jetstreamSetup) start(ctx context.Context, s *system, o *options, dir string) error {
	urls, err := s.nodes.LaunchNATS(filepath.Join(o.servers, "nats-server"), dir, setup.sync)
	if err != nil {
		return err
	}
	t := &jetstreamTarget{publishing: setup.publishing}
	s.one, s.files = t, jetstreamFiles
	s.scattered, s.count = t, t.count
	for i := range 3 { // clients are spread over the nodes, as Dunlin's are
		if err := t.connect(ctx, s, urls[i]); err != nil {
			return err
		}
	}
	config := jetstream.StreamConfig{
		Name: "bench", Subjects: []string{"bench.*"}, Replicas: 3, Storage: jetstream.FileStorage, AllowDirect: true,
		AllowAtomicPublish: setup.publishing == atomicBatches, AllowBatchPublish: setup.publishing == fastBatches,
	}
	if setup.compressed {
		config.Compression = jetstream.S2Compression
	}
	return s.nodes.Until(ctx, retryPause, func(ctx context.Context) error {
		if _, err := t.connections[0].CreateStream(ctx, config); err != nil { // it can be repeated
			return err
		}
		return t.check(ctx)
	})
}

// jetstreamTarget gives each client one of the nodes.
type jetstreamTarget struct {
	connections []jetstream.JetStream
	turn        atomic.Uint64
	publishing  publishing
}

func (t *jetstreamTarget) connect(ctx context.Context, s *system, url string) error {
	return s.nodes.Until(ctx, retryPause, func(context.Context) error {
		c, err := nats.Connect(url)
		if err != nil {
			return err
		}
		s.closers = append(s.closers, c.Close)
		js, err := jetstream.New(c)
		t.connections = append(t.connections, js)
		return err
	})
}

// check returns an error unless each node reaches the stream's leader, and both followers are current.
func (t *jetstreamTarget) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // without a leader, no response comes
	defer cancel()
	for _, js := range t.connections {
		stream, err := js.Stream(ctx, "bench")
		if err != nil {
			return err
		}
		cluster := stream.CachedInfo().Cluster
		if cluster == nil || cluster.Leader == "" || len(cluster.Replicas) != 2 {
			return errors.New("the stream lacks a leader or a follower")
		}
		for _, follower := range cluster.Replicas {
			if !follower.Current || follower.Offline {
				return fmt.Errorf("the follower %s is not current", follower.Name)
			}
		}
	}
	return nil
}

// next is a connection to the next of the nodes.
func (t *jetstreamTarget) next() jetstream.JetStream {
	return t.connections[t.turn.Add(1)%uint64(len(t.connections))]
}

// subject is the load's stream as NATS writes names.
func subject(stream string) string { return strings.ReplaceAll(stream, "/", ".") }

func (t *jetstreamTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	return t.appendEvents(ctx, inStream(stream, data))
}

func (t *jetstreamTarget) appendEvents(ctx context.Context, events []event) (int, error) {
	js := t.next()
	if t.publishing != plainPublishing {
		return acknowledged(len(events), publishBatch(ctx, js.Conn(), t.publishing, events))
	}
	acks := make([]jetstream.PubAckFuture, len(events))
	for i, e := range events {
		var err error
		if acks[i], err = js.PublishAsync(subject(e.stream), e.data); err != nil {
			return 0, err
		}
	}
	for i, a := range acks {
		select {
		case <-a.Ok():
		case err := <-a.Err():
			return i, err
		case <-ctx.Done():
			return i, ctx.Err()
		}
	}
	return len(events), nil
}

func (t *jetstreamTarget) count(ctx context.Context) (int64, error) {
	stream, err := t.next().Stream(ctx, "bench")
	if err != nil {
		return 0, err
	}
	return int64(stream.CachedInfo().State.Msgs), nil
}

// Read asks any replica for events of a subject, the oldest first: what JetStream offers
// for one request.
func (t *jetstreamTarget) Read(ctx context.Context, stream string, limit int) (events int, err error) {
	c := t.next().Conn()
	inbox := c.NewInbox()
	answers, err := c.SubscribeSync(inbox)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, answers.Unsubscribe()) }()
	question := fmt.Sprintf(`{"seq":1,"batch":%d,"next_by_subj":%q}`, limit, subject(stream))
	if err := c.PublishRequest("$JS.API.DIRECT.GET.bench", inbox, []byte(question)); err != nil {
		return 0, err
	}
	for {
		m, err := answers.NextMsgWithContext(ctx)
		switch {
		case err != nil:
			return events, err
		case m.Header.Get("Status") == "404", m.Header.Get("Status") == "204": // there is none, or no more
			return events, nil
		case m.Header.Get("Status") != "":
			return events, errors.New(m.Header.Get("Status") + " " + m.Header.Get("Description"))
		}
		events++
	}
}
