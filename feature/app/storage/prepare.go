package storage

import (
	_ "embed"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/types"
)

//go:embed schema.sql
var schema string

// Prepare creates what is missing of the schema storage.
func Prepare(s ext.Session) error {
	if err := s.Install(extension); err != nil {
		return err
	}
	if err := api.RunScript(s, schema); err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return createSecret(s)
}

// findAdmin returns the owner of the contents, or 0 unless the schema is complete. S1 does not hold without the foreign key, which is
// missing during pg_restore and after an undrop. Forced row security would hide all rows from the owner.
func findAdmin(c catalog.Snapshot) types.OID {
	schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: "storage"})
	if schema == nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return 0
	}
	table := func(name string) *desc.Relation { return c.RelationNamed(schema.ID().OID, name) }
	objects, contents, chunks := table("objects"), table("contents"), table("chunks")
	if !references(contents, objects) || !references(chunks, contents) || c.Role(contents.Owner).Name != adminRole {
		return 0
	}
	if slices.ContainsFunc([]*desc.Relation{table("buckets"), objects, contents, chunks}, func(t *desc.Relation) bool { return t == nil || t.Forced }) {
		return 0
	}
	return contents.Owner
}

func references(from, to *desc.Relation) bool {
	return from != nil && to != nil && slices.ContainsFunc(from.ForeignKeys, func(k desc.ForeignKey) bool { return k.Target == to.OID })
}

// adminSession runs statements as the owner of the schema, which row policies do not restrict. They must not write objects or buckets,
// which have users' triggers.
type adminSession struct {
	ext.Session
	role types.OID
}

// withAdmin calls fn unless the schema is incomplete.
func withAdmin(s ext.Session, fn func(adminSession) error) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	if role := findAdmin(c); role != 0 {
		return fn(adminSession{s, role})
	}
	return nil
}

// run returns the rows of a statement, and how many it has returned or changed.
func (s adminSession) run(sql string, args ...any) (rows []ext.Row, count int64, err error) {
	err = s.As(s.role, func() (err error) {
		count, err = s.Run(ext.Query{SQL: sql, Args: args, Each: func(row ext.Row) error { rows = append(rows, row); return nil }})
		return err
	})
	return rows, count, err
}
