package resultcache

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"reflect"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Query is the analysis of a bound query, valid for one catalog version.
type Query struct {
	reason string // why it cannot be cached, or empty
	shape  Digest // of everything but the values of the inputs
	schema Digest // of the catalog objects that it depends on
	local  bool   // its result or its schema digest is valid only on this node
	// inputs are the constants, parameters and session values. A literal and a parameter of the same value give the same key.
	inputs     []expr.Expr
	tables     []kv.StorageID
	partitions map[types.OID]kv.StorageID
}

const (
	maxDepth    = 2000
	maxKeyBytes = 1 << 20
	tooLarge    = "the query is too large"
)

// Analyze decides whether a query can be cached, and computes its fingerprint. It must precede planning.
func Analyze(snapshot catalog.Snapshot, functions *function.Registry, q *logical.Query) *Query {
	a := analyzer{Query: &Query{}, catalog: snapshot, functions: functions, seen: map[any]int{}}
	if a.walk(reflect.ValueOf(q), 0); a.reason != "" {
		return &Query{reason: a.reason}
	}
	a.shape, a.schema = sha256.Sum256(a.text), a.catalogDigest()
	return a.Query
}

// SameShape reports whether two queries differ only in their inputs, or are both not cacheable. Either may be nil.
func (q *Query) SameShape(other *Query) bool {
	return q == nil || other == nil || q.shape == other.shape
}

// analyzer serializes a query by reflection, so that no field, present or future, escapes the fingerprint or the allow-list.
type analyzer struct {
	*Query
	catalog   catalog.Snapshot
	functions *function.Registry
	text      []byte
	seen      map[any]int // numbers the nodes, which may be shared or cyclic

	definitions  []byte // of its tables and userTypes
	userTypes    []types.OID
	wholeCatalog bool // it may depend on any catalog object
}

// Tags of references in the serialized form.
const (
	tagNil = iota
	tagInput
	tagObject
	tagSeen
	tagNode
)

func (a *analyzer) refuse(reason string) { a.reason = cmp.Or(a.reason, reason) }

func (a *analyzer) write(numbers ...int64) {
	for _, n := range numbers {
		a.text = binary.AppendVarint(a.text, n)
	}
}

func (a *analyzer) walk(v reflect.Value, depth int) {
	switch kind := v.Kind(); {
	case a.reason != "":
	case depth > maxDepth || len(a.text) > maxKeyBytes:
		a.refuse(tooLarge)
	case v.CanInt():
		a.write(v.Int())
	case v.CanUint():
		a.write(int64(v.Uint()))
	case kind == reflect.Bool && v.Bool():
		a.write(1)
	case kind == reflect.Bool:
		a.write(0)
	case kind == reflect.String:
		a.text = appendString(a.text, v.String())
	case (kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Slice) && v.IsNil():
		a.write(tagNil)
	case kind == reflect.Slice || kind == reflect.Array:
		a.write(tagNode, int64(v.Len()))
		for i := range v.Len() {
			a.walk(v.Index(i), depth+1)
		}
	case kind == reflect.Interface:
		a.walk(v.Elem(), depth+1)
	case kind == reflect.Pointer && v.CanInterface():
		a.reference(v, depth)
	default:
		layout, allowed := allowedNodes()[v.Type()]
		if !allowed {
			a.refuse("contains " + v.Type().Name())
		}
		a.write(tagNode, layout.id)
		for _, i := range layout.fields {
			a.walk(v.Field(i), depth+1)
		}
	}
}

// reference serializes a pointer. Catalog objects are identified by OID.
func (a *analyzer) reference(v reflect.Value, depth int) {
	node := v.Interface()
	switch n := node.(type) {
	case *types.Type:
		a.dependOnType(n)
		if a.write(tagObject, int64(n.OID)); n.OID == types.OIDRecord {
			a.walk(reflect.ValueOf(n.Fields), depth+1)
		}
		return
	case *desc.Relation:
		a.write(tagObject, int64(n.OID))
		return
	case *function.Func:
		a.checkFunction(n)
		a.wholeCatalog = a.wholeCatalog || readsCatalog(n)
		a.write(tagObject, int64(n.OID))
		a.text = appendString(a.text, n.Name)
		return
	case expr.Expr:
		if isInput(n) {
			a.inputs = append(a.inputs, n)
			a.wholeCatalog = a.wholeCatalog || n.Type().OID == types.OIDRecord // of unknown types
			a.write(tagInput, int64(n.Mod()), int64(n.Collation()))
			a.walk(reflect.ValueOf(n.Type()), depth+1)
			return
		}
	}
	if number, seen := a.seen[node]; seen {
		a.write(tagSeen, int64(number))
		return
	}
	a.seen[node] = len(a.seen)
	a.checkNode(node)
	a.write(tagNode)
	a.walk(v.Elem(), depth+1)
}

// addTable records the storages that a reference may read.
func (a *analyzer) addTable(ref *logical.TableRef) {
	family := []*desc.Relation{ref.Relation}
	if !ref.Only && len(ref.Relation.Children) > 0 {
		family = ref.Relation.InheritanceTree(a.catalog)
	}
	for _, r := range family {
		a.dependOnRelation(r)
		a.local = a.local || r.Persistence != desc.Permanent
		switch {
		case r.OID < desc.FirstUser:
			a.refuse("reads system catalog " + r.Name)
		case r.Kind == desc.ForeignTable:
			a.refuse("reads foreign table " + r.Name)
		case r.Partition != nil:
		case r.Kind != desc.Table && r.Kind != desc.MatView:
			a.refuse("reads " + r.Name + ", which is not a table")
		case ref.Relation.Partition == nil:
			a.tables = append(a.tables, kv.StorageID(r.Storage))
		default:
			maputil.Put(&a.partitions, r.OID, kv.StorageID(r.Storage))
		}
	}
}
