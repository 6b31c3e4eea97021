//go:build linux

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// statusIn is the output of "dunlin status" in a container; empty if that fails.
func statusIn(c *container) (s admin.Status) {
	p := c.start("dunlin", "status", "-o", "json")
	p.wait(deployDeadline)
	_ = json.Unmarshal([]byte(p.log.String()), &s) // the caller asks again
	return s
}

// settled reports whether a cluster has so many members, all full and alive, and no topology change.
func settled(s admin.Status, count int) bool {
	for _, m := range s.Members {
		if m.State != "normal" || !m.Alive {
			return false
		}
	}
	return len(s.Members) == count && s.Change == nil
}

func awaitNormalMembers(c *container, count int) {
	c.net.t.Helper()
	await(c.net.t, deployDeadline, fmt.Sprintf("%s to see %d normal members", c.hostname, count), func() bool { return settled(statusIn(c), count) })
}

// shownPassword finds the password in the output of "dunlin user".
var shownPassword = regexp.MustCompile(`(?m)^\w+  (\S{20,})$`)

// chartRelease is the chart's cluster, and a client of its Service.
type chartRelease struct {
	*kubelet
	ca, password string
	written      int
}

// documented runs a command of the install page in pod 0, with ID replaced.
func (r *chartRelease) documented(command, id string) string {
	r.t.Helper()
	if !strings.Contains(contents("../../../docs/kubernetes.md"), "kubectl exec dunlin-0 -- "+command) {
		r.t.Errorf("docs/kubernetes.md lacks the command %q", command)
	}
	return r.pods[0].exec(strings.Fields(strings.NewReplacer("'", "", "ID", id).Replace(command))...)
}

// request reaches a pod under a name, as it would through a Service.
func (r *chartRelease) request(p *pod, host, method, path, body string) (int, string) {
	h := r.net.http(p.address)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(r.ca))
	h.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: host}
	req, _ := http.NewRequest(method, "https://"+r.net.host(p.address)+":7480"+path, strings.NewReader(body)) // the URL is valid
	req.Host = host + ":7480"
	req.SetBasicAuth("tugs", r.password)
	resp, err := h.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a short body fails the comparison
	return resp.StatusCode, string(text)
}

// checkData writes an event, and reads all events from all replicas, through each pod.
func (r *chartRelease) checkData() {
	r.t.Helper()
	for _, p := range r.pods {
		awaitNormalMembers(p.container, len(r.pods))
	}
	if status, body := r.request(r.pods[0], "dunlin", "POST", "/v1/ingest?stream=harbour/tugs", `{"tug":"Knot"}`); status != http.StatusOK {
		r.t.Fatal(status, body)
	}
	r.written++
	for _, p := range r.pods {
		for _, host := range []string{"dunlin", "dunlin.harbour", "dunlin.harbour.svc", "dunlin" + chartDomain, "dunlin-nodes" + chartDomain, "events.example"} {
			status, body := r.request(p, host, "GET", "/v1/streams/harbour%2Ftugs/events?r=all", "")
			if status != http.StatusOK || strings.Count(body, "Knot") != r.written {
				r.t.Fatalf("%s as %s: %d %s; want %d events", p.hostname, host, status, body, r.written)
			}
		}
	}
}

func chartZone(ordinal int) string { return fmt.Sprint("zone-", ordinal%3) }

const chartHosts = "config.http.hosts={events.example}"

// TestDeployChart runs the chart's commands, environment and probes on the image's file system,
// through the procedures of docs/kubernetes.md.
func TestDeployChart(t *testing.T) {
	r := &chartRelease{kubelet: newKubelet(t, 8)}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"install", r.install},
		{"kill all pods", r.killAll},
		{"delete a pod", r.deletePod},
		{"upgrade beside a broken pod", r.upgradeBesideBrokenPod},
		{"lose the quorum", r.loseQuorum},
		{"scale out and in", r.scale},
		{"lose a volume", r.loseVolume},
		{"back up", r.backUp},
	} {
		t.Log(step.name)
		step.run()
		r.checkData()
	}
}

