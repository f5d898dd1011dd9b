package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// whatIfCatalog is a catalog that has hypothetical indexes. Its plans must not be executed.
type whatIfCatalog interface {
	IndexesOf(table types.OID) []types.OID
}

// indexesOf returns the indexes by which a table might be read.
func (s *Search) indexesOf(table *desc.Relation) []types.OID {
	if c, ok := s.catalog.(whatIfCatalog); ok {
		return c.IndexesOf(table.OID)
	}
	return table.Indexes
}

// visible applies the parameter datapunk.visible. The index of a partition follows its parent unless it has the parameter itself.
func (s *Search) visible(index *desc.Relation) bool {
	switch {
	case index != nil && s.opts.Hidden != nil && s.opts.Hidden(index):
		return false
	case index == nil || s.opts.UseInvisible || index.Index.Primary || slices.Contains(index.Options, "datapunk.visible=true"):
		return true
	case slices.Contains(index.Options, "datapunk.visible=false"):
		return false
	}
	return index.Index.Parent == 0 || s.visible(s.catalog.Relation(index.Index.Parent))
}
