package table

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/format"
)

// Operand is one side of a foreign key: a column, and the SQL that stands for its value.
type Operand struct {
	*desc.Column
	Text string
}

// Equality returns the SQL condition that compares a referenced key with a referencing column. It names the equality
// operator of the key's operator class, whatever operator resolution would choose. An extension's operator is in the
// schema of its type.
func Equality(c Catalog, key, column Operand) string {
	keyType, columnType := c.Type(key.Type), c.Type(column.Type)
	left, right := operandTypes(c, keyType, columnType)
	operator := " OPERATOR(" + format.QuoteIdent(schemaName(c, c.Type(left).Schema)) + ".=) "
	return key.Text + cast(c, keyType, left) + operator + column.Text + cast(c, columnType, right)
}

// operandTypes returns the types to which Equality casts its operands.
func operandTypes(c Catalog, key, column *types.Type) (left, right types.OID) {
	own := key.BaseType()
	if own.Like != nil {
		return own.OID, own.OID
	}
	left, right = system.Equated(key, column)
	if !system.Compares(key, column) && !hasUserCast(c, column, right) && hasUserCast(c, column, own.OID) {
		right = own.OID
	}
	return left, right
}

// hasUserCast reports whether CREATE CAST has defined a conversion that may change the value.
func hasUserCast(c Catalog, from *types.Type, to types.OID) bool {
	found, ok := c.Find(desc.CastBetween(from.BaseType().OID, to)).(*desc.Cast)
	return ok && found.Method != types.Binary
}

// UserCast returns the "::type" that Equality applies to a referencing value if that cast is user-defined, and
// otherwise "".
func UserCast(c Catalog, key, column *types.Type) string {
	if key.BaseType().OID == column.BaseType().OID {
		return ""
	}
	if _, right := operandTypes(c, key, column); hasUserCast(c, column, right) {
		return cast(c, column, right)
	}
	return ""
}

func cast(c Catalog, from *types.Type, to types.OID) string {
	if from.OID == to {
		return ""
	}
	t := c.Type(to)
	return "::" + format.QuoteIdent(schemaName(c, t.Schema)) + "." + format.QuoteIdent(t.Name)
}

// Collated returns a COLLATE clause for the key's collation, or "" if the referencing column has the same.
func Collated(c Catalog, key, column *desc.Column) string {
	if key.Collation == column.Collation || key.Collation == 0 {
		return ""
	}
	schema, name := types.PgCatalog, collate.Name(uint32(key.Collation))
	if own, ok := c.Get(desc.ClassCollation, key.Collation).(*desc.Collation); ok {
		schema, name = own.Schema, own.Name
	}
	return " COLLATE " + format.QuoteIdent(schemaName(c, schema)) + "." + format.QuoteIdent(name)
}

// Nondeterministic reports whether a column has a nondeterministic collation.
func Nondeterministic(c Catalog, key *desc.Column) bool {
	own, ok := c.Get(desc.ClassCollation, key.Collation).(*desc.Collation)
	return ok && own.Loose
}

func schemaName(c Catalog, oid types.OID) string {
	if oid == types.PgCatalog {
		return "pg_catalog"
	}
	return c.Schema(oid).Name
}