func (r *chartRelease) install() {
	r.checkUpgrade("") // as Argo CD does before an install
	r.apply(chartHosts)
	for i := range 3 {
		r.run(i, i+1, chartZone(i))
	}
	r.publishDNS()
	r.awaitReady(0, 1, 2)
	awaitNormalMembers(r.pods[0].container, 3)
	r.documented("dunlin status", "")
	r.documented("dunlin user secret admin", "")
	r.documented("dunlin user secret admin --drop-old", "")
	r.password = shownPassword.FindStringSubmatch(r.documented("dunlin user add tugs --append 'harbour/*' --read 'harbour/*'", ""))[1]
	r.ca = r.documented("dunlin ca", "")
	zones := map[string]bool{}
	for _, m := range statusIn(r.pods[0].container).Members {
		zones[m.Zone] = true
	}
	if len(zones) != 3 {
		r.t.Errorf("the members are in the zones %v", zones)
	}
}

// killAll brings the pods back at new addresses, one of them at another pod's old one, while DNS is stale.
func (r *chartRelease) killAll() {
	for _, p := range r.pods {
		p.server.kill()
	}
	for i, address := range []int{4, 5, 1} {
		r.run(i, address, chartZone(i))
	}
	for _, p := range r.pods {
		if err := p.awaitProbe(p.spec.Startup); err != nil {
			r.t.Fatal(err)
		}
	}
	r.publishDNS()
	r.awaitReady(0, 1, 2)
}

// deletePod: a terminating pod is not ready but serves, and exits within its grace period.
func (r *chartRelease) deletePod() {
	p := r.pods[1]
	if err := p.server.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
	await(r.t, deployDeadline, "the pod to be unready", func() bool { return p.probe(p.spec.Readiness) != nil })
	if status, body := r.request(p, "dunlin", "GET", "/v1/streams/harbour%2Ftugs/events", ""); status != http.StatusOK {
		r.t.Errorf("a terminating pod responds with %d %s", status, body)
	}
	if code := p.server.wait(time.Duration(r.statefulSet().Spec.Template.Spec.GraceSeconds) * time.Second); code != 0 {
		r.t.Fatalf("exit code %d", code)
	}
	r.run(1, 6, "") // a pod without the label keeps its zone
	r.publishDNS()
	r.awaitReady(1)
}

// hookAddress is free while hooks and jobs run.
const hookAddress = 8

// checkUpgrade runs the hooks of an upgrade without their pauses. refusal is a part of the log of
// one that must fail, or empty.
func (r *chartRelease) checkUpgrade(refusal string, values ...string) {
	r.t.Helper()
	args := []string{"--steady", "0s"}
	if refusal != "" {
		args = append(args, "--wait", "0s")
	}
	err := r.runHooks(hookAddress, args, append(values, chartHosts)...)
	if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
		r.t.Fatalf("an upgrade with %q: %v; want %q", values, err, refusal)
	}
}

// upgradeBesideBrokenPod: the hook refuses a rollout that would begin with another pod than the broken one.
func (r *chartRelease) upgradeBesideBrokenPod() {
	if err := r.runHooks(hookAddress, nil, chartHosts); err != nil {
		r.t.Fatalf("an upgrade of a healthy cluster: %v", err)
	}
	for _, c := range []struct {
		broken  int
		refusal string
	}{{0, "dunlin-0.dunlin-nodes" + chartDomain + ":7483 is not ready"}, {2, ""}} {
		p := r.pods[c.broken]
		p.server.kill()
		r.checkUpgrade(c.refusal)
		r.checkUpgrade("", "updateStrategy=OnDelete")
		r.run(c.broken, p.address, chartZone(c.broken))
		r.awaitReady(c.broken)
	}
}

