package schemadiff

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// rank orders actions that no dependency orders. Objects are created by ascending rank, and dropped by descending rank.
type rank uint8

const (
	sharedRank rank = iota
	schemaRank
	extensionRank
	typeRank
	functionRank
	operatorRank
	serverRank
	sequenceRank
	tableRank
	columnRank
	defaultRank
	viewRank
	constraintRank
	indexRank
	linkRank
	indexLinkRank
	foreignKeyRank
	triggerRank
	publicationRank
	defaultGrantsRank
	eventTriggerRank
)

// Classes for the IDs of objects that have no OID. They lie below those of all catalogs.
const (
	defaultClass types.OID = iota + 1
	linkClass
	ownershipClass
	shellClass
)

// object is the unit of comparison: something that one statement creates and another drops.
type object struct {
	// key pairs the objects of two models. label is Step.Object. They differ for minor parts such as a column's default.
	key, label string
	id         desc.ID
	source     desc.Object // the descriptor that it was read from
	rank       rank

	// target is its name after COMMENT ON, such as "VIEW public.v".
	target string
	// create and drop are empty if another object's statement does the work.
	create, drop string
	// definition is what is compared. If it is empty, create is.
	definition string
	// alter, if not nil, returns the statements that give an object of another definition this one, and whether that is possible.
	alter func(old *object) ([]string, bool)
	// attributes and acl are set by further statements.
	attributes []attribute
	acl        *acl
	owner      types.OID

	// needs are the objects that cannot be dropped while this one exists. after only orders.
	needs, after []desc.ID
	// with is the object whose DROP also drops this one.
	with desc.ID
	// holdsData objects are never dropped for the sake of another, and dropping them is destructive if lossy.
	holdsData, lossy bool
	// survivesRetype objects follow ALTER COLUMN TYPE by themselves.
	survivesRetype bool
	// inlined objects are part of the statement that creates `with`, if that is created too.
	inlined bool

	naming  *naming
	column  *column
	lineage *lineage
	// shape holds what alter needs to know of the old object.
	shape []string
}

// naming is what is needed to rename an object.
type naming struct {
	schema types.OID // 0 unless SET SCHEMA applies
	name   string
	// rename is the statement up to the new name. It is empty if the object cannot be renamed.
	rename string
	// evidence has to be equal for two objects of one OID to be the same.
	evidence string
}

// lineage relates a part of a child table to its parents.
type lineage struct {
	table types.OID
	// origins are the corresponding parts of the parents.
	origins []desc.ID
	// local parts are also defined by the child itself. automatic ones come with ATTACH PARTITION.
	local, automatic, partition bool
}

// attribute is a property that one statement sets. An object that has the default value has no attribute.
type attribute struct {
	name, set, reset string
	// change replaces set if the attribute had another value, where that takes another statement.
	change string
	// value is compared besides set.
	value string
	// inlined attributes are part of the create statement.
	inlined bool
}

func (o *object) set(name, set, reset string) {
	o.attributes = append(o.attributes, attribute{name: name, set: set, reset: reset})
}

// setInline adds an attribute that the create statement sets too.
func (o *object) setInline(name, set, reset string) {
	o.attributes = append(o.attributes, attribute{name: name, set: set, reset: reset, inlined: true})
}

func (o *object) attribute(name string) *attribute {
	if i := slices.IndexFunc(o.attributes, func(a attribute) bool { return a.name == name }); i >= 0 {
		return &o.attributes[i]
	}
	return nil
}

func (o *object) compared() string {
	return cmp.Or(o.definition, o.create)
}

// alterFrom returns the statements that give an old object this one's definition, or false if it has to be created again.
func (o *object) alterFrom(old *object) ([]string, bool) {
	switch {
	case o.compared() == old.compared():
		return nil, true
	case o.alter == nil:
		return nil, false
	}
	return o.alter(old)
}

// attributesFrom returns the statements that turn the attributes of an old object into this one's.
func (o *object) attributesFrom(old *object) (sql []string) {
	for _, a := range old.attributes {
		if o.attribute(a.name) == nil {
			sql = append(sql, a.reset)
		}
	}
	for _, a := range o.attributes {
		if was := old.attribute(a.name); was == nil {
			sql = append(sql, a.set)
		} else if was.set != a.set || was.value != a.value {
			sql = append(sql, cmp.Or(a.change, a.set))
		}
	}
	return sql
}

func (o *object) fingerprint() string {
	lines := sliceutil.Map(o.attributes, func(a attribute) string { return a.set + a.value })
	if o.acl != nil {
		lines = append(lines, o.acl.from(o.acl.usual(), nil)...)
	}
	slices.Sort(lines)
	return o.compared() + "\n" + strings.Join(lines, "\n") + "\n"
}

// replaceIfExtended is an alter function: CREATE OR REPLACE works if the old shape is a prefix of the new one.
func (o *object) replaceIfExtended(old *object) ([]string, bool) {
	if len(old.shape) > len(o.shape) || !slices.Equal(old.shape, o.shape[:len(old.shape)]) {
		return nil, false
	}
	return []string{"CREATE OR REPLACE" + strings.TrimPrefix(o.create, "CREATE")}, true
}

// list joins the texts that are not empty with commas.
func list(items ...string) string {
	return strings.Join(slices.DeleteFunc(items, func(item string) bool { return item == "" }), ", ")
}
