package catalog

import (
	"strings"

	"datapunk/catalog/desc"
)

// MainBranch is the branch name of a root database.
const MainBranch = "main"

// DatabaseNamed returns the database that a client asks for, or nil. NAME/main stands for NAME.
func DatabaseNamed(s Snapshot, name string) *desc.Database {
	d, _ := s.Find(desc.Lookup{Class: desc.ClassDatabase, Name: name}).(*desc.Database)
	if root, ok := strings.CutSuffix(name, "/"+MainBranch); d == nil && ok {
		if d, _ = s.Find(desc.Lookup{Class: desc.ClassDatabase, Name: root}).(*desc.Database); d != nil && d.Root != 0 {
			return nil
		}
	}
	return d
}

// RootOf returns the database that d is a branch of, or else d.
func RootOf(s Snapshot, d *desc.Database) *desc.Database {
	if root, ok := s.Get(desc.ClassDatabase, d.Root).(*desc.Database); ok {
		return root
	}
	return d
}

// Branches returns the branches of a database in the order of their creation.
func Branches(s Snapshot, root *desc.Database) (list []*desc.Database) {
	for o := range s.All(desc.ClassDatabase) {
		if d := o.(*desc.Database); d.Root == root.OID {
			list = append(list, d)
		}
	}
	return list
}
