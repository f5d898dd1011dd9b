package resultcache

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
)

// Once bound, most queries depend on the catalog only through the definitions of their tables and types, so their results outlive
// unrelated DDL and ANALYZE. Queries that may consult the catalog while they run depend on its version instead.

type (
	relationKey  struct{ relation *desc.Relation }
	operatorsKey struct{}
)

// catalogDigest identifies the state of the catalog as far as it affects the query.
func (a *analyzer) catalogDigest() Digest {
	if a.wholeCatalog || a.catalog.Memo(operatorsKey{}, func() any { return a.hasUserOperators() }).(bool) {
		a.local = true
		return sha256.Sum256(binary.AppendUvarint(nil, a.catalog.Version()))
	}
	return sha256.Sum256(a.definitions)
}

// hasUserOperators reports whether sorting or grouping may call a function that users can replace.
func (a *analyzer) hasUserOperators() bool {
	for o := range a.catalog.All(desc.ClassOperator) {
		if f := a.functions.Func(o.(*desc.Operator).Func); f != nil && f.OID >= desc.FirstUser && f.Library == "" {
			return true
		}
	}
	return false
}

func (a *analyzer) dependOnRelation(r *desc.Relation) {
	digest, ok := a.catalog.Memo(relationKey{r}, func() any {
		text, err := json.Marshal(r)
		if err != nil {
			return err
		}
		return Digest(sha256.Sum256(text))
	}).(Digest)
	a.definitions = append(a.definitions, digest[:]...)
	a.wholeCatalog = a.wholeCatalog || !ok
}

func (a *analyzer) dependOnType(t *types.Type) {
	switch {
	case t == nil || t.OID == types.OIDRecord: // the fields of a record are expressions of the query
		return
	case t.OID < desc.FirstUser:
		a.wholeCatalog = a.wholeCatalog || !function.SelfContained(t)
		return
	case slices.Contains(a.userTypes, t.OID):
		return
	}
	a.userTypes = append(a.userTypes, t.OID)
	a.definitions = fmt.Appendf(a.definitions, "%d %#v", t.OID, t.Labels)
	for _, f := range t.Fields {
		a.definitions = fmt.Appendf(a.definitions, "%d %q %d %d;", f.Number, f.Name, f.Type.OID, f.Under)
		a.dependOnType(f.Type)
	}
	for _, part := range []*types.Type{t.Elem, t.Base, t.Subtype, t.Like} {
		a.dependOnType(part)
	}
}

// readsCatalog reports whether an allowed function may be replaced, or may look up roles, partitions or text search objects.
func readsCatalog(f *function.Func) bool {
	inName := func(part string) bool { return strings.Contains(f.Name, part) }
	return f.OID >= desc.FirstUser || slices.ContainsFunc([]string{"pg_", "partition", "convert", "ts_", "to_ts"}, inName)
}

// DependsOnCatalog reports whether the query's results are valid in one version of the catalog only. q may be nil.
func (q *Query) DependsOnCatalog() bool { return q != nil && q.local }
