package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

var seaweed = flag.String("seaweedfs", "", "SeaweedFS's program, weed; TestS3 needs it")

// locationUser runs commands against one node.
type locationUser struct {
	t    *testing.T
	node *node
	env  []string // of the commands of expect, besides that of the tests
}

func newLocationUser(t *testing.T) locationUser {
	return locationUser{t: t, node: startCluster(t, 1)[0]}
}

func (u locationUser) expect(code int, text string, args ...string) string {
	u.t.Helper()
	switch {
	case args[0] == "event":
		args = append(args, "--node", u.node.host)
	case args[0] == "restore" || args[1] == "create":
		args = append(args, "--data-dir", u.node.dir)
	}
	got, out := cliWith(u.t, u.env, args...)
	if got != code || !strings.Contains(out, text) {
		u.t.Fatalf("%q: exit code %d, want %d and %q:\n%.2000s", args, got, code, text, out)
	}
	return out
}

// load writes events of about 1 KB that do not compress well.
func (u locationUser) load(count int) {
	u.t.Helper()
	var lines strings.Builder
	noise := make([]byte, 500)
	for i := range count {
		for j := range noise {
			noise[j] = byte(rand.Uint32())
		}
		fmt.Fprintf(&lines, `{"stream":"s/%d","data":"%x"}`+"\n", i%50, noise)
	}
	u.expect(0, "", "event", "load", "-f", writeFile(u.t, lines.String()))
}

// backUp returns the id of a new backup.
func (u locationUser) backUp(args ...string) string {
	u.t.Helper()
	out := u.expect(0, "", append([]string{"backup", "create", "-o", "json"}, args...)...)
	var result struct{ ID string }
	if err := json.Unmarshal([]byte(out[strings.Index(out, "{"):]), &result); err != nil {
		u.t.Fatalf("%v: %s", err, out)
	}
	return result.ID
}

func (u locationUser) events() []string {
	lines := strings.Split(u.expect(0, "", "event", "export"), "\n")
	lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "{") })
	slices.Sort(lines)
	return lines
}

func TestBackupLifeCycle(t *testing.T) {
	parallel(t)
	source, target := newLocationUser(t), newLocationUser(t)
	dir := filepath.Join(t.TempDir(), "backups")
	source.expect(1, "has no backups", "backup", "list", dir)
	source.load(200)
	first := source.backUp(dir)
	source.load(20)
	second := source.backUp(dir)
	source.expect(0, second, "backup", "list", dir, "--max-age", "1d")
	source.expect(1, "--max-age", "backup", "list", dir, "--max-age", "1ms")
	source.expect(1, "give the location above it", "backup", "list", filepath.Join(dir, second))
	target.expect(1, "another cluster", "backup", "create", dir)

	for _, name := range []string{"started.json", "manifest.json", "index/000001", "packs/000001"} {
		path := filepath.Join(dir, second, name)
		intact := []byte(contents(path))
		flipped := slices.Clone(intact)
		flipped[len(flipped)/2] ^= 1
		for _, damaged := range [][]byte{flipped, intact[:len(intact)-1]} {
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			source.expect(1, name+" is damaged", "backup", "verify", dir, "--read")
			source.expect(0, "ok", "backup", "verify", dir, "--read", "--backup", first)
		}
		if err := os.WriteFile(path, intact, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	source.expect(2, "--keep", "backup", "prune", dir)
	source.expect(0, "Removed 0 backups", "backup", "prune", dir, "--keep", "30d")
	source.expect(0, "Would remove 1 backup", "backup", "prune", dir, "--keep", "0", "--dry-run")
	source.expect(0, first+"  removed", "backup", "prune", dir, "--keep", "0")
	target.expect(0, "", "restore", dir, "--yes")
	if got := target.events(); len(got) != 220 || !slices.Equal(got, source.events()) {
		t.Errorf("the %d restored events differ from the source's", len(got))
	}
}

func TestBackupToAFullOrReadOnlyDisk(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skip("cannot mount a file system:", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	remount := func(flags uintptr, size string) {
		if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|flags, size); err != nil {
			t.Fatal(err)
		}
	}
	u := newLocationUser(t)
	u.load(100)
	first := u.backUp(dir)
	u.load(3000)
	u.expect(1, "no space left on device: free space", "backup", "create", dir)
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if strings.HasSuffix(path, ".tmp") {
			t.Errorf("%s was left behind", path)
		}
		return nil
	})
	remount(syscall.MS_RDONLY, "size=8m")
	u.expect(1, "read-only file system: mount", "backup", "create", dir)
	u.expect(0, first+"  ok: 100 rows", "backup", "verify", dir, "--read")
	remount(0, "size=8m")
	u.expect(0, u.backUp(dir)+"  ok: 3100 rows", "backup", "verify", dir, "--read")
}

