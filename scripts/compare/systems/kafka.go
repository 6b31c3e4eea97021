package systems

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// kafkaConfig makes a node both broker and controller. The timeouts of a day keep an overloaded
// machine from moving the partitions' leaders, and from shrinking their sets of replicas. The last two
// let the nodes start on a busy machine.
const kafkaConfig = `process.roles=broker,controller
node.id=%[1]d
listeners=PLAINTEXT://%[2]s:9092,CONTROLLER://%[2]s:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=%[3]s
log.dirs=%[4]s
auto.create.topics.enable=false
broker.session.timeout.ms=86400000
controller.quorum.fetch.timeout.ms=86400000
replica.lag.time.max.ms=86400000
initial.broker.registration.timeout.ms=600000
controller.quorum.election.timeout.ms=5000
`

const (
	kafkaClusterID  = "Y29tcGFyZS1jbHVzdGVyIQ" // any 16 bytes, in base64
	kafkaTopic      = "bench"
	kafkaPartitions = 12
	// kafkaProducers share the load's callers. A producer merges the batches that wait for one broker.
	kafkaProducers = 6
)

// kafkaJVM has the heap and the collector's settings of Kafka's own start script.
var kafkaJVM = []string{
	"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	"-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15",
	"-XX:+PerfDisableSharedMem", "-XX:+ExitOnOutOfMemoryError", fixedCompilerThreads,
	"-Djava.net.preferIPv4Stack=true", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
}

// kafkaSetup is three nodes in KRaft mode on 127.0.network.x, with one topic. Without sync, it has
// Kafka's default, which leaves the flush to the operating system.
type kafkaSetup struct {
	network int
	sync    bool
}

func (setup kafkaSetup) start(ctx context.Context, s *system, o *options, dir string) error {
	hosts := servers.Hosts(setup.network, 1, 3)
	if err := launchKafka(ctx, &s.nodes, o.kafka, dir, hosts); err != nil {
		return err
	}
	t, err := connectKafka(hosts)
	if err != nil {
		return err
	}
	s.one, s.scattered, s.count, s.files = t, t, t.count, kafkaFiles
	for _, producer := range t.producers {
		s.closers = append(s.closers, producer.Close)
	}
	if err := s.nodes.Until(ctx, retryPause, func(ctx context.Context) error { return t.create(ctx, setup.sync) }); err != nil {
		return err
	}
	return s.nodes.Until(ctx, retryPause, t.check)
}

func launchKafka(ctx context.Context, nodes *servers.Group, jars, dir string, hosts []string) error {
	if jarVersion(jars, kafkaJar) == "" {
		return fmt.Errorf(`%s lacks Kafka's jars: run "scripts/drivers/get.sh kafka"`, jars)
	}
	if err := errors.Join(servers.CheckFree(hosts, "9092"), servers.CheckFree(hosts, "9093")); err != nil {
		return err
	}
	var voters []string
	for i, host := range hosts {
		voters = append(voters, fmt.Sprintf("%d@%s:9093", i+1, host))
	}
	classPath := filepath.Join(jars, "*")
	for i, host := range hosts {
		name := fmt.Sprint("kafka", i+1)
		file := filepath.Join(dir, name+".properties")
		config := fmt.Sprintf(kafkaConfig, i+1, host, strings.Join(voters, ","), filepath.Join(dir, name))
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			return err
		}
		format := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-cp", classPath,
			"kafka.tools.StorageTool", "format", "--cluster-id", kafkaClusterID, "--config", file)
		if out, err := format.CombinedOutput(); err != nil {
			return fmt.Errorf("format the directory of %s: %w: %.500s", name, err, out)
		}
		if err := nodes.Launch(dir, name, "java", append(kafkaJVM, "-cp", classPath, "kafka.Kafka", file)...); err != nil {
			return err
		}
	}
	return nil
}

// kafkaTarget writes each event as a record whose key is its stream.
type kafkaTarget struct {
	producers []*kgo.Client
	admin     *kadm.Client
	turn      atomic.Uint64
}

func connectKafka(hosts []string) (*kafkaTarget, error) {
	t := new(kafkaTarget)
	for i := range kafkaProducers {
		producer, err := kgo.NewClient(
			kgo.SeedBrokers(hosts[i%len(hosts)]+":9092"),
			kgo.DefaultProduceTopic(kafkaTopic),
			kgo.RequiredAcks(kgo.AllISRAcks()),
			kgo.ProducerBatchCompression(kgo.ZstdCompression()),
		)
		if err != nil {
			return nil, err
		}
		t.producers = append(t.producers, producer)
	}
	t.admin = kadm.NewClient(t.producers[0])
	return t, nil
}

func (t *kafkaTarget) create(ctx context.Context, sync bool) error {
	settings := map[string]*string{"min.insync.replicas": new("2")}
	if sync {
		settings["flush.messages"] = new("1")
	}
	_, err := t.admin.CreateTopic(ctx, kafkaPartitions, 3, settings, kafkaTopic)
	if errors.Is(err, kerr.TopicAlreadyExists) { // from an attempt that has timed out
		return nil
	}
	return err
}

// check returns an error unless each partition has three replicas in sync, and its preferred leader responds.
func (t *kafkaTarget) check(ctx context.Context) error {
	topics, err := t.admin.ListTopics(ctx, kafkaTopic)
	if err != nil {
		return err
	}
	partitions := topics[kafkaTopic].Partitions
	if len(partitions) != kafkaPartitions {
		return fmt.Errorf("%s has %d of %d partitions", kafkaTopic, len(partitions), kafkaPartitions)
	}
	for _, p := range partitions {
		if len(p.ISR) != 3 || p.Leader != p.Replicas[0] {
			return fmt.Errorf("partition %d has the leader %d, and %v of the replicas %v in sync", p.Partition, p.Leader, p.ISR, p.Replicas)
		}
	}
	_, err = t.count(ctx)
	return err
}

// count adds up the partitions' high watermarks, below which all replicas in sync have the records.
func (t *kafkaTarget) count(ctx context.Context) (records int64, err error) {
	ends, err := t.admin.ListEndOffsets(ctx, kafkaTopic)
	if err != nil {
		return 0, err
	}
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	return records, ends.Error()
}

func (t *kafkaTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	return t.appendEvents(ctx, inStream(stream, data))
}

func (t *kafkaTarget) appendEvents(ctx context.Context, events []event) (int, error) {
	records := make([]*kgo.Record, len(events))
	for i, e := range events {
		records[i] = &kgo.Record{Key: []byte(e.stream), Value: e.data}
	}
	producer := t.producers[t.turn.Add(1)%kafkaProducers]
	return acknowledged(len(events), producer.ProduceSync(ctx, records...).FirstErr())
}

func (*kafkaTarget) Read(context.Context, string, int) (int, error) { return 0, errors.ErrUnsupported }
