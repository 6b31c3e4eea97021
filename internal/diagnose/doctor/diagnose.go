package doctor

import (
	"cmp"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// The limits are those of the alert rules.
const (
	backupAgeDefault = 26 * time.Hour
	certificateMin   = 7 * 24 * time.Hour
	gcBlockedMax     = 6 * time.Hour
	hintAgeMax       = time.Hour
	moveIdleMax      = 15 * time.Minute
	unverifiedMax    = 4 * time.Hour
	// changeWaitMax is how long a phase may last before what it waits for counts as trouble.
	changeWaitMax = time.Minute
)

// Options adapt a diagnosis to the caller.
type Options struct {
	client.DiagnoseOptions
	// LoggedIn says that the caller has credentials, so commands can reach any node from where the
	// caller is. Otherwise they must run on a node's machine, and use its admin.key.
	LoggedIn bool
}

// exam is one diagnosis in the making.
type exam struct {
	*Snapshot
	Options
	findings []client.Finding
}

// Diagnose lists what is wrong, worst first.
func Diagnose(s *Snapshot, o Options) client.Diagnosis {
	e := &exam{Snapshot: s, Options: o, findings: []client.Finding{}}
	// Findings of equal severity keep this order, which puts causes before their effects.
	e.checkLostData()
	e.checkRecoveryLoss()
	e.checkQuorums()
	e.checkMajority()
	e.checkMembers()
	e.checkCrashes()
	e.checkLostWrites()
	e.checkPanics()
	e.checkShortages()
	e.checkDatacenters()
	e.checkTolerance()
	e.checkDisks()
	e.checkClocks()
	e.checkFutureTimestamps()
	e.checkReadiness()
	e.checkDamage()
	e.checkVoting()
	e.checkCertificates()
	e.checkChange()
	e.checkQueue()
	e.checkHints()
	e.checkRepair()
	e.checkDiscards()
	e.checkTombstoneGC()
	e.checkErasures()
	e.checkMerges()
	e.checkRetention()
	e.checkSuspendedPeriods()
	e.checkSizeLimits()
	e.checkStreamRules()
	e.checkBackup()
	e.checkGroups()
	e.checkShippers()
	e.checkLabels()
	e.checkVersions()
	e.checkSettings()
	e.checkEventsWindow()
	e.checkInsecure()

	order := []string{client.SeverityCritical, client.SeverityWarning, client.SeverityNote}
	slices.SortStableFunc(e.findings, func(a, b client.Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return client.Diagnosis{
		Healthy:  len(e.findings) == 0 || e.findings[0].Severity == client.SeverityNote,
		Members:  len(s.Members),
		Findings: e.findings,
	}
}

func (e *exam) add(f client.Finding) { e.findings = append(e.findings, f) }

// at is a dunlin command that addresses the admin port of m, which has sent a report.
func (e *exam) at(m *Member, description, command string) client.Fix {
	if e.LoggedIn {
		return client.Fix{Description: description, Command: command + " --node " + Quote(m.Admin)}
	}
	return onMachine(m, description, command+" --data-dir "+Quote(m.Report.DataDir))
}

// anywhere is a dunlin command that any member can serve. It goes to the one that was asked.
func (e *exam) anywhere(description, command string) client.Fix {
	return e.at(e.member(e.Self), description, command)
}

// onMachine is a command for the machine of m.
func onMachine(m *Member, description, command string) client.Fix {
	return client.Fix{Description: description, Command: command, Host: m.host()}
}
