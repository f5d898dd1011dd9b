package system

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// opclass is one row of pg_opclass.
type opclass struct {
	oid, family types.OID
	method      types.OID
	name        string
	input       types.OID // the type it indexes
}

// operators indexes the built-in operator classes and their members.
type operators struct {
	defaults map[[2]types.OID]opclass   // by method and type
	named    map[types.OID][]opclass    // by method
	byOID    map[types.OID]opclass      // any
	equals   map[[3]types.OID]types.OID // by family and the operands' types
	searched map[[2]types.OID]int       // strategies by family and operator
	extended map[types.OID]string       // names of btree_gist's classes
	hashes   map[[2]types.OID]types.OID // 64-bit hash functions by family and type
}

var indexOperators = sync.OnceValue(func() *operators {
	o := &operators{map[[2]types.OID]opclass{}, map[types.OID][]opclass{}, map[types.OID]opclass{}, map[[3]types.OID]types.OID{}, map[[2]types.OID]int{}, map[types.OID]string{}, map[[2]types.OID]types.OID{}}
	for _, f := range factRows("pg_amproc") {
		if f[4] == "2" && oids(f, 2) == oids(f, 3) {
			o.hashes[[2]types.OID{oids(f, 1), oids(f, 2)}] = oids(f, 5)
		}
	}
	for _, f := range added()["pg_opclass"] {
		o.extended[oids(f, 0)] = f[2]
	}
	for _, f := range slices.Concat(factRows("pg_opclass"), added()["pg_opclass"]) {
		method := oids(f, 1)
		c := opclass{oids(f, 0), oids(f, 5), method, f[2], oids(f, 6)}
		if f[7] == "t" {
			o.defaults[[2]types.OID{method, oids(f, 6)}] = c
		}
		o.named[method] = append(o.named[method], c)
		o.byOID[c.oid] = c
	}
	const btreeEqual, hashEqual = "3", "1"
	for _, f := range slices.Concat(factRows("pg_amop"), added()["pg_amop"]) {
		if method := oids(f, 7); method == btree && f[4] == btreeEqual || method == hash && f[4] == hashEqual {
			o.equals[[3]types.OID{oids(f, 1), oids(f, 2), oids(f, 3)}] = oids(f, 6)
		}
		if f[5] == "s" {
			o.searched[[2]types.OID{oids(f, 1), oids(f, 6)}], _ = strconv.Atoi(f[4])
		}
	}
	return o
})

// Ordering is an operator's role in a B-tree operator family.
type Ordering struct {
	Family   types.OID
	Strategy int       // 0 if it is in no such family
	Strict   types.OID // of an operator that orders: the one that leaves equal values out
	Equal    types.OID
}

// orderings has each operator's role in the first B-tree family that contains it.
var orderings = sync.OnceValue(func() map[types.OID]Ordering {
	const equal = 3
	families, all := map[[3]types.OID]*[6]types.OID{}, map[types.OID]Ordering{}
	rows := factRows("pg_amop")
	for _, f := range rows {
		if oids(f, 7) == btree {
			key := [3]types.OID{oids(f, 1), oids(f, 2), oids(f, 3)}
			if families[key] == nil {
				families[key] = new([6]types.OID)
			}
			strategy, _ := strconv.Atoi(f[4])
			families[key][strategy] = oids(f, 6)
		}
	}
	for _, f := range rows {
		if _, known := all[oids(f, 6)]; known || oids(f, 7) != btree {
			continue
		}
		family := families[[3]types.OID{oids(f, 1), oids(f, 2), oids(f, 3)}]
		strategy, _ := strconv.Atoi(f[4])
		o := Ordering{Family: oids(f, 1), Strategy: strategy, Strict: family[1], Equal: family[equal]}
		if strategy > equal {
			o.Strict = family[5]
		}
		all[oids(f, 6)] = o
	}
	return all
})

// OrderingOf returns an operator's role in a B-tree family.
func OrderingOf(operator types.OID) Ordering { return orderings()[operator] }

// Member is an operator that an operator class has for its own type.
type Member struct {
	Strategy int
	Operator types.OID
}

