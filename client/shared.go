package client

import (
	"time"

	"github.com/dunlindb/dunlin/client/apitypes"
)

// This file names what the client shares with nodes. For the fields and methods of each, see
// "go doc github.com/dunlindb/dunlin/client/apitypes".

// The requests and responses of the HTTP port and the admin port.
type (
	Aborted            = apitypes.Aborted
	AbortedReplication = apitypes.AbortedReplication
	AccessChanged      = apitypes.AccessChanged
	Appended           = apitypes.Appended
	Authority          = apitypes.Authority
	BackupRecorded     = apitypes.BackupRecorded
	BackupReport       = apitypes.BackupReport
	ChangeProgress     = apitypes.ChangeProgress
	ChangeRequest      = apitypes.ChangeRequest
	ClearedLoss        = apitypes.ClearedLoss
	ClockConfirmation  = apitypes.ClockConfirmation
	ClockPlan          = apitypes.ClockPlan
	Clocks             = apitypes.Clocks
	Cluster            = apitypes.Cluster
	DeadLetter         = apitypes.DeadLetter
	DeadLetterCount    = apitypes.DeadLetterCount
	DiagnoseOptions    = apitypes.DiagnoseOptions
	Diagnosis          = apitypes.Diagnosis
	ErasureWarning     = apitypes.ErasureWarning
	EventSelection     = apitypes.EventSelection
	Finding            = apitypes.Finding
	FirstLogin         = apitypes.FirstLogin
	Fix                = apitypes.Fix
	ForgetOptions      = apitypes.ForgetOptions
	Group              = apitypes.Group
	GroupAtRisk        = apitypes.GroupAtRisk
	GroupChange        = apitypes.GroupChange
	GroupConfig        = apitypes.GroupConfig
	GroupDeadLetters   = apitypes.GroupDeadLetters
	GroupOvertaken     = apitypes.GroupOvertaken
	GroupPause         = apitypes.GroupPause
	GroupPosition      = apitypes.GroupPosition
	GroupProgress      = apitypes.GroupProgress
	GroupResumed       = apitypes.GroupResumed
	GroupSeek          = apitypes.GroupSeek
	GroupStall         = apitypes.GroupStall
	GroupWaiting       = apitypes.GroupWaiting
	GroupsAtRisk       = apitypes.GroupsAtRisk
	HeavyStream        = apitypes.HeavyStream
	Invitation         = apitypes.Invitation
	InviteRequest      = apitypes.InviteRequest
	Key                = apitypes.Key
	LastBackup         = apitypes.LastBackup
	LayoutPlan         = apitypes.LayoutPlan
	LimitedDisk        = apitypes.LimitedDisk
	Locations          = apitypes.Locations
	Loss               = apitypes.Loss
	LostWindow         = apitypes.LostWindow
	Mark               = apitypes.Mark
	MergeOptions       = apitypes.MergeOptions
	Merged             = apitypes.Merged
	NodeClock          = apitypes.NodeClock
	NodePlan           = apitypes.NodePlan
	NodeProgress       = apitypes.NodeProgress
	OfflineTable       = apitypes.OfflineTable
	OfflineTables      = apitypes.OfflineTables
	Problem            = apitypes.Problem
	QuorumLoss         = apitypes.QuorumLoss
	Receipt            = apitypes.Receipt
	RecoverRequest     = apitypes.RecoverRequest
	RecoveryPlan       = apitypes.RecoveryPlan
	ReplacedMember     = apitypes.ReplacedMember
	ReplacedTable      = apitypes.ReplacedTable
	ReplicaReceipt     = apitypes.ReplicaReceipt
	Replication        = apitypes.Replication
	ReplicationChange  = apitypes.ReplicationChange
	RetentionChange    = apitypes.RetentionChange
	RetentionChanged   = apitypes.RetentionChanged
	RetentionLoss      = apitypes.RetentionLoss
	RetentionRule      = apitypes.RetentionRule
	RisingCutoff       = apitypes.RisingCutoff
	RotateRequest      = apitypes.RotateRequest
	SizeLimit          = apitypes.SizeLimit
	SizeLimitPlan      = apitypes.SizeLimitPlan
	Standing           = apitypes.Standing
	StopRequest        = apitypes.StopRequest
	StopVerdict        = apitypes.StopVerdict
	StoredMatch        = apitypes.StoredMatch
	Stream             = apitypes.Stream
	StreamLoss         = apitypes.StreamLoss
	StreamRetention    = apitypes.StreamRetention
	TablePlan          = apitypes.TablePlan
	Uncovered          = apitypes.Uncovered
	UndropOptions      = apitypes.UndropOptions
	Undropped          = apitypes.Undropped
	UndroppedTable     = apitypes.UndroppedTable
	User               = apitypes.User
	UserChange         = apitypes.UserChange
	Waiting            = apitypes.Waiting
)

// The names and values that nodes use too.
const (
	CAFile                   = apitypes.CAFile
	CAVariable               = apitypes.CAVariable
	FirstLoginFile           = apitypes.FirstLoginFile
	KeyFile                  = apitypes.KeyFile
	KindDecommission         = apitypes.KindDecommission
	KindJoin                 = apitypes.KindJoin
	KindRecover              = apitypes.KindRecover
	KindRemove               = apitypes.KindRemove
	KindReplace              = apitypes.KindReplace
	KindReplication          = apitypes.KindReplication
	KindZone                 = apitypes.KindZone
	NodeVariable             = apitypes.NodeVariable
	PasswordVariable         = apitypes.PasswordVariable
	ReasonCatalogUnconfirmed = apitypes.ReasonCatalogUnconfirmed
	ReasonLogQuery           = apitypes.ReasonLogQuery
	ReasonMergeUnfinished    = apitypes.ReasonMergeUnfinished
	ReasonWideErasure        = apitypes.ReasonWideErasure
	ReplicationBlocked       = apitypes.ReplicationBlocked
	ReplicationCopying       = apitypes.ReplicationCopying
	ReplicationQueued        = apitypes.ReplicationQueued
	RotateAfter              = apitypes.RotateAfter
	SelfNode                 = apitypes.SelfNode
	SeverityCritical         = apitypes.SeverityCritical
	SeverityNote             = apitypes.SeverityNote
	SeverityWarning          = apitypes.SeverityWarning
	URLFile                  = apitypes.URLFile
	UserVariable             = apitypes.UserVariable
	WaitingAtLeast           = apitypes.WaitingAtLeast
	WaitingCounted           = apitypes.WaitingCounted
	WaitingEstimated         = apitypes.WaitingEstimated
)

// Errors of conditional writes, for errors.Is. After any other error nothing was written.
var (
	ErrConditionFailed = apitypes.ErrConditionFailed
	ErrOutcomeUnknown  = apitypes.ErrOutcomeUnknown
)

// FormatTime writes a time as nodes do.
func FormatTime(t time.Time) string { return apitypes.FormatTime(t) }
