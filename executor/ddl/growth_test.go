package ddl_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/testsize"
	"datapunk/types"
)

// TestGrowth counts the allocations of statements beside n and 10 n objects.
func TestGrowth(t *testing.T) {
	testsize.Slow(t)
	const n = 30
	const partitioned, partition = "CREATE TABLE p (a int PRIMARY KEY) PARTITION BY LIST (a)", "CREATE TABLE p# PARTITION OF p FOR VALUES IN (#)"
	const overload = "CREATE DOMAIN d# AS int; CREATE FUNCTION f(d#, d#) RETURNS bool RETURN true; CREATE OPERATOR === (FUNCTION = f, LEFTARG = d#, RIGHTARG = d#)"
	const owned = "CREATE TABLE t# (a int, b int); COMMENT ON TABLE t# IS 'x'; CREATE ROLE r#"
	for _, c := range []struct {
		setup, each, measured string
		factor                uint64
	}{
		{"", overload, overload, 2},
		{"", owned, "CREATE ROLE s#; GRANT s# TO r1; REASSIGN OWNED BY s# TO r1; DROP OWNED BY s#; DROP ROLE s#", 2},
		{"", owned, "CREATE TABLE u# (LIKE t1 INCLUDING COMMENTS)", 2},
		{partitioned, partition, "CREATE TABLE u# (a int REFERENCES p); DROP TABLE u#", 15},
	} {
		var allocations []uint64
		for _, size := range []int{n, 10 * n} {
			s := newSite(t)
			run := func(script string, i int) {
				for sql := range strings.SplitSeq(strings.ReplaceAll(script, "#", fmt.Sprint(i)), "; ") {
					if sql != "" {
						s.run("%s", sql)
					}
				}
			}
			run(c.setup, 0)
			for i := range size {
				run(c.each, i)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run(c.measured, size)
			runtime.ReadMemStats(&after)
			allocations = append(allocations, after.Mallocs-before.Mallocs)
		}
		if allocations[1] > c.factor*allocations[0] {
			t.Errorf("%s: %v allocations", c.measured, allocations)
		}
	}
}

// TestMembershipsAreCached checks privileges for a member of many roles, between changes of the catalog.
func TestMembershipsAreCached(t *testing.T) {
	testsize.Slow(t)
	s := newSite(t)
	s.run("CREATE ROLE support")
	for i := range 200 {
		s.run("CREATE ROLE r%d ROLE support", i)
	}
	role := func(name string) types.OID {
		return s.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassRole, Name: name}).ID().OID
	}
	member, owner := role("support"), role("r199")
	held := func() desc.Privilege {
		held, _ := privilege.Held(s.Writer.Snapshot(), member, owner, 'n', nil)
		return held
	}
	if n := testing.AllocsPerRun(10, func() { held() }); n > 3 || held() == 0 {
		t.Errorf("%v allocations for the privileges %v", n, held())
	}
	mark := s.Writer.Mark()
	if s.run("REVOKE r199 FROM support"); held() != 0 {
		t.Error("a revoked membership still counts")
	}
	if s.Writer.RollbackTo(mark); held() == 0 {
		t.Error("a rollback does not restore the membership")
	}
}

// TestRegistryFollowsChanges checks that functions and operators have the current types and functions after each statement.
func TestRegistryFollowsChanges(t *testing.T) {
	testsize.Slow(t)
	s := newSite(t)
	for _, sql := range []string{
		"CREATE TYPE e AS ENUM ('a')", "CREATE TABLE inside (e e)", "CREATE TABLE outside (i inside[])",
		"CREATE FUNCTION f(outside, e[]) RETURNS bool RETURN true", "CREATE OPERATOR === (FUNCTION = f, LEFTARG = outside, RIGHTARG = e[])",
		"ALTER TYPE e ADD VALUE 'b'", "ALTER TABLE inside RENAME e TO g", "CREATE TABLE _e ()", "DROP TABLE _e", "ALTER TABLE outside ADD b int",
		"CREATE OR REPLACE FUNCTION f(outside, e[]) RETURNS bool RETURN false", "ALTER FUNCTION f RENAME TO g", "DROP TYPE e CASCADE",
	} {
		s.run("%s", sql)
		c := s.Writer.Snapshot()
		registry := s.env.Functions(c)
		if len(registry.Users()) != c.Count(desc.ClassProc) || len(registry.UsersOperators("===")) != c.Count(desc.ClassOperator) {
			t.Fatalf("%s: %v and %v", sql, registry.Users(), registry.UsersOperators("==="))
		}
		for _, f := range registry.Users() {
			if f.Args[0] != c.Type(f.Args[0].OID) || f.Args[1] != c.Type(f.Args[1].OID) ||
				len(registry.NamedIn(types.Public, "f"))+len(registry.NamedIn(types.Public, "g")) != 1 || registry.NamedIn(f.Schema, f.Name)[0] != f {
				t.Errorf("%s: the function is outdated", sql)
			}
		}
		for _, o := range registry.UsersOperators("===") {
			if o.Func != registry.Users()[0] || o.Left != o.Func.Args[0] || o.Right != o.Func.Args[1] {
				t.Errorf("%s: the operator is outdated", sql)
			}
		}
	}
}

// There are 2⁴⁰ ways from the domain to the last type. Following each would not end.
func TestNestedTypeUsers(t *testing.T) {
	testsize.Slow(t)
	s := newSite(t)
	s.run("CREATE DOMAIN d AS int")
	s.run("CREATE TYPE c0 AS (a d)")
	for i := range 40 {
		s.run("CREATE TYPE c%d AS (a c%d, b c%[2]d[])", i+1, i)
	}
	s.run("ALTER DOMAIN d ADD CHECK (value > 0)")
}
