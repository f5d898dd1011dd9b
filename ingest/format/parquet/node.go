package parquet

import (
	"errors"
	"fmt"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/types"
	pgformat "datapunk/types/format"
)

// kind is what a node of the schema is to us.
type kind uint8

const (
	scalar kind = iota
	object      // a group, or a map, whose keys are names then
	list
	pairs
)

// node is a column, or a part of a nested one. Levels are Parquet's: a definition level of an entry says how much of the way down
// to its leaf is there, a repetition level at which list it goes on.
type node struct {
	kind         kind
	name         string
	present      int16 // from this definition level on it is not null
	elements     int16 // of a list: from this one on it has elements; 0 for others
	again        int16 // of a list: the repetition level of an element that is not the first
	children     []*node
	leaf         *leaf // of a scalar
	first, count int   // its leaves, by their numbers

	variant, annotated bool // the group has the fields of a VARIANT, and the schema says that it is one
}

// column is how a query sees the node: lists of scalars are arrays, what else is nested is jsonb.
func (n *node) column() format.Column {
	c := format.Column{Name: n.name, Type: types.JSONB, Mod: -1}
	switch {
	case n.kind == scalar:
		c.Type, c.Mod, c.Untyped = n.leaf.kind, n.leaf.mod, n.leaf.logical.id == logicalNull
	case n.kind == list && n.children[0].kind == scalar:
		c.Type, c.Mod = types.Builtin(n.children[0].leaf.kind.Array), n.children[0].leaf.mod
		c.Untyped = n.children[0].leaf.logical.id == logicalNull
	}
	return c
}

// builder turns the flattened schema into trees of nodes, and numbers the leaves from left to right.
type builder struct {
	schema  []*element // not yet consumed
	strings bool       // binary_as_string
	column  string     // the top-level column being built
	leaves  []*leaf
	depth   int
	memory  *budget.Growth
}

// maxDepth bounds the nesting of a column.
const maxDepth = 100

var errSchema = errors.New("a group has fewer fields than it states")

func (b *builder) take() *element {
	e := b.schema[0]
	b.schema = b.schema[1:]
	return e
}

// node builds the next field, given the levels of its parent.
func (b *builder) node(definition, repetition int16) (*node, error) {
	if len(b.schema) == 0 {
		return nil, errSchema
	}
	e := b.take()
	if err := pgformat.CheckText(e.name); err != nil {
		return nil, err
	}
	if b.depth == 0 {
		b.column = e.name
	}
	switch e.repetition {
	case fieldRequired:
		return b.value(e, definition, repetition)
	case fieldOptional:
		return b.value(e, definition+1, repetition)
	case fieldRepeated: // a list without a group around it
		item, err := b.value(e, definition+1, repetition+1)
		if err != nil {
			return nil, err
		}
		return &node{kind: list, name: e.name, elements: definition + 1, again: repetition + 1, children: []*node{item},
			first: item.first, count: item.count}, nil
	}
	return nil, errMetadata
}

// value builds the node of an element, given its own levels.
func (b *builder) value(e *element, definition, repetition int16) (n *node, err error) {
	if b.depth++; b.depth > maxDepth {
		return nil, fmt.Errorf("column \"%s\" is nested more than %d levels deep", b.column, maxDepth)
	}
	if err := b.memory.Add(2 * entryBytes); err != nil {
		return nil, err
	}
	n = &node{name: e.name, present: definition, first: len(b.leaves)}
	switch {
	case e.children > len(b.schema):
		err = errSchema
	case e.children > 0:
		err = b.group(n, e, definition, repetition)
	case e.physical == typeUndefined:
		err = fmt.Errorf("group \"%s\" has no fields", e.name)
	default:
		n.leaf = &leaf{element: e, number: len(b.leaves), column: b.column, maxDefinition: definition, maxRepetition: repetition}
		b.leaves = append(b.leaves, n.leaf)
		err = n.leaf.wrap(n.leaf.choose(b.strings))
	}
	n.count = len(b.leaves) - n.first
	b.depth--
	return n, err
}

// group fills in the node of a list, map or struct.
func (b *builder) group(n *node, e *element, definition, repetition int16) (err error) {
	inner := b.schema[0]
	switch repeated := e.children == 1 && inner.repetition == fieldRepeated; {
	case repeated && e.logical.id == logicalList:
		n.kind = list
	case repeated && e.logical.id == logicalMap && inner.children == 2:
		n.kind = pairs
	default:
		n.kind = object
		n.children, err = b.fields(e, definition, repetition)
		n.variant, n.annotated = hasVariantFields(n), e.logical.id == logicalVariant
		return err
	}
	b.take()
	n.elements, n.again = definition+1, repetition+1
	// In old files the repeated field is the element itself, and not a group around it.
	if n.kind == list && (inner.children != 1 || inner.name == "array" || inner.name == e.name+"_tuple") {
		item, err := b.value(inner, n.elements, n.again)
		n.children = []*node{item}
		return err
	}
	n.children, err = b.fields(inner, n.elements, n.again)
	return err
}

func (b *builder) fields(group *element, definition, repetition int16) (fields []*node, err error) {
	for range group.children {
		field, err := b.node(definition, repetition)
		if err != nil {
			return nil, err
		}
		fields = append(fields, field)
	}
	return fields, nil
}
