package kvtest

import (
	"testing"

	"datapunk/kv"
)

// Conformance runs the tests that every implementation of kv.DB must pass. open returns an empty store, which the suite
// closes.
func Conformance(t *testing.T, open func(t *testing.T) kv.DB) {
	for _, c := range []struct {
		name string
		run  func(*fixture)
	}{
		{"CommitIsVisible", commitIsVisible},
		{"CommandsSeeEarlierOnes", commandsSeeEarlierOnes},
		{"SnapshotStands", snapshotStands},
		{"RepeatableRead", repeatableRead},
		{"ScanMerges", scanMerges},
		{"ScanVersionsAndKeysOnly", scanVersions},
		{"ScanParts", scanParts},
		{"LatestAndChanged", latestAndChanged},
		{"Moved", moved},
		{"Savepoints", savepoints},
		{"SavepointLocks", savepointLocks},
		{"RowLockWaits", rowLockWaits},
		{"TakeOverSeesCommit", takeOverSeesCommit},
		{"NoWaitSkipTimeout", noWaitSkipTimeout},
		{"CancelWakes", cancelWakes},
		{"Deadlock", deadlock},
		{"RowStrengths", rowStrengths},
		{"Relations", relations},
		{"UnlockRelation", unlockRelation},
		{"FairQueue", fairQueue},
		{"UnlockLast", unlockLast},
		{"QueueJumping", queueJumping},
		{"Advisory", advisory},
		{"LockReports", lockReports},
		{"OutwaitHolders", outwaitHolders},
		{"OutwaitSnapshots", outwaitSnapshots},
		{"GivenSnapshot", givenSnapshot},
		{"OutwaitDeadlock", outwaitDeadlock},
		{"Cells", cells},
		{"Storages", storages},
		{"Loads", loads},
		{"LoadDuplicate", loadDuplicate},
		{"ReadOnly", readOnly},
		{"Hooks", hooks},
		{"XIDs", xids},
		{"Progress", progress},
		{"Vacuum", vacuum},
		{"Since", since},
		{"RollbackForgets", rollbackForgets},
		{"Async", async},
		{"ConcurrentCounters", counters},
		{"Serializable", serializable},
		{"Deferrable", deferrable},
		{"PreparedCommit", preparedCommit},
		{"PreparedRollback", preparedRollback},
		{"PreparedLocks", preparedLocks},
		{"PreparedNames", preparedNames},
		{"PreparedOutwaited", preparedOutwaited},
		{"PreparedSerializable", preparedSerializable},
		{"VerifyAndClose", verifyAndClose},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := &fixture{T: t, ctx: t.Context(), db: open(t)}
			t.Cleanup(func() {
				if !f.closed {
					f.check(f.db.Close())
				}
			})
			c.run(f)
		})
	}
}