// s3Env has a command use an S3 server as the writer, and nothing of this machine's AWS settings.
func s3Env(t *testing.T, endpoint string) (env []string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			env = append(env, name+"=")
		}
	}
	return append(env, "HOME="+t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL="+endpoint,
		"AWS_ACCESS_KEY_ID=WRITER", "AWS_SECRET_ACCESS_KEY=secret")
}

// s3Writer looks at a bucket without Dunlin's code. It reads no variables, and does not retry.
func s3Writer(endpoint string) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: &endpoint, UsePathStyle: true, Region: "us-east-1", Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider("WRITER", "secret", ""),
	})
}

// seaweedFS returns an S3 server that checks signatures, with the bucket "backups".
func seaweedFS(t *testing.T) (server *node, endpoint string) {
	host := loopback.Host(t)
	identities := writeFile(t, `{"identities": [
		{"name": "writer", "credentials": [{"accessKey": "WRITER", "secretKey": "secret"}], "actions": ["Admin", "Read", "List", "Write"]},
		{"name": "reader", "credentials": [{"accessKey": "READER", "secretKey": "secret"}], "actions": ["Read", "List"]}]}`)
	dir := t.TempDir()
	server = &node{t: t, host: host, program: *seaweed, args: []string{
		"server", "-dir", dir, "-ip", host, "-ip.bind", host, "-master.telemetry=false", "-master.volumeSizeLimitMB", "256", "-volume.max", "20",
		"-filer.localSocket", dir + "/filer.sock", "-s3", "-s3.localSocket", dir + "/s3.sock", "-s3.port.iceberg", "0", "-s3.config", identities,
	}}
	server.start()
	endpoint = "http://" + host + ":8333"
	await(t, 2*time.Minute, "SeaweedFS to make a bucket", func() bool {
		_, err := s3Writer(endpoint).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String("backups")})
		return err == nil
	})
	return server, endpoint
}

func TestS3(t *testing.T) {
	if *seaweed == "" {
		t.Skip("make s3 runs it")
	}
	server, endpoint := seaweedFS(t)
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL", endpoint)
	const location = "s3://backups/prod/eu west"
	source, target := newLocationUser(t), newLocationUser(t)
	source.load(100)

	source.expect(1, "no S3 credentials", "backup", "create", location)
	t.Setenv("AWS_ACCESS_KEY_ID", "WRITER")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "mistyped")
	source.expect(1, "refuses the credentials", "backup", "create", location)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	source.expect(1, `the bucket "bakcups" does not exist`, "backup", "create", "s3://bakcups/prod")
	source.expect(1, "does not use TLS", "backup", "create", location, "--endpoint", strings.TrimPrefix(endpoint, "http://"))
	first := source.backUp(location)

	// The server dies midway, and so does the command while it waits. The next run keeps what was stored.
	source.load(80_000)
	create := exec.Command(binary, "backup", "create", location, "--rate", "20MB", "--data-dir", source.node.dir)
	log, err := os.Create(filepath.Join(t.TempDir(), "create.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	create.Stderr = log
	if err := create.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = create.Process.Kill() })
	await(t, 2*time.Minute, "the first index file", func() bool { return countS3Files(t, endpoint, "/index/") > 1 })
	server.kill()
	await(t, 2*time.Minute, "the command to say that it waits", func() bool { return strings.Contains(contents(log.Name()), "retrying for up to 10 minutes") })
	_ = create.Process.Signal(os.Interrupt) // Wait tells what became of it
	if err := create.Wait(); err == nil {
		t.Fatal("the backup succeeded without its server")
	}
	server.start()
	await(t, 2*time.Minute, "SeaweedFS to return", func() bool {
		status, _ := get(endpoint)
		if status != http.StatusForbidden && status != http.StatusOK {
			return false
		}
		code, _ := cli(t, "backup", "verify", location, "--read")
		return code == 0
	})
	source.expect(0, "unfinished", "backup", "list", location)
	if out := source.expect(0, "reused", "backup", "create", location); !strings.Contains(out[strings.Index(out, "reused"):], "MiB") {
		t.Errorf("little was reused: %s", out)
	}
	source.backUp(location, "--full")
	source.expect(0, "Removed 1 backup", "backup", "prune", location, "--keep", "0")
	source.expect(0, first, "backup", "list", location) // the unfinished backup builds on it

	t.Setenv("AWS_ACCESS_KEY_ID", "READER")
	source.expect(1, "access denied", "backup", "create", location)
	source.expect(0, "ok: 80100 rows", "backup", "verify", location, "--read")
	target.expect(0, "", "restore", location, "--yes")
	if got := target.events(); len(got) != 80_100 || !slices.Equal(got, source.events()) {
		t.Errorf("the %d restored events differ from the source's", len(got))
	}
	source.searchS3("s3://backups/archive")
}

