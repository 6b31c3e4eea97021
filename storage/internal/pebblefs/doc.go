// Package pebblefs builds the file systems that lie between Pebble and the disk, and lists what Dunlin
// assumes about Pebble beyond its documented API. "Upgrade Pebble" in CONTRIBUTING.md uses that list.
//
// # The stack
//
// New builds it. Calls go downwards, and the arrows show who else enters.
//
//	Pebble: meta   hints   rows
//	          |      |      |
//	1       Pacer  Pacer  Pacer      pauses background work that has failed
//	          +------+------+
//	2         logfile.Keeper         decides whether a log is kept, recycled or deleted
//	3        stopmark.Recorder       sums what is written to logs and manifests
//	4         logfile.Replay         shows Pebble only the true records of a log
//	5         orderedMarkers         syncs the directory within a switch of manifests
//	6          checkedReads      <-  Stack.Tables: seals, repairs, and reads of kept logs
//	7     Pebble's health checks <-  Stack.Disk: the checks of a start, marks, package sectors
//	              Env.FS         <-  package synccount
//
// Why each layer lies where it does:
//
//  1. A failure belongs to one store, so only this layer exists three times. It lies above all shared
//     state, and a pause must not count as a slow disk.
//  2. The Keeper drops some of Pebble's removals and renames, and makes its own. The layers below must
//     see what happens to the files, and not what Pebble has asked for.
//  3. So the Recorder forgets a log only when the log is gone. No layer below changes written bytes.
//  4. Replay changes what is read, which only Pebble's recovery may see. Whoever needs a log's real
//     bytes enters below it.
//  5. This layer touches only markers, which no other does. It needs only to lie above 7, which times its syncs.
//  6. Every reader of rows must pass it, so it lies where the readers beside Pebble enter. It repeats a
//     failed read, and has sectors tell a bad sector from a failing disk.
//  7. The checks time the disk alone. They allow one operation at a time on a file, so the file that
//     all committers write bypasses them. Virtual time does without this layer.
//
// A Workspace has a shorter stack, from ForLinks: Replay, Links, and checkedReads without sectors.
//
// # Faults of Pebble
//
// The first test of each shows the fault in Pebble alone. When that test fails, the workaround may be
// obsolete. The others fail when the workaround has stopped working.
//
//   - An excise takes a read error or a checksum error for the end of a file, and loses rows. Callers read
//     its bounds first, and the node stops at a later error: see stopExcise. TestPebbleExcisesWhatItCannotRead;
//     TestCutSeesDamageUnderARangeDeletion, TestReadErrorDuringExciseLosesNothing, TestWrongReadDuringExciseLosesNothing.
//   - A power loss within a switch of manifests can leave none: see orderedMarkers.
//     TestPebbleSwitchesManifestsWithoutOrder; TestManifestSwitchSurvivesAPowerLoss.
//   - Damage at the end of a log or a manifest passes for a crash: see stopmark, and laststop.go in storage.
//     TestPebbleTakesDamageForATornEnd; TestAnyDamageAfterACleanStopIsRefused, TestDamagedManifestIsRefused.
//   - Recovery accepts chunks that a user's value can imitate: see logfile.Replay.
//     TestPebbleReplaysChunksWithoutANumber; TestImitationAtTheEndOfARecycledLog.
//   - A recycled log keeps deleted bytes: see Keeper.StopRecycling.
//     TestPebbleRecyclesLogsWithTheirBytes; TestWipe.
//   - A checksum mismatch costs up to minutes of CPU: see readingBlock.
//     TestPebbleSearchesADamagedBlockForItsBit; TestDamagedBlockIsNotSearchedForItsBit.
//   - A failed flush, compaction or read of statistics is repeated at once: see Pacer.
//     TestPebbleRetriesWithoutAPause; TestFailedFlushBacksOff, TestFailingCompactionsArePaced, TestStatisticsPauseAtDamage.
//   - A compaction of level 0 takes along files that overlap nothing: see runs.Barrier.
//     TestPebbleWidensACompactionOfLevel0; TestBarrierIsRestored.
//
// # Other assumptions
//
// Files:
//
//   - The format version and the merger's name stay, and a newer format is refused in known words.
//     TestOptions, TestNewerPebbleFormatIsRefused.
//   - A second lock in one process is refused in known words. TestIdentity.
//   - A log's chunks have the layout that logfile reads, with the log's number and a synced offset.
//     TestHolesInLogs, TestDamageCostsOnlyItsRecord, TestDamageBeforeASyncedRecordIsRefusedAfterACrash.
//   - New files are numbered above a temporary file, so logfile.Renumber makes the numbers secret.
//     TestHolesInLogs, TestImitationAtTheEndOfARecycledLog.
//   - Only the newest log and the last record of a manifest can be torn. TestUnsyncedTailsNeverStopAStart.
//   - Metrics counts the live logs, and each is written in order from its first byte. TestMarkVouchesForOlderLiveLogs.
//   - A manifest has the chunks that manifestcheck.go in storage reads, and the tags that rebuild reads.
//     TestTornManifestIsNotDamaged, TestZeroedHeaderInAManifestOfPebble, TestWholeManifest, TestLostRecords.
//   - A flushed log leaves only by Remove or ReuseForWrite, and a start removes it again.
//     TestHeldLogsStayAndAreThenRecycled, TestLoggedRowsOutliveCrashes.
//   - LogData lies unchanged in the record of its batch. TestLoggedRowsAreWrittenOnceBeforeTheirSeal.
//   - The blocks of a table file can be read one by one, past a damaged one.
//     TestDropDamageKeepsOtherFiles, TestDamageInSealedRows.
//
// Behavior:
//
//   - Sequence numbers rise through all starts, and a new snapshot shows the next one: see storage.LogPosition.
//     TestSequenceNumbersRiseThroughStarts, TestSyncedPositionSurvivesPowerLosses.
//   - A very large batch is emptied when it is applied, and still needs its SyncWait. TestLargeBatchIsSyncedLikeOthers.
//   - A failed write or sync of a log reaches Fatalf or SyncWait. TestLogErrorsAreFatal.
//   - A failed flush or compaction ends with an event that has its error, before BackgroundError.
//     TestPacerTellsTheKindsOfWork, TestFailedMeasurementOfTheDiskDoesNotWait.
//   - An error of a file's ReadAt that wraps ErrCorruption counts as damage. TestUnreadableBlockIsDamage.
//   - The memory for a table file is about what allowance.go in storage charges. TestFileMemoryCoversTheHeap.
//
// No test can show these, so an upgrade reads Pebble's source for them:
//
//   - BackgroundError has only the four kinds of callers that Pacer lists. A new one that holds the store's
//     mutex would hold it for a second. So would a flush that cannot even be planned, which
//     only a bug causes. The validation of ingested files and the rewrite of blobs report too, but are turned off.
//   - An excise ignores read errors only in the two functions that excising names.
//   - Property collectors run without the store's mutex, so they may give way: see elastic.go in storage.
//   - A new iterator takes its files before its sequence number. That is a fault, for which runs restarts
//     its readers, but only a race shows it.
//
// Goroutines: one for each Pacer, while its store is open, and those of the health checks, until Close.
package pebblefs