// loseQuorum: by default the last pod stays in the Service, but the hook lets no rollout begin.
func (r *chartRelease) loseQuorum() {
	if r.objects["Service/dunlin"].Spec.Unready {
		r.t.Error("the clients' Service publishes pods that are not ready")
	}
	r.apply(chartHosts, "readiness.quorum=always")
	strict := r.statefulSet().Spec.Template.Spec.Containers[0].Readiness
	r.apply(chartHosts)
	last := r.pods[0]
	if err := last.probe(strict); err != nil {
		r.t.Errorf("with readiness.quorum=always and a quorum: %v", err)
	}

	r.pods[1].server.kill()
	r.pods[2].server.kill()
	last.awaitNoQuorum()
	if err := last.probe(last.spec.Readiness); err != nil {
		r.t.Errorf("the last pod leaves the Service: %v", err)
	}
	if last.probe(strict) == nil {
		r.t.Error("with readiness.quorum=always, the last pod stays in the Service")
	}
	if status, body := r.request(last, "dunlin", "POST", "/v1/ingest?stream=harbour/tugs&w=one", `{"tug":"Knot"}`); status != http.StatusOK {
		r.t.Fatal(status, body)
	}
	r.written++
	r.checkUpgrade("dunlin-0.dunlin-nodes" + chartDomain + ":7483 is not ready")

	for _, i := range []int{1, 2} {
		r.run(i, r.pods[i].address, chartZone(i))
	}
	r.awaitReady(0, 1, 2)
}

func (r *chartRelease) scale() {
	template := r.statefulSet().Spec.Template
	r.checkUpgrade("", "replicas=5")
	r.apply(chartHosts, "replicas=5")
	if !reflect.DeepEqual(template, r.statefulSet().Spec.Template) {
		r.t.Error("scaling changes the pod template, which would restart all pods")
	}
	r.run(3, 2, chartZone(3))
	r.run(4, 3, chartZone(4))
	r.publishDNS()
	r.awaitReady(3, 4)
	r.checkData()

	for last := 4; last >= 3; last-- {
		p := r.pods[last]
		r.checkUpgrade("is still a member", fmt.Sprint("replicas=", last))
		r.documented("dunlin node decommission ID --wait", statusIn(p.container).Node)
		if code := p.server.wait(deployDeadline); code != 0 {
			r.t.Fatalf("%s: exit code %d", p.hostname, code)
		}
		// Kubernetes restarts the container until it is scaled in. The node must not join again.
		again := p.serve(p.spec.Args)
		if again.wait(deployDeadline) != 1 || !strings.Contains(again.log.String(), "cannot rejoin") {
			r.t.Fatalf("%s is not refused after its decommission", p.hostname)
		}
		r.checkUpgrade("", fmt.Sprint("replicas=", last))
		delete(r.pods, last)
		r.apply(chartHosts, fmt.Sprint("replicas=", last))
		r.publishDNS()
	}
}

// loseVolume: the probe of a pod with an empty volume creates no second cluster.
func (r *chartRelease) loseVolume() {
	id := statusIn(r.pods[2].container).Node
	r.pods[2].server.kill()
	if err := os.RemoveAll(r.volume(r.statefulSet().Spec.Template, "dunlin-2", "data")); err != nil {
		r.t.Fatal(err)
	}
	r.run(2, 7, chartZone(2))
	r.publishDNS()
	p := r.pods[2]
	if p.awaitProbe(p.spec.Startup) == nil || !strings.Contains(p.server.log.String(), "dunlin node replace") {
		r.t.Fatal("a pod that has lost its volume does not ask to be replaced")
	}
	r.documented("dunlin node replace ID", id)
	r.run(2, 7, chartZone(2))
	p = r.pods[2]
	await(r.t, deployDeadline, "the new pod to be ready", func() bool { return p.probe(p.spec.Readiness) == nil })
	for _, m := range statusIn(p.container).Members {
		if m.Self && m.State != "normal" {
			r.t.Errorf("the disruption budget counts a pod that is %s", m.State)
		}
	}
	r.awaitReady(2)
}

func (r *chartRelease) backUp() {
	password := shownPassword.FindStringSubmatch(r.documented("dunlin user add backup --administrator", ""))[1]
	r.store("Secret/dunlin-backup", kubeObject{Data: map[string]string{"DUNLIN_USER": "backup", "DUNLIN_PASSWORD": password, "ca.pem": r.ca}})
	r.apply(chartHosts, "backup.destination=/backup/dunlin", "backup.existingClaim=backups", "backup.existingSecret=dunlin-backup")
	job := r.runJob("dunlin-backup", hookAddress)
	if out := job.exec("dunlin", "backup", "verify", "--read", "/backup/dunlin"); !strings.Contains(out, fmt.Sprintf("ok: %d rows read", r.written)) {
		r.t.Errorf("the backup lacks some of %d events:\n%s", r.written, out)
	}
}
