package transactions

import (
	"testing"

	"datapunk/server/servertest"
)

// The check of a foreign key with PERIOD waits for a change of the referenced range, and then uses the new range.
func TestTemporalForeignKeyWaits(t *testing.T) {
	a := servertest.Dial(t, servertest.Start(t))
	b := servertest.Dial(t, a.URL)
	a.Do(`CREATE TABLE room (id int4range, during int4range, PRIMARY KEY (id, during WITHOUT OVERLAPS));
		CREATE TABLE booking (id int4range, during int4range, FOREIGN KEY (id, PERIOD during) REFERENCES room);
		INSERT INTO room VALUES ('[1,2)', '[1,10)')`, "BEGIN", "UPDATE room SET during = '[1,5)'")
	done := make(chan error)
	go func() {
		_, err := b.Try("INSERT INTO booking VALUES ('[1,2)', '[8,9)')")
		done <- err
	}()
	a.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	a.Do("COMMIT")
	if err := <-done; servertest.SQLState(err) != "23503" {
		t.Errorf("got %v, want a foreign key violation", err)
	}
}

func TestTemporalKeyAsReplicaIdentity(t *testing.T) {
	e := servertest.Dial(t, servertest.Start(t))
	e.Do("CREATE TABLE room (id int4range, during int4range, PRIMARY KEY (id, during WITHOUT OVERLAPS)); INSERT INTO room VALUES ('[1,2)', '[1,10)')",
		"SELECT pg_create_logical_replication_slot('s', 'test_decoding')", "UPDATE room SET during = '[1,5)'")
	e.Await("SELECT count(*) FROM pg_logical_slot_peek_changes('s', NULL, NULL) WHERE data LIKE '%old-key:%[1,10)%new-tuple:%[1,5)%'", "1")
}
