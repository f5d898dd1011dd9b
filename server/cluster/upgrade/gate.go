// Package upgrade keeps a cluster from storing what one of its members would misread (decision 062).
//
// Invariants:
//
//	U1  A descriptor is written only if the cluster version covers all its Features. One that features.txt lacks needs the version of
//	    this binary, unless the catalog has it already.
//	U2  The required version is raised before such a write, and on followers when they redo it.
package upgrade

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/clusterversion"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// firstVersion is that of the features that all releases have.
const firstVersion clusterversion.Version = 1

// Cluster is what a Gate needs of its node.
type Cluster interface {
	// Version returns the state of the cluster. It may wait briefly for a member's first report.
	Version(context.Context) clusterversion.Status
	// Require shuts out the binaries below a version.
	Require(clusterversion.Version) error
}

// Gate implements store.Gate. It admits everything until Start.
type Gate struct {
	Cluster Cluster
	started atomic.Bool
	inUse   sync.Map // Feature → nil
}

// SummarizeFeatures makes a member's catalog keep the features of each database in its summary, so that Start need not load it.
func SummarizeFeatures(c *store.Store) {
	c.Features, c.FeaturesVersion = storedFeatures, int(clusterversion.Current)
}

// storedFeatures returns the kinds and names of those features of a stored descriptor that not all versions have.
func storedFeatures(o desc.Object) (list [][2]string) {
	if catalog.IsBuiltin(o.ID().OID) {
		return nil // the binary supplies it
	}
	visitor(func(f Feature) {
		if f.Since() != firstVersion && f != wholeRow { // reading an old catalog introduces whole-row references
			list = append(list, [2]string{f.Kind, f.Name})
		}
	}).descriptor(o)
	return list
}

// Start is called when the node is a member.
func (g *Gate) Start(c *store.Store) {
	g.started.Store(true)
	found := map[Feature]bool{}
	add := func(features [][2]string) {
		for _, f := range features {
			found[Feature{f[0], f[1]}] = true
		}
	}
	for o := range c.Objects(func(_ *desc.Database, m *store.Summary) bool { add(m.Features); return c.Features == nil }) {
		add(storedFeatures(o))
	}
	for f := range found {
		g.observe([]Feature{f})
	}
}

// unused returns the features of a descriptor that are not common to all versions, and not yet in use.
func (g *Gate) unused(o desc.Object) (list []Feature) {
	if g.started.Load() {
		visitor(func(f Feature) {
			if f.Since() == firstVersion {
				return
			}
			if _, used := g.inUse.Load(f); !used && !slices.Contains(list, f) {
				list = append(list, f)
			}
		}).descriptor(o)
	}
	return list
}

// Admit implements store.Gate.
func (g *Gate) Admit(ctx context.Context, o desc.Object) error {
	features := g.unused(o)
	if features == nil {
		return g.use(g.formatFeatures(o))
	}
	status := g.Cluster.Version(ctx)
	for _, f := range features {
		if needed := cmp.Or(f.Since(), clusterversion.Current); needed > status.Active {
			return pgerr.Newf(pgerr.FeatureNotSupported, "%s cannot be used until all nodes are upgraded", f).
				WithDetail("It needs cluster version %d. Node %d keeps the cluster at version %d.", needed, status.Oldest, status.Active).
				WithHint("Upgrade and start that node, or remove it.")
		}
	}
	return g.use(features)
}

// Observe implements store.Gate.
func (g *Gate) Observe(o desc.Object) { g.observe(append(g.unused(o), g.formatFeatures(o)...)) }

// formatFeatures returns those that keep older binaries from the directory of a single node too.
func (g *Gate) formatFeatures(o desc.Object) (list []Feature) {
	if g.started.Load() {
		return nil
	}
	field := func(name string, set bool) {
		if set {
			list = append(list, Feature{"field", name})
		}
	}
	switch o := o.(type) {
	case *desc.Relation:
		field("Relation.ByInsertion", o.ByInsertion)
		field("Relation.OpaqueKeys", o.OpaqueKeys)
		field("Column.ShortRecords", slices.ContainsFunc(o.Columns, func(c desc.Column) bool { return c.ShortRecords }))
		field("IndexDef.BareKeys", o.Index != nil && o.Index.BareKeys)
		field("IndexDef.Compact", o.Index != nil && o.Index.Compact)
		field("IndexDef.PostingLists", o.Index != nil && o.Index.PostingLists)
		field("IndexKey.Function", o.Index != nil && o.Index.HasDerivedKey())
		field("Column.NotNullDef", slices.ContainsFunc(o.Columns, func(c desc.Column) bool { return c.NotNullDef.OID != 0 }))
		field("Column.Shadow", slices.ContainsFunc(o.Columns, func(c desc.Column) bool { return c.Shadow }))
		field("ViewDef.FixedLevel", o.View != nil && o.View.FixedLevel != nil)
	case *desc.Comment, *desc.Extension: // an older binary would ignore masks, holds and migrated state
		visitor(func(f Feature) {
			if f.Since() != firstVersion {
				list = append(list, f)
			}
		}).descriptor(o)
	case *desc.Function:
		field("Function.Level", o.Level != compat.PG15)
	case *desc.Role:
		field("Role.Restricted", o.Restricted)
	case *desc.Database:
		field("Database.ASCIICase", o.ASCIICase)
		field("Database.Collation", o.Collation != 0)
	}
	return list
}

// observe ignores a full disk, which must not stop a follower. The next such descriptor or the next start tries again.
func (g *Gate) observe(features []Feature) { _ = g.use(features) }

func (g *Gate) use(features []Feature) error {
	for _, f := range features {
		if since := f.Since(); since != 0 { // an undeclared one, such as a user's extension, may be older than this binary
			if err := g.Cluster.Require(since); err != nil {
				return err
			}
		}
		g.inUse.Store(f, nil)
	}
	return nil
}
