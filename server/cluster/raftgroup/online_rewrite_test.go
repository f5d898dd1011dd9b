package raftgroup_test

import (
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestOnlineRewrite(t *testing.T) {
	testsize.Nightly(t)
	simulation.Run(t, testOnlineRewrite)
}

// A follower writes to tables while they are copied: a distributed one, a compressed one, one whose row numbers the
// follower allots, and one in its database's own Raft group. A shard move is requested meanwhile.
func testOnlineRewrite(t *testing.T) {
	a, c := found(t)
	b := a.join()
	a.join()
	distribute(c)
	c.Run(`CREATE FUNCTION gate(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN n; END';
		CREATE TABLE packed (LIKE t) WITH (datapunk.distribution_column = id, datapunk.compressed = on); INSERT INTO packed TABLE t;
		CREATE TABLE heap (LIKE t); INSERT INTO heap TABLE t; CREATE TABLE placed (LIKE t INCLUDING ALL); INSERT INTO placed TABLE t;
		CREATE UNIQUE INDEX ON t (n, note, (id + 1))`)
	c.Await(leaders, "1", "2", "3")
	writer, altering := nodetest.Connect(t, "postgres://postgres@"+b.Addr()+"/postgres?sslmode=disable&datapunk.coordinator=local"), a.connect()
	moving := a.connect()
	altering.Run("SET datapunk.online_rewrite = on")
	for _, table := range []string{"t", "packed", "heap", "placed"} {
		if table == "placed" {
			c.Run("SELECT datapunk.move_database('postgres', 2)")
		}
		c.Run("SELECT pg_advisory_lock(1)")
		done := make(chan error, 2)
		go func() {
			_, err := altering.Try("ALTER TABLE " + table + " ALTER n TYPE bigint USING gate(n) + 1")
			done <- err
		}()
		c.Await("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted", "1")
		writer.Run("DELETE FROM " + table + " WHERE id <= 20")
		writer.Run("UPDATE " + table + " SET n = 10 WHERE id > 90")
		writer.Run("INSERT INTO " + table + " SELECT i, 0, repeat(md5(i::text), 500) FROM generate_series(101, 130) i")
		go func() {
			_, err := moving.Try(`SELECT citus_move_shard_placement(shardid, groupid, groupid % 3 + 1) FROM pg_dist_placement
				WHERE shardid = get_shard_id_for_distribution_column('t', 1)`)
			done <- err
		}()
		time.Sleep(time.Second)
		c.Run("SELECT pg_advisory_unlock(1)")
		must(t, <-done)
		must(t, <-done)
		writer.Want("SELECT count(*), sum(id), sum(n), max(length(note)) FROM "+table, "110|8305|210|16000")
		c.Run("INSERT INTO " + table + " SELECT -i, 0 FROM generate_series(1, 3000) i")
		writer.Run("INSERT INTO " + table + " SELECT -i, 0 FROM generate_series(3001, 6000) i")
		c.Want("SELECT count(*) FROM "+table, "6110")
	}
	c.Run("CALL datapunk.check()")
}
