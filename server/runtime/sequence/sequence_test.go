package sequence

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
)

func TestSessionsCacheDisjointValues(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, &desc.Relation{OID: 20000, Name: "q", Schema: types.Public, Owner: desc.Superuser,
		Kind: desc.SequenceKind, Storage: 20000, Sequence: &desc.SequenceDef{Start: 1, Increment: 1, Min: 1, Max: 7, Cache: 3}})
	a, b := New(s.Env), New(s.Env)
	next := func(c *Cache, n int) []int64 {
		values, err := c.Next(20000, n, false)
		s.Must(err)
		return values
	}
	s.Equal("[1]", next(&a, 1))
	s.Equal("[4]", next(&b, 1))
	s.Equal("[2 3 7]", next(&a, 3))
	_, err := a.Next(20000, 1, false)
	s.Fails(err, pgerr.SequenceGeneratorLimitExceeded)
	b.Discard()
	_, err = b.Current(20000)
	s.Fails(err, pgerr.ObjectNotInPrerequisiteState)
	s.User = envtest.Guest
	s.Fails(a.Set(20000, 1, true), pgerr.InsufficientPrivilege)
}
