// Package ddl binds the statements that change the catalog. It turns a parse tree into a logical.Utility, which executor/ddl
// applies. Each file covers one kind of object; statement.go dispatches.
//
// Names, types and the expressions and queries within a definition are resolved by sql/bind, whose invariants hold here too: the
// catalog is read through one snapshot and is not changed.
package ddl

import (
	"datapunk/sql/bind"
)

// Binder binds one DDL statement.
type Binder struct{ *bind.Binder }

// New returns a DDL binder that resolves names and expressions with b.
func New(b *bind.Binder) *Binder { return &Binder{b} }