// searchS3 archives the events, and searches them without the cluster and without the right to write.
func (u locationUser) searchS3(location string) {
	search := []string{"query", `{stream=~"s/.*"} |= "c0ffe"`, "--limit", "0"}
	want := resultOf(u.t, append(search, "--node", u.node.host)...)
	u.t.Setenv("AWS_ACCESS_KEY_ID", "WRITER")
	u.backUp(location)
	u.expect(0, "", "cql", "-e", "TRUNCATE dunlin.events", "--node", u.node.host)
	u.backUp(location)
	u.node.kill()
	u.expect(0, "Archived the events", "backup", "prune", location, "--keep", "0", "--keep-events", "365d")

	u.t.Setenv("AWS_ACCESS_KEY_ID", "READER")
	u.expect(0, "keeps events for 365d", "backup", "list", location)
	if got := resultOf(u.t, append(search, "--archive", location)...); got != want || got == "" {
		u.t.Errorf("the archive has %d matches, which differ from the cluster's %d", strings.Count(got, "\n"), strings.Count(want, "\n"))
	}

	// The extract has several packs, and the erased event is in one of them.
	var first struct{ Data string }
	if err := json.Unmarshal([]byte(want[:strings.Index(want, "\n")]), &first); err != nil {
		u.t.Fatal(err)
	}
	erase := []string{"event", "erase", "--archive", location, fmt.Sprintf(`{stream=~"s/.+"} |= %q`, first.Data[:40]), "--yes"}
	if code, out := cli(u.t, erase...); code != 1 || !strings.Contains(out, "access denied") {
		u.t.Errorf("an erasure without the right to write exits with %d: %s", code, out)
	}
	u.t.Setenv("AWS_ACCESS_KEY_ID", "WRITER")
	if out := resultOf(u.t, erase...); !strings.Contains(out, "Erased 1 event") || !strings.Contains(out, "Deleted 1 file") {
		u.t.Errorf("the erasure says: %s", out)
	}
	u.expect(0, "Removed 0 backups", "backup", "prune", location, "--keep", "0")
	u.expect(0, "ok: 80099 rows", "backup", "verify", location, "--read")
	if got := resultOf(u.t, append(search, "--archive", location)...); got != want[strings.Index(want, "\n")+1:] {
		u.t.Errorf("after the erasure of one of %d matches, the archive has %d", strings.Count(want, "\n"), strings.Count(got, "\n"))
	}
}

func countS3Files(t *testing.T, endpoint, part string) (count int) {
	page, err := s3Writer(endpoint).ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String("backups")})
	if err != nil {
		return 0
	}
	for _, object := range page.Contents {
		if strings.Contains(*object.Key, part) {
			count++
		}
	}
	return count
}
