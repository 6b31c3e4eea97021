package life

import (
	"math/bits"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// found bootstraps a cluster on empty machines, as docs/install.md says.
func (w *world) found() {
	first := w.machines[0]
	w.secret = ""
	w.session = ""
	w.catalog = 0
	w.configure(first, true, "")
	first.member = true
	w.start(first)
	w.addOperator(first)
	w.addAnalyst(first)
	w.configure(first, false, "")
	if w.settings.Protected {
		w.insist("requiring logins", func(to *machine) bool {
			return w.expect(w.send(adminRequest(to, http.MethodPost, "/v1/auth", struct{}{})), http.StatusOK)
		})
	}
	for _, m := range w.machines[1:w.settings.Nodes] {
		w.await(time.Minute, time.Second, func() string { return pendingUnless(w.join(m), "no invitation") })
	}
	w.await(10*time.Minute, time.Second, func() string {
		w.handleExits()
		return w.unsettledMembers()
	})
	w.createTables()
}

func pendingUnless(done bool, reason string) string {
	if done {
		return ""
	}
	return reason
}

func (w *world) configure(m *machine, founder bool, token string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.founder = founder
	m.token = token
}

// addOperator creates the first user. That takes the node's key, on the node's own machine.
func (w *world) addOperator(m *machine) {
	change := access.Change{Kind: access.AddUser, Name: operatorName, Grants: []access.Grant{access.Administer()}}
	w.await(time.Minute, time.Second, func() string {
		m.mu.Lock()
		local, key := w.newHTTPClient(m.host), m.key
		m.mu.Unlock()
		r := adminRequest(m, http.MethodPost, "/v1/users", change)
		r.header.Set("Authorization", "Bearer "+key)
		got := w.exchange(local, r)
		var added client.AccessChanged
		if got.status != http.StatusOK || !w.decode(got, got.body, &added) {
			return got.String()
		}
		w.secret = added.Secret
		return pendingUnless(w.status(m) != nil, "no status")
	})
}

// join starts a new node on an empty machine.
func (w *world) join(m *machine) bool {
	var invitation client.Invitation
	if !w.fetch(adminRequest(w.connectedNode(), http.MethodPost, "/v1/invitations", client.InviteRequest{Seconds: (30 * day).Seconds()}), &invitation) {
		return false
	}
	w.configure(m, false, invitation.Token)
	m.member = true
	w.start(m)
	return true
}

// unsettledMembers says why the members are not all ready, and agreed on who they are; "": they are.
func (w *world) unsettledMembers() string {
	for _, m := range w.members() {
		if m.down {
			return "a node is down"
		}
		if ready := w.send(adminRequest(m, http.MethodGet, "/readyz", nil)); ready.status != http.StatusOK {
			return ready.String()
		}
		status := w.status(m)
		if status == nil || status.Change != nil || len(status.ReplicationChanges) > 0 || len(status.Members) != len(w.members()) {
			return "the topology is changing: " + mustJSON(status)
		}
		if slices.ContainsFunc(status.Members, func(other admin.Member) bool { return !other.Alive }) {
			return "a node takes another for dead"
		}
	}
	return ""
}

// awaitTopology ends the topology change once the members have settled.
func (w *world) awaitTopology(event string) {
	w.later("waiting for the "+event, 5*time.Second, func() bool {
		if w.unsettledMembers() != "" {
			return false
		}
		w.moving--
		w.vacancy = w.vacancy && w.moving > 0
		for _, m := range w.machines {
			m.replaced = m.replaced && w.vacancy
		}
		w.happened(event)
		return true
	})
}

// resize adds a node on the spare machine, or else decommissions the node there.
func (w *world) resize() {
	if w.settings.Nodes == 1 || w.moving > 0 || w.outage() || w.fragileMachine() != nil {
		return
	}
	spare := w.machines[w.settings.Nodes]
	change := client.ChangeRequest{Kind: client.KindDecommission, Node: spare.id}
	if !spare.member {
		change = client.ChangeRequest{Kind: client.KindJoin, Add: []string{spare.zone}}
	}
	if !w.expect(w.send(adminRequest(w.connectedNode(), http.MethodPost, "/v1/layout/plan", change)), http.StatusOK) {
		return
	}
	w.moving++
	w.later("starting the "+change.Kind, 0, func() bool {
		switch {
		case change.Kind == client.KindJoin:
			if !w.join(spare) {
				return false
			}
		case spare.member && !w.changeTopology(change):
			return false
		}
		spare.leaving = spare.member && change.Kind == client.KindDecommission
		w.awaitTopology(change.Kind)
		return true
	})
}

// changeTopology reports whether a change was accepted. A conflict passes with time: a node may not
// have noticed yet that another is dead, or an earlier attempt is in progress.
func (w *world) changeTopology(change client.ChangeRequest) bool {
	got := w.send(adminRequest(w.connectedNode(), http.MethodPost, "/v1/layout/changes", change))
	return got.status != http.StatusConflict && w.expect(got, http.StatusOK, http.StatusAccepted)
}

// replace gives a machine a new disk, and its node a successor.
func (w *world) replace(m *machine) {
	dead := m.id
	w.retire(m)
	if w.settings.Nodes == 1 {
		w.refound()
		return
	}
	m.damaged = true
	m.replaced = true
	m.doubted = nil
	w.eachVersion(func(v *version) { v.harmed |= 1 << m.index })
	w.moving++
	w.vacancy = true
	change := client.ChangeRequest{Kind: client.KindReplace, Node: dead, AcceptDataLoss: w.settings.Replicas == 1}
	w.later("replacing a node", 10*time.Second, func() bool {
		if !w.changeTopology(change) || !w.join(m) {
			return false
		}
		w.awaitTopology("replacement")
		return true
	})
}

// refound replaces the only node: the operator founds a new cluster, and restores the last backup.
func (w *world) refound() {
	w.chores, w.erasures = nil, nil
	w.forgetGroup()
	w.filling = false
	w.vacateDisks()
	w.machines[0].damaged = false
	w.machines[0].doubted = nil
	w.found()
	if len(w.backups) > 0 {
		for _, name := range allTables() {
			w.restoreTable(w.backups[len(w.backups)-1], name)
		}
	}
	// A location holds the backups of one cluster.
	w.backups = nil
	w.repo = backup.Open(objstore.Dir(w.Backups + "/" + w.machines[0].id))
	w.happened("replacement")
}

// eachVersion visits the writes to all tables that the cluster holds.
func (w *world) eachVersion(visit func(*version)) {
	for _, t := range w.tables {
		t.eachVersion(visit)
	}
	for _, t := range w.offline {
		t.eachVersion(visit)
	}
}

// damagedMachines has a bit for each machine that has had a damaged or lost disk since the last healing.
func (w *world) damagedMachines() (mask uint8) {
	for _, m := range w.machines {
		if m.damaged {
			mask |= 1 << m.index
		}
	}
	return mask
}

// mayHaveLostRows reports whether as many machines are damaged as a row has replicas.
func (w *world) mayHaveLostRows() bool {
	return bits.OnesCount8(w.damagedMachines()) >= w.settings.Replicas
}
