package cluster

import (
	"time"

	"datapunk/server/servertest"
)

// checkSerializableAcrossGroups plays write skew between two groups, with each pair of coordinators.
func checkSerializableAcrossGroups(a, b, c *servertest.Peer) {
	sessions := []*servertest.Client{a.Writer(), b.Coordinator(), c.Coordinator()}
	sessions[0].Do("CREATE TABLE duty (doctor int PRIMARY KEY, present bool); SELECT create_distributed_table('duty', 'doctor')")
	one, other := keyOn(sessions[0], "duty", a, true), keyOn(sessions[0], "duty", a, false)
	for i, first := range sessions {
		second := sessions[(i+1)%len(sessions)]
		first.Do("DELETE FROM duty; INSERT INTO duty VALUES (" + one + ", true), (" + other + ", true)")
		for _, db := range []*servertest.Client{first, second} {
			db.Want("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM duty WHERE present", "2")
		}
		first.Do("UPDATE duty SET present = false WHERE doctor = "+one, "COMMIT")
		second.Refuses("UPDATE duty SET present = false WHERE doctor = "+other+"; COMMIT", "40001")
		second.Want("ROLLBACK; BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY DEFERRABLE; SELECT count(*) FROM duty WHERE present", "1")
		second.Do("COMMIT")
	}
}

// checkEarlierSnapshots reads the past across a move, and a follower's own replicas.
func checkEarlierSnapshots(a, b *servertest.Peer) {
	const sums = "SELECT (SELECT sum(n) FROM spread), (SELECT sum(n) FROM whole)"
	db := a.Writer()
	db.Do("CREATE TABLE whole AS SELECT g id, 1 n FROM generate_series(1, 500) g; CREATE TABLE spread AS TABLE whole", "SELECT create_distributed_table('spread', 'id', shard_count => 3)")
	then := db.Do("SELECT clock_timestamp()")
	time.Sleep(2 * time.Millisecond)
	db.Do("UPDATE spread SET n = 2; UPDATE whole SET n = 2", "SELECT datapunk.move_shard('spread', 0, 2), datapunk.move_shard('spread', 0, 3)")
	for _, past := range []*servertest.Client{a.Writer(), b.Reader()} {
		past.Do("SET datapunk.as_of = '" + then + "'")
		past.Want(sums, "500|500")
		past.Refuses("SELECT pg_current_snapshot()", "as_of")
	}
	stale, current, calls := b.LocalReader(), b.Reader(), &b.Node.ShardCounters().RemoteCalls
	db.Do("UPDATE spread SET n = 3; UPDATE whole SET n = 3")
	stale.Await(sums, "1500|1500")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) { // until all replicas have caught up
		before := calls.Load()
		current.Want("SELECT sum(n) FROM whole", "1500")
		if got := stale.Do(sums); got != "1000|1000" && got != "1500|1500" || time.Now().After(deadline) {
			a.Fatalf("a follower reads %s with %d calls", got, calls.Load()-before)
		} else if calls.Load() == before {
			return
		}
	}
}