// Classes calls fn for each built-in operator class of an access method, except those of btree_gist, with its input type and
// operators.
func Classes(method types.OID, fn func(class, input types.OID, operators []Member) (more bool)) {
	o := indexOperators()
	for _, c := range o.named[method] {
		if o.extended[c.oid] == "" && !fn(c.oid, c.input, ownMembers()[[2]types.OID{c.family, c.input}]) {
			return
		}
	}
}

// ownMembers has the built-in operators for two values of one type, by family and type.
var ownMembers = sync.OnceValue(func() map[[2]types.OID][]Member {
	members := map[[2]types.OID][]Member{}
	for _, f := range factRows("pg_amop") {
		if key := [2]types.OID{oids(f, 1), oids(f, 2)}; key[1] == oids(f, 3) {
			strategy, _ := strconv.Atoi(f[4])
			members[key] = append(members[key], Member{strategy, oids(f, 6)})
		}
	}
	return members
})

// addMembers adds the members of user-defined operator classes and families to pg_amop or pg_amproc.
func addMembers(r *Rows, s *Source, table string) {
	add := func(f *desc.OperatorFamily, family types.OID) {
		if table == "pg_amop" {
			for _, m := range f.Operators {
				purpose := byte('s')
				if m.Order != 0 {
					purpose = 'o'
				}
				r.Add(m.OID, family, m.Left, m.Right, m.Number, purpose, m.Object, IndexMethod(s, f.Method), m.Order)
			}
		}
		if table == "pg_amproc" {
			for _, m := range f.Functions {
				r.Add(m.OID, family, m.Left, m.Right, m.Number, m.Object)
			}
		}
	}
	for o := range s.All(desc.ClassOpFamily) {
		f := o.(*desc.OperatorFamily)
		if add(f, f.OID); table == "pg_opfamily" {
			r.Add(f.OID, IndexMethod(s, f.Method), f.Name, f.Schema, f.Owner)
		}
	}
	for o := range s.All(desc.ClassOpClass) {
		c := o.(*desc.OperatorClass)
		if add(&c.OperatorFamily, c.Family); table == "pg_opclass" {
			r.Add(c.OID, IndexMethod(s, c.Method), c.Name, c.Schema, c.Owner, c.Family, c.Input, c.Default, c.Key)
		}
	}
}

// ClassAmop and ClassAmproc are the catalogs of an operator family's members.
const (
	ClassAmop   types.OID = 2602
	ClassAmproc types.OID = 2603
)

// requiredFunctions are the support functions without which an access method cannot use a class.
var requiredFunctions = map[string][]int16{"btree": {1}, "hash": {1}, "gist": {1, 2, 5, 6, 7}, "gin": {2, 3}, "spgist": {1, 2, 3, 4, 5}}

// memberNeeds reports the dependencies of the members of user-defined operator classes and families. A member that a class
// requires depends on the class. Any other belongs to the family, and can be dropped separately.
func memberNeeds(s *Source, add func(member, on desc.ID, deptype byte)) {
	type input struct{ family, of types.OID }
	classes := map[input]types.OID{}
	for o := range s.All(desc.ClassOpClass) {
		c := o.(*desc.OperatorClass)
		classes[input{c.Family, c.Input}] = c.OID
	}
	members := func(f *desc.OperatorFamily, family, class types.OID) {
		ordered := f.Method == "btree" || f.Method == "hash"
		for _, list := range []struct {
			class, of types.OID
			members   []desc.FamilyMember
		}{{ClassAmop, desc.ClassOperator, f.Operators}, {ClassAmproc, desc.ClassProc, f.Functions}} {
			for _, m := range list.members {
				required := f.Method == "brin" || ordered
				if list.class == ClassAmproc {
					required = f.Method == "brin" || slices.Contains(requiredFunctions[f.Method], m.Number)
				}
				keeper := class
				if ordered {
					if keeper = classes[input{family, m.Left}]; m.Left != m.Right {
						keeper = 0
					}
				}
				member, on, kind, needs := desc.ID{Class: list.class, OID: m.OID}, desc.ID{Class: desc.ClassOpFamily, OID: family}, byte('a'), byte('a')
				if required && keeper != 0 {
					on, kind, needs = desc.ID{Class: desc.ClassOpClass, OID: keeper}, 'i', 'n'
				}
				add(member, on, kind)
				add(member, desc.ID{Class: list.of, OID: m.Object}, needs)
				add(member, desc.ID{Class: desc.ClassOpFamily, OID: m.Order}, needs)
			}
		}
	}
	for o := range s.All(desc.ClassOpFamily) {
		f := o.(*desc.OperatorFamily)
		members(f, f.OID, 0)
	}
	for o := range s.All(desc.ClassOpClass) {
		c := o.(*desc.OperatorClass)
		members(&c.OperatorFamily, c.Family, c.OID)
	}
}

