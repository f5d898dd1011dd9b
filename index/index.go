// Package index is the door to the ways of finding rows by their values. Each way is a Kind, in a folder of
// its own below this one; catalog/access says which kind keeps what CREATE INDEX makes.
//
// An index has entries: pairs of kv in a storage of its own. What their keys are is up to the kind. Every value
// begins with the key of the row that the entry is of (RowKeyOf).
//
// The package speaks of columns and types. It knows nothing of descriptors and plans: the planner asks a kind what
// it can do, the executor asks an opened index for entries.
package index

import (
	"context"

	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// Key is a key column.
type Key struct {
	keycodec.Column
	// Class is by what the operator class is known that says how values are looked at; "" is the type's default.
	Class string
	Mod   int32
	// Derived says what is stored in place of the key's values. Column.As is then the type of that.
	Derived Derivation
}

// Derivation is how the stored key is computed from a value by support function 1 of its operator class. The executor does
// that, since it runs users' code. Index.Entry then gets the stored keys, followed by all original values.
type Derivation byte

// The derivations.
const (
	Plain   Derivation = iota // the value itself
	Hashed                    // the function's result, an integer
	Labeled                   // a byte string that sorts as the function orders the value (opclass.Dictionary)
)

// Kind is one way to keep entries and to find them.
type Kind interface {
	// Ability is what all indexes of the kind can do.
	Ability() Ability
	// Supports returns an error if a column cannot be a key.
	Supports(k Key) error
	// Open prepares an index for reading and writing.
	Open(d Def) Index
}

// Ability is what the planner has to know of a kind. An index that is neither ordered nor a Finder wants one value
// for every key.
type Ability struct {
	// Ordered: entries lie in the order of their keys. They are found by a value for each of the first keys and a range
	// of the next, and rows come in that order.
	Ordered bool
	// ByRow: rows come in the order in which they lie in their table.
	ByRow bool
	// Holds: the entries have the values of all keys and of the columns of INCLUDE, so that rows need not be read for them.
	Holds bool
	// Several: a row has any number of entries, or none.
	Several bool
	// Columnar: there are no entries. The index is made of its table's segments (index/column), by the scans that read them, and has
	// plain columns for keys.
	Columnar bool
	// Exhaustive: a search reads all entries.
	Exhaustive bool
}

// Finder is a Kind whose indexes are searched by operators of their classes. They may find more than is wanted: the
// operator is asked again for each row, unless the answer was exact.
type Finder interface {
	Kind
	// First is the place of the key by which at least one condition must be, or -1 if any will do.
	First(keys []Key) int
	// Answers tells of what use a key is for the operator of a strategy. The other operand has a type, and a value (known, in
	// its first row) if that is there already.
	Answers(k Key, strategy int, value *types.Type, known *vector.Vector) Answer
	// Nears tells whether a key finds what is near to a value of a type, by an operator that orders.
	Nears(k Key, value *types.Type) bool
}

// Answer is what a key can do for a condition.
type Answer struct {
	Helps bool // it leaves rows out
	Exact bool // all that is found is wanted
	Many  bool // many lists of entries are compared for it
}

// Def is what an index is of.
type Def struct {
	Prefix     []byte // of all its keys in kv
	Keys       []Key
	Covered    []int // other columns that the entries are to have: places among those that Entry gets
	Unique     bool  // one entry for a key
	NullsEqual bool  // NULL is a value as others
	Excludes   bool  // it enforces an exclusion constraint, which reads the values back
	Name       string
	Options    []string // storage parameters, name=value
}

// Index is an opened index. It holds no transaction and may be shared.
type Index interface {
	// Entry makes the entry of row i from the values of the keys, the columns of the row and its key, in the memory of an
	// entry that is no longer needed.
	Entry(e Entry, keys, cols []*vector.Vector, i int, rowKey []byte) Entry
	// Place says where entries have the value of a key.
	Place(key int) Place
}

// Place is where an entry has the value of a key column.
type Place byte

// The places.
const (
	Nowhere Place = iota
	InKey         // as the next column of the key
	Beside        // in the value, since the form in the key is lossy
	InValue       // in the value alone
)

// Exact is an Index that finds the entries of one value for all its keys, by its encoding (keycodec).
type Exact interface {
	Index
	// Span has all entries of an encoded value, and maybe those of others.
	Span(form []byte) kv.Span
}

// Searched is an Index of a Finder.
type Searched interface {
	Index
	// Search reads the entries that may meet all conditions of any list. It gives nil if there can be none.
	Search(r Reading, lists [][]Condition) kv.Scanner
	// Equality tells whether a strategy is that of equality for a key.
	Equality(key, strategy int) bool
}

// Condition is that an operator, by its strategy, is true for a key and a value.
type Condition struct {
	Key      int // its place
	Strategy int
	Value    *vector.Vector // its first row
	Exact    bool           // nobody tests the condition again
	Within   *vector.Vector // of an operator that orders: the most that it may give
}

// Reading is how entries are read.
type Reading struct {
	Open func(kv.Span, kv.ScanOptions) kv.Scanner
	Rows []byte // the prefix of the table's rows
	Back bool   // from the last to the first
	// Each: nothing may be read but where conditions can be met, for a transaction that answers for all that it reads.
	Each    bool
	Setting term.Setting
	// Groups is nil unless the table may be distributed.
	Groups Groups

	// Get reads one key of the view that Open scans. Only posting lists need it, and the optional fields below.
	Get func(ctx context.Context, key []byte) (value []byte, found bool, err error)
	// Kept is where a search leaves what the next one of the same index and view can reuse.
	Kept *any
	// Backlogged is called if the search has read many pending entries.
	Backlogged func()
}

// Groups runs a search in each Raft group of a distributed table.
type Groups = kv.GroupSearcher

// Stored describes the encoding of the key in an entry.
func (k *Key) Stored() keycodec.Column {
	if k.Derived == Plain {
		return k.Column
	}
	return keycodec.Column{Type: k.As, Desc: k.Desc, NullsFirst: k.NullsFirst}
}

// Accepts reports whether values of a type are represented and compared like those of the key.
func (k *Key) Accepts(t *types.Type) bool {
	return t.Root() == k.Type.Root() || t.Root() == types.Text && k.Type.Root() == types.Varchar
}
