package upgrade

import (
	"context"
	"errors"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/types"
)

type cluster struct{ clusterversion.Status }

func (c *cluster) Version(context.Context) clusterversion.Status { return c.Status }

func (c *cluster) Require(v clusterversion.Version) error {
	c.Required = max(c.Required, v)
	return nil
}

// restartedWith returns a member's store after a restart, in which many databases have some objects.
func restartedWith(t *testing.T, db kv.DB, s *store.Store, existing []desc.Object) *store.Store {
	objects := map[types.OID][]desc.Object{}
	for d := types.OID(30000); d < 30020; d++ {
		objects[0], objects[d] = append(objects[0], &desc.Database{OID: d}), existing
	}
	txn, end := kv.Begin(db, kv.TxnOptions{})
	defer end()
	SummarizeFeatures(s)
	stored := s.Bootstrap(t.Context(), txn, objects)
	_, committed := txn.Commit(t.Context())
	saved := errors.Join(s.LoadUnsummarized(), s.SaveSummaries(t.Context(), true))
	s, err := store.Open(t.Context(), db, nil)
	if err = errors.Join(stored, committed, saved, err); err != nil {
		t.Fatal(err)
	}
	SummarizeFeatures(s)
	if err := s.ReadSummaries(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// put writes a descriptor in a cluster of a version, and returns the version that is required afterwards.
func put(t *testing.T, active clusterversion.Version, o desc.Object, existing ...desc.Object) (clusterversion.Version, error) {
	db, c := kvtest.New(), &cluster{clusterversion.Status{Active: active, Required: 1}}
	s, err := store.Open(t.Context(), db, nil)
	if err != nil {
		t.Fatal(err)
	}
	if existing != nil {
		s = restartedWith(t, db, s, existing)
	}
	g := &Gate{Cluster: c}
	if g.Start(s); len(s.Loaded()) > 0 {
		t.Error("the start has loaded a catalog")
	}
	s.Gate = g
	session := db.NewSession()
	defer session.Close()
	w, err := s.Begin(0, session.Begin(kv.TxnOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	err = w.Put(t.Context(), o)
	return c.Required, err
}

func TestGate(t *testing.T) {
	testsize.Slow(t)
	const oid = desc.FirstUser
	check := func(sql string) desc.Object {
		return &desc.Relation{OID: oid, Kind: desc.Table, Checks: []desc.Check{{Expr: sql}}}
	}
	for o, needs := range map[desc.Object]clusterversion.Version{
		check(`"@f870"("@c1") <> '"@c0"'`):                                                                       1,
		&desc.Role{OID: oid, Disabled: true}:                                                                     1,
		&desc.Extension{OID: oid, Name: "ltree", Version: "1.2"}:                                                 1,
		&desc.Extension{OID: oid, Name: "ltree", Version: "1.3"}:                                                 5,
		check(`"@c0" IS NULL`):                                                                                   5,
		check(`"@f4549"()`):                                                                                      5,
		check(`TABLE "17"."@r1249"`):                                                                             5,
		check(`TABLE "18"."@r1259"`):                                                                             14,
		&desc.Database{OID: oid, Config: []string{"datapunk.compatibility=17"}}:                                  1,
		&desc.Database{OID: oid, Config: []string{"datapunk.compatibility=18"}}:                                  14,
		&desc.Role{OID: oid, Config: []string{"datapunk.compatibility=18"}}:                                      14,
		check(`TABLE "@r15010"`):                                                                                 5,
		check(`TABLE "@r15042"`):                                                                                 6,
		&desc.Relation{OID: oid, Kind: desc.Table, Options: []string{"datapunk.global_unique=on"}}:               5,
		&desc.Relation{OID: oid, Kind: desc.Index, Index: &desc.IndexDef{Method: "hnsw"}}:                        5,
		&desc.Role{OID: oid, MemberOf: []desc.Membership{{Inherit: new(false)}}}:                                 5,
		&desc.Comment{On: desc.ID{Class: desc.ClassRole, OID: oid}, Labels: map[string]string{"anon": "MASKED"}}: 5,
	} {
		if required, err := put(t, needs, o); err != nil || required != needs {
			t.Errorf("%+v requires %d, want %d: %v", o, required, needs, err)
		}
		if required, err := put(t, needs-1, o); needs > 1 && (!pgerr.Is(err, pgerr.FeatureNotSupported) || required != 1) {
			t.Errorf("%+v at version %d: requires %d, %v", o, needs-1, required, err)
		}
	}

	undeclared := &desc.Extension{OID: oid, Name: "mine", Version: "1"}
	if _, err := put(t, clusterversion.Current-1, undeclared); err == nil {
		t.Error("an undeclared feature was admitted during an upgrade")
	}
	if required, err := put(t, 1, undeclared, undeclared, check(`"@c0" IS NULL`)); err != nil || required != 1 {
		t.Errorf("an old catalog requires %d: %v", required, err)
	}
}

func TestSingleNodeShutsOutOlderBinaries(t *testing.T) {
	const oid = desc.FirstUser
	for o, needs := range map[desc.Object]clusterversion.Version{
		&desc.Comment{On: desc.ID{Class: desc.ClassRole, OID: oid}, Text: "plain"}:                               0,
		&desc.Comment{On: desc.ID{Class: desc.ClassRole, OID: oid}, Labels: map[string]string{"anon": "MASKED"}}: 5,
		&desc.Extension{OID: oid, Name: "datapunk_compliance", Version: "1.0"}:                                   5,
	} {
		c := new(cluster)
		if err := (&Gate{Cluster: c}).Admit(t.Context(), o); err != nil || c.Required != needs {
			t.Errorf("%+v requires %d, want %d: %v", o, c.Required, needs, err)
		}
	}
}