func factRows(name string) [][]string {
	text, err := factFiles.ReadFile("facts/" + name + ".tsv")
	if err != nil {
		panic(err)
	}
	return types.Facts(string(text))
}

// keyType is the type whose operator class a type is indexed by.
func keyType(t *types.Type) types.OID {
	t = t.Root()
	switch {
	case t == types.Varchar:
		return types.OIDText
	case t.IsArray():
		return types.OIDAnyArray
	case t.Kind == types.Enum:
		return types.OIDAnyEnum
	case t.Kind == types.Range:
		return types.OIDAnyRange
	case t.Kind == types.Multirange:
		return types.OIDAnyMultirange
	case t.Kind == types.Composite:
		return types.OIDRecord
	case t.OID == types.OIDCidr:
		return types.OIDInet
	}
	if len(t.Name) > 3 && t.Name[:3] == "reg" {
		return types.OIDOid
	}
	return t.OID
}

// OperatorClass returns an access method's operator class for a type: the named one, or the default.
func OperatorClass(method types.OID, t *types.Type, name string) types.OID {
	o := indexOperators()
	if name != "" {
		for _, c := range o.named[method] {
			if c.name == name {
				return c.oid
			}
		}
	}
	return o.usual(method, t).oid
}

// DefaultClass names the class that is marked as a method's default one for a type itself, "" if there is none.
func DefaultClass(method, t types.OID) string {
	return indexOperators().defaults[[2]types.OID{method, t}].name
}

// usual returns a type's default operator class, which may be that of a type that it shares one with.
func (o *operators) usual(method types.OID, t *types.Type) opclass {
	if c, ok := o.defaults[[2]types.OID{method, t.Root().OID}]; ok {
		return c
	}
	return o.defaults[[2]types.OID{method, keyType(t)}]
}

// NamedClass returns the named operator class of an access method, or 0. usual reports that it is the default for type t, and
// fits that it accepts t.
func NamedClass(method types.OID, t *types.Type, name string) (class types.OID, usual, fits bool) {
	o := indexOperators()
	for _, c := range o.named[method] {
		if c.name == name {
			return c.oid, c == o.usual(method, t), c.input == keyType(t) || c.input == t.Root().OID
		}
	}
	return 0, false, false
}

// ClassInput is the type that an operator class is for.
func ClassInput(class types.OID) types.OID { return indexOperators().byOID[class].input }

// ClassName is the name of an operator class, "" for none.
func ClassName(class types.OID) string { return indexOperators().byOID[class].name }

// OrderedAs returns the type whose order a class with the given input type applies to values of t, or 0 if that is their own
// order.
func OrderedAs(method types.OID, t *types.Type, input types.OID) types.OID {
	if indexOperators().usual(method, t).input == input {
		return 0
	}
	return input
}

// MethodsOwn finds one of PostgreSQL's operator classes or families.
func MethodsOwn(class, method types.OID, name string) types.OID {
	table := "pg_opclass"
	if class == desc.ClassOpFamily {
		table = "pg_opfamily"
	}
	for _, f := range slices.Concat(factRows(table), added()[table]) {
		if oids(f, 1) == method && f[2] == name {
			return oids(f, 0)
		}
	}
	return 0
}

// StrategyIn is Strategy for a class that may be a user's.
func StrategyIn(s catalog.Snapshot, class, operator types.OID) int {
	if c, own := s.Get(desc.ClassOpClass, class).(*desc.OperatorClass); own {
		return memberOf(s, c, operator, false)
	}
	return Strategy(class, operator)
}

// OrderingIn returns the strategy number of an ordering operator in a user-defined class, or 0.
func OrderingIn(s catalog.Snapshot, class, operator types.OID) int {
	if c, own := s.Get(desc.ClassOpClass, class).(*desc.OperatorClass); own {
		return memberOf(s, c, operator, true)
	}
	return 0
}

