// Package access maps an index's descriptor to its access method in index/, and describes the index to that method. To add a
// method, create a package below index/ and list it in Methods.
package access

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/index"
	"datapunk/index/bitmap"
	"datapunk/index/brin"
	"datapunk/index/btree"
	"datapunk/index/custom"
	"datapunk/index/extent"
	"datapunk/index/hash"
	"datapunk/index/inverted"
	"datapunk/index/opclass"
	"datapunk/index/ranked"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/keycodec"
)

// Method is an index access method, as named in CREATE INDEX … USING, with its capabilities.
type Method struct {
	OID      types.OID // in pg_am
	Kind     index.Kind
	Own      bool // not in PostgreSQL: it uses the operator classes of btree, and pg_am lists it only if an index uses it
	Options  byte // whose storage parameters it takes (sql/bind/ddl/storage_parameter.go); 'm' has none
	Unique   bool
	Include  bool
	Several  bool // columns
	Excludes bool // keeps EXCLUDE constraints
	Ordered  bool // takes ASC, DESC and NULLS FIRST
	Clusters bool // CLUSTER takes its indexes
	// The remaining fields are only reported, by pg_index_has_property and related functions.
	Scans    bool // gives rows one by one
	Backward bool // also from the last to the first
	Returns  bool // gives the values of its columns
	Nulls    bool // finds nulls
}

// Methods are the access methods that there are.
var Methods = map[string]*Method{
	"btree": {OID: 403, Kind: btree.Kind{}, Options: 'i', Unique: true, Include: true, Several: true, Excludes: true, Ordered: true, Clusters: true,
		Scans: true, Backward: true, Returns: true, Nulls: true},
	"hash":   {OID: 405, Kind: hash.Kind{}, Options: 'h', Excludes: true, Scans: true, Backward: true},
	"gist":   {OID: 783, Kind: extent.Kind{}, Options: 'g', Include: true, Several: true, Excludes: true, Clusters: true, Scans: true, Returns: true, Nulls: true},
	"gin":    {OID: 2742, Kind: inverted.Kind{}, Options: 'n', Several: true},
	"brin":   {OID: 3580, Kind: extent.Kind{}, Options: 'b', Several: true, Nulls: true},
	"spgist": {OID: 4000, Kind: extent.Kind{}, Options: 's', Include: true, Excludes: true, Scans: true, Returns: true, Nulls: true},
	"bitmap": {OID: 9901, Kind: bitmap.Kind{}, Own: true, Options: 'm', Several: true, Nulls: true},
}

// Register adds an extension's method, before any node starts. A database has it after CREATE ACCESS METHOD, which gives it its OID.
func Register(name string, m *ranked.Method) {
	register(name, &Method{Kind: ranked.Kind{Method: m}, Scans: true})
}

// RegisterCustom is Register for a method that searches by operators.
func RegisterCustom(name string, m *custom.Method) {
	register(name, &Method{Kind: custom.Kind{Method: m}, Several: m.MultiColumn})
}

func register(name string, m *Method) {
	if Methods[name] != nil {
		panic("access: two methods are called " + name)
	}
	Methods[name] = m
}

// OfExtension reports whether an extension has registered a method.
func OfExtension(name string) bool { return Methods[name] != nil && Methods[name].OID == 0 }

// Custom returns the method that RegisterCustom has registered under a name, or nil.
func Custom(name string) *custom.Method {
	if !OfExtension(name) {
		return nil
	}
	kind, _ := Methods[name].Kind.(custom.Kind)
	return kind.Method
}

// Ranked returns the extension's method of a name, or nil.
func Ranked(name string) *ranked.Method {
	if name == "btree" || Methods[name] == nil {
		return nil
	}
	kind, _ := Methods[name].Kind.(ranked.Kind)
	return kind.Method
}

// Numbered finds a method by its OID; nil if there is none.
func Numbered(oid types.OID) *Method {
	for _, m := range Methods {
		if m.OID == oid && oid != 0 {
			return m
		}
	}
	return nil
}

