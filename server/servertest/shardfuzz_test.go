package servertest

import "testing"

// distributeAll distributes the tables of the current schema that can be, by the first column of the primary key or else of the table.
const distributeAll = `DO $$DECLARE t record; done int := 0; BEGIN
FOR t IN SELECT c.oid, a.attname FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
	WHERE c.relnamespace = current_schema::regnamespace AND c.relkind IN ('r', 'p') AND NOT c.relispartition
	AND a.attnum = coalesce((SELECT conkey[1] FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'), 1)
LOOP
	BEGIN
		PERFORM create_distributed_table(t.oid::regclass, t.attname);
		done := done + 1;
	EXCEPTION WHEN feature_not_supported THEN
	END;
END LOOP;
ASSERT done > 0;
END$$`

// fuzzSides returns the reference and the node to test for each seed. With -sharded the reference is a node with plain tables, and
// the other a cluster with distributed ones, which for every second seed runs all that it can as fragments.
func fuzzSides(t *testing.T) (reference string, tested func(seed uint64) string) {
	if !*sharded {
		return postgres(t), fuzzNodes(t)
	}
	a, _, _ := three(t, nil, "CREATE EXTENSION citus")
	t.Cleanup(func() { t.Logf("%d fragments", a.node.Shared()) })
	return fuzzNodes(t)(0), func(seed uint64) string {
		return a.url() + "&datapunk.distribute=" + []string{"auto", "always"}[seed%2]
	}
}