func memberOf(s catalog.Snapshot, c *desc.OperatorClass, operator types.OID, orders bool) int {
	members := c.Operators
	if f, ok := s.Get(desc.ClassOpFamily, c.Family).(*desc.OperatorFamily); ok {
		members = slices.Concat(members, f.Operators)
	}
	for _, m := range members {
		if m.Object == operator && (m.Order != 0) == orders {
			return int(m.Number)
		}
	}
	return 0
}

// Strategy returns the strategy number of a search operator in a class's family, or 0. For SP-GiST and BRIN it returns the GiST
// number, since the GiST implementation stores those indexes (catalog/access).
func Strategy(class, operator types.OID) int {
	o := indexOperators()
	c := o.byOID[class]
	n := o.searched[[2]types.OID{c.family, operator}]
	if n == 0 || c.method != spgist && c.method != brin {
		return n
	}
	const equal, greater = 3, 5 // of values without an extent
	switch {
	case strings.HasSuffix(c.name, "_bloom_ops"):
		return equal
	case strings.Contains(c.name, "_minmax_"):
		return n
	}
	for _, like := range o.named[gist] {
		if like.input == c.input && o.extended[like.oid] == "" {
			return o.searched[[2]types.OID{like.family, operator}]
		}
	}
	if n > greater {
		return 0
	}
	return n
}

// Family is the operator family of an operator class.
func Family(class types.OID) types.OID { return indexOperators().byOID[class].family }

// Ordered is the operator family by which indexes order a type.
func Ordered(t *types.Type) types.OID {
	return indexOperators().defaults[[2]types.OID{btree, keyType(t)}].family
}

// FamilyName is the name of the operator family of an operator class.
func FamilyName(class types.OID) string {
	family := indexOperators().byOID[class].family
	for _, f := range slices.Concat(factRows("pg_opfamily"), added()["pg_opfamily"]) {
		if oids(f, 0) == family {
			return f[2]
		}
	}
	return ""
}

// PartitionHash is the 64-bit hash function of a column of a partition key.
func PartitionHash(k *desc.PartitionKey) types.OID {
	if k.Hash != 0 {
		return k.Hash
	}
	o := indexOperators()
	c := o.byOID[k.OpClass]
	return o.hashes[[2]types.OID{c.family, c.input}]
}

// AccessMethod is the number of an access method.
func AccessMethod(name string) types.OID { return method(name) }

// Compares reports whether a btree index on keys of a type finds values of another.
func Compares(key, value *types.Type) bool {
	o := indexOperators()
	if key, value = key.Root(), value.Root(); (key.Kind == types.Enum || key.Kind == types.Composite || key.Subtype != nil) && key.OID != value.OID {
		return false
	}
	c, ok := o.defaults[[2]types.OID{btree, keyType(key)}]
	return ok && (keyType(key) == keyType(value) || o.equals[[3]types.OID{c.family, keyType(key), keyType(value)}] != 0)
}

// Equated are the types of the operands of EqualOperator.
func Equated(key, value *types.Type) (left, right types.OID) {
	o := indexOperators()
	left, right = keyType(key), keyType(value)
	if o.equals[[3]types.OID{o.defaults[[2]types.OID{btree, left}].family, left, right}] == 0 {
		right = left
	}
	return left, right
}

// EqualOperator returns the equality operator between a key's type and a value's type, or 0.
func EqualOperator(key, value *types.Type) types.OID {
	o := indexOperators()
	c, ok := o.defaults[[2]types.OID{btree, keyType(key)}]
	if !ok {
		return 0
	}
	k, v := keyType(key), keyType(value)
	if e := o.equals[[3]types.OID{c.family, k, v}]; e != 0 {
		return e
	}
	return o.equals[[3]types.OID{c.family, k, k}]
}

// OwnDefault is the class that a user made the default one of a type, or of all enums if it is one.
func OwnDefault(s catalog.Snapshot, method string, t *types.Type) (found *desc.OperatorClass) {
	t = t.BaseType()
	for o := range s.All(desc.ClassOpClass) {
		switch c := o.(*desc.OperatorClass); {
		case !c.Default || c.Method != method:
		case c.Input == t.OID:
			return c
		case c.Input == types.OIDAnyEnum && t.Kind == types.Enum:
			found = c
		case c.Input == types.OIDText && t == types.Varchar && access.OfExtension(method): // binary coercible, and no class is built in
			found = c
		}
	}
	return found
}
