package compile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
)

// The tables from which all labels of a graph inherit. The first also has the vertices without a label.
const (
	VertexRoot = "_ag_label_vertex"
	EdgeRoot   = "_ag_label_edge"
)

// Graph is a schema with label tables, at one version of the catalog.
type Graph struct {
	Name            string
	Catalog         catalog.Snapshot
	Vertices, Edges []*desc.Relation // the root comes first
}

// OpenGraph finds a graph.
func OpenGraph(snapshot catalog.Snapshot, name string) *Graph {
	if schema, ok := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema); ok {
		if v, e := snapshot.RelationNamed(schema.OID, VertexRoot), snapshot.RelationNamed(schema.OID, EdgeRoot); v != nil && e != nil {
			foreign := func(r *desc.Relation) bool { return r.Schema != schema.OID }
			return &Graph{name, snapshot, slices.DeleteFunc(v.InheritanceTree(snapshot), foreign), slices.DeleteFunc(e.InheritanceTree(snapshot), foreign)}
		}
	}
	raise.Errorf(pgerr.InvalidSchemaName, `graph "%s" does not exist`, name)
	return nil
}

// Table returns the quoted name of a label's table.
func (g *Graph) Table(label string) string {
	label = cmp.Or(label, VertexRoot)
	return ext.QuoteName(g.Name) + "." + ext.QuoteName(label)
}

// Has reports whether the graph has a vertex or edge label.
func (g *Graph) Has(label string, edge bool) bool {
	tables := g.Vertices
	if edge {
		tables = g.Edges
	}
	return slices.ContainsFunc(tables, func(r *desc.Relation) bool { return r.Name == label })
}

// VertexScan returns a subquery with id, properties and label of the vertices that have one of some labels, or of all. It names each
// table, since a scan of the root would skip the privileges and row policies of the labels.
func (g *Graph) VertexScan(labels []string) string {
	var arms []string
	for _, r := range g.Vertices {
		if label := r.Name; labels == nil || slices.Contains(labels, label) {
			if label == VertexRoot {
				label = ""
			}
			arms = append(arms, fmt.Sprintf("SELECT id, properties, %s AS label FROM ONLY %s", constant(label), g.Table(label)))
		}
	}
	return union(arms)
}

// EdgeScan is VertexScan for edges. It adds start_id and end_id, and the same as near and far in the direction of travel.
func (g *Graph) EdgeScan(labels []string, direction cypher.Direction) string {
	var arms []string
	for _, r := range g.Edges[1:] {
		if labels != nil && !slices.Contains(labels, r.Name) {
			continue
		}
		arm := func(near, far string) string {
			return fmt.Sprintf("SELECT id, properties, %s AS label, start_id, end_id, %s AS near, %s AS far FROM ONLY %s", constant(r.Name), near, far, g.Table(r.Name))
		}
		switch direction {
		case cypher.Out:
			arms = append(arms, arm("start_id", "end_id"))
		case cypher.In:
			arms = append(arms, arm("end_id", "start_id"))
		default: // a loop matches once
			arms = append(arms, arm("start_id", "end_id"), arm("end_id", "start_id")+" WHERE "+infix("start_id", "<>", "end_id"))
		}
	}
	return union(arms)
}

func union(arms []string) string {
	if arms == nil {
		return fmt.Sprintf("(SELECT %[1]s AS id, %[2]s AS properties, %[2]s AS label, %[1]s AS start_id, %[1]s AS end_id, %[1]s AS near, %[1]s AS far WHERE false)", "NULL::ag_catalog.graphid", null)
	}
	return "(" + strings.Join(arms, " UNION ALL ") + ")"
}
