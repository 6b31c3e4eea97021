package topology

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// fakePods responds for each pod by a letter: r is ready, f is filling, d is down, and p is a proxy's page.
type fakePods func() string

func (p fakePods) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch state := p()[r.URL.Host[len("pod")]-'0']; {
	case state == 'd':
		return nil, errors.New("connection refused")
	case state == 'p':
		fmt.Fprintln(w, "<html>")
	case state == 'f' && r.URL.Query().Get("data") == "true":
		http.Error(w, "this node is joining", http.StatusServiceUnavailable)
	default:
		fmt.Fprintln(w, "ready")
	}
	return w.Result(), nil
}

const rolloutSteady, rolloutWait = 25 * time.Second, 2 * time.Minute

// awaitRollout runs a check while the pods go through some states, each for ten seconds, and stay in the last.
func awaitRollout(t *testing.T, replicas int, states ...string) (obstacles string, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		now := fakePods(func() string { return states[min(int(time.Since(began)/(10*time.Second)), len(states)-1)] })
		c := rolloutCheck{Client: &http.Client{Transport: now}, Replicas: replicas, Steady: rolloutSteady, Wait: rolloutWait}
		for i := range states[0] {
			c.Pods = append(c.Pods, fmt.Sprint("http://pod", i))
		}
		found, err := c.Await(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		obstacles, took = strings.Join(found, "\n"), time.Since(began)
	})
	return obstacles, took
}

func TestWhichRolloutsMayBegin(t *testing.T) {
	for _, c := range []struct {
		pods     string
		replicas int
		want     string
	}{
		{"rrr", 3, ""},
		{"rrr", 5, ""},
		{"rrd", 3, ""}, // the repair of a bad upgrade
		{"rrf", 3, ""},
		{"rrrd", 3, ""}, // after a decommission
		{"rrr", 0, ""},
		{"", 3, ""},
		{"d", 1, ""},
		{"drr", 3, "pod0 is not ready"},
		{"rfr", 3, "pod1 is not ready: this node is joining"},
		{"rpr", 3, "pod1 is not ready"},
		{"ddd", 3, "pod0 is not ready"}, // the check may be cut off from healthy pods
		{"rdrd", 3, "pod1 is not ready"},
		{"rrrr", 3, "pod3 would be removed"},
		{"rrrfd", 3, "pod3 would be removed"},
	} {
		if got, _ := awaitRollout(t, c.replicas, c.pods); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestAnEarlierRolloutEndsFirst(t *testing.T) {
	states := []string{"rrd", "rrr", "rdr", "rrr", "drr", "rrr"}
	if got, took := awaitRollout(t, 3, states...); got != "" || took != 50*time.Second+rolloutSteady {
		t.Errorf("%q after %s", got, took)
	}
}

func TestPodsThatNeverSettleEndTheWait(t *testing.T) {
	states := strings.Fields(strings.Repeat("rrd rrr ", 50))
	if got, took := awaitRollout(t, 3, states...); got == "" || took > rolloutWait+rolloutSteady {
		t.Errorf("%q after %s", got, took)
	}
}