// Kind returns the implementation of an index. It is that of its access method, except that a text search index is always
// stored as GIN.
func Kind(x *desc.IndexDef) index.Kind {
	switch { // the planner calls this very often
	case x.Method == "btree" && !x.HasDerivedKey():
		return btree.Kind{}
	case x.Method == "btree" || x.Method == "hash" && x.HasDerivedKey():
		return opclass.Kind{}
	case x.PostingLists:
		return inverted.Kind{PostingLists: true}
	case x.Compact && x.Method == "hash":
		return hash.Kind{Compact: true}
	case x.Compact:
		return brin.Kind{}
	}
	if x.Method == "gist" && slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool { return k.Type == types.OIDTsvector || k.Support != "" }) {
		return inverted.Kind{}
	}
	return Methods[x.Method].Kind
}

// Ability returns the capabilities of an index's implementation.
func Ability(x *desc.IndexDef) index.Ability { return Kind(x).Ability() }

// Finder is the kind of an index that is searched by operators, nil for others.
func Finder(x *desc.IndexDef) index.Finder {
	f, _ := Kind(x).(index.Finder)
	return f
}

// bytewise is the collation "C", by which spgist orders text.
const bytewise types.OID = 950

// Key describes an index's key at a position. t is its type, and as is the type whose order it uses, or nil for its own.
func Key(x *desc.IndexDef, place int, t, as *types.Type) index.Key {
	k := &x.Keys[place]
	key := index.Key{Column: keycodec.Column{Type: t, As: as, Collation: k.Order(), Desc: k.Desc, NullsFirst: k.NullsFirst}, Class: k.Class(), Mod: k.Mod}
	switch {
	case k.Function != 0 && x.Method == "btree":
		key.Derived, key.As, key.Collation = index.Labeled, types.Bytea, 0
	case k.Function != 0:
		key.Derived, key.As, key.Collation = index.Hashed, types.Int4, 0
	case x.Method == "spgist" && t.Collatable(), x.Method == "hash" && x.Compact && as == nil && hash.EqualsBytewise(t, key.Collation):
		key.Collation = bytewise
	case key.Class == "" && x.Method != "gist" && (t.Root() == types.Inet || t.Root() == types.Cidr):
		key.Class = "inet_ops" // the default of spgist and brin, not of gist
	}
	return key
}

// CanCompact returns the value of IndexDef.Compact for an index that is about to be built.
func CanCompact(table *desc.Relation, x *desc.IndexDef, typeOf func(types.OID) *types.Type) bool {
	if x.Method != "brin" {
		return x.Method == "hash" && !x.HasDerivedKey()
	}
	// Range summaries describe the columns of the table's segments.
	hasSegments := table.Persistence != desc.Temp &&
		!slices.ContainsFunc(table.Options, func(o string) bool { return strings.EqualFold(o, "datapunk.columnar=off") })
	for i, k := range x.Keys {
		if k.Column == 0 || k.As != 0 || !brin.Summarizes(Key(x, i, typeOf(k.Type), nil)) {
			return false
		}
	}
	return hasSegments && x.Predicate == ""
}

// Summarized reports whether an index consists of range summaries (index/brin).
func Summarized(x *desc.IndexDef) bool { return x.Compact && x.Method == "brin" }

// Open prepares an index for reading and writing. excludes is set if it enforces an exclusion constraint, which must be able to
// read its keys back.
func Open(x *desc.Relation, keys []index.Key, excludes bool) index.Index {
	kind := Kind(x.Index)
	if _, finds := kind.(index.Finder); excludes && !finds {
		kind = btree.Kind{}
	}
	d := index.Def{Prefix: kv.StoragePrefix(nil, kv.StorageID(x.Storage)), Keys: keys, Unique: x.Index.Unique && x.Index.Immediate, NullsEqual: x.Index.NullsEqual,
		Excludes: excludes, Name: x.Name, Options: x.Options}
	d.Covered = sliceutil.Map(x.Index.Include, func(n int16) int { return int(n) - 1 })
	return kind.Open(d)
}
