package ddl_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
)

// site is an empty database and a transaction that changes its catalog, without a server.
type site struct {
	t   *testing.T
	env *envtest.Fixture
	*ddl.Executor
}

func newSite(t *testing.T) site {
	env := envtest.New(t)
	hooks := &ddl.Hooks{MemoryLimit: func() int64 { return 1 << 30 }, ForMaintenance: env.AsOwner}
	return site{t, env, ddl.New(t.Context(), env.Env, hooks, env.CatalogChanges).Prepare()}
}

// try runs a statement. One that fails leaves nothing behind.
func (s site) try(sql string) error {
	list, err := parser.Parse(sql)
	if err != nil {
		return err
	}
	change, err := ddlbind.New(s.env.Bind(sql, s.Writer.Snapshot(), nil, false)).Bind(list[0].Node)
	if err != nil {
		return err
	}
	mark := s.Writer.Mark()
	if err = s.Run(change); err != nil {
		s.Writer.RollbackTo(mark)
	}
	return err
}

func (s site) run(format string, args ...any) {
	s.t.Helper()
	sql := fmt.Sprintf(format, args...)
	if err := s.try(sql); err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}
}

// relations returns the sorted names of the user's relations.
func (s site) relations() string {
	var names []string
	for o := range s.Writer.Snapshot().All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func (s site) relation(name string) *desc.Relation {
	return s.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassRelation, Namespace: types.Public, Name: name}).(*desc.Relation)
}

// TestDependents checks that automatic dependents are dropped with a table, and that other dependents require CASCADE.
func TestDependents(t *testing.T) {
	testsize.Slow(t)
	s := newSite(t)
	for _, c := range []struct {
		sql  string
		code pgerr.Code
		left string
	}{
		{"CREATE TABLE t (a int PRIMARY KEY, b text UNIQUE, c int)", "", "t t_b_key t_pkey"},
		{"CREATE TABLE t_b_key ()", pgerr.DuplicateTable, "t t_b_key t_pkey"},
		{"CREATE VIEW v AS SELECT c FROM t", "", "t t_b_key t_pkey v"},
		{"DROP INDEX t_b_key", pgerr.DependentObjectsStillExist, "t t_b_key t_pkey v"},
		{"ALTER TABLE t DROP b", "", "t t_pkey v"},
		{"ALTER TABLE t DROP c", pgerr.DependentObjectsStillExist, "t t_pkey v"},
		{"DROP TABLE t", pgerr.DependentObjectsStillExist, "t t_pkey v"},
		{"DROP TABLE t CASCADE", "", ""},
	} {
		if err := s.try(c.sql); (err == nil) != (c.code == "") || err != nil && !pgerr.Is(err, c.code) || s.relations() != c.left {
			t.Fatalf("%s: %v, and there are %q", c.sql, err, s.relations())
		}
	}
}

// TestPartitionsAdded adds partitions out of order. Each must be sorted into place, and block overlapping bounds.
func TestPartitionsAdded(t *testing.T) {
	testsize.Slow(t)
	for strategy, bound := range map[string]func(int) string{
		"RANGE": func(i int) string { return fmt.Sprintf("FROM (%d) TO (%d)", 10*i, 10*i+10) },
		"LIST":  func(i int) string { return fmt.Sprintf("IN (%d, %d)", 10*i, 10*i+5) },
		"HASH":  func(i int) string { return fmt.Sprintf("WITH (MODULUS 7, REMAINDER %d)", i) },
	} {
		s := newSite(t)
		s.run("CREATE TABLE p (a int) PARTITION BY %s (a)", strategy)
		var made []int
		for _, i := range []int{3, 6, 0, 4, 1, 5, 2} {
			s.run("CREATE TABLE p%d PARTITION OF p FOR VALUES %s", i, bound(i))
			made = append(made, i)
			var want []types.OID
			for _, k := range slices.Sorted(slices.Values(made)) {
				want = append(want, s.relation(fmt.Sprint("p", k)).OID)
				err := s.try("CREATE TABLE again PARTITION OF p FOR VALUES " + bound(k))
				if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("would overlap partition \"p%d\"", k)) {
					t.Errorf("%s: the bounds of p%d once more: %v", strategy, k, err)
				}
			}
			if got := partition.Of(s.Writer.Snapshot(), s.relation("p")).Order(); !slices.Equal(got, want) {
				t.Errorf("%s: partitions %v are in the order %v, want %v", strategy, made, got, want)
			}
		}
	}
}
