package ddl

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// irregularTags are the kinds of object whose words in command tags are not those of the grammar.
var irregularTags = map[pg.ObjectType]string{
	pg.ObjectType_OBJECT_MATVIEW: "MATERIALIZED VIEW", pg.ObjectType_OBJECT_OPCLASS: "OPERATOR CLASS", pg.ObjectType_OBJECT_OPFAMILY: "OPERATOR FAMILY",
	pg.ObjectType_OBJECT_STATISTIC_EXT: "STATISTICS", pg.ObjectType_OBJECT_LARGEOBJECT: "LARGE OBJECT", pg.ObjectType_OBJECT_DOMCONSTRAINT: "DOMAIN",
	pg.ObjectType_OBJECT_ATTRIBUTE: "TYPE", pg.ObjectType_OBJECT_TSCONFIGURATION: "TEXT SEARCH CONFIGURATION", pg.ObjectType_OBJECT_TSDICTIONARY: "TEXT SEARCH DICTIONARY",
	pg.ObjectType_OBJECT_TSPARSER: "TEXT SEARCH PARSER", pg.ObjectType_OBJECT_TSTEMPLATE: "TEXT SEARCH TEMPLATE", pg.ObjectType_OBJECT_FDW: "FOREIGN DATA WRAPPER",
	pg.ObjectType_OBJECT_FOREIGN_SERVER: "SERVER", pg.ObjectType_OBJECT_TABCONSTRAINT: "TABLE", pg.ObjectType_OBJECT_COLUMN: "TABLE",
}

func objectWord(kind pg.ObjectType) string {
	if word := irregularTags[kind]; word != "" {
		return word
	}
	return strings.ReplaceAll(strings.TrimPrefix(kind.String(), "OBJECT_"), "_", " ")
}

// CommandTag returns the tag of a statement that changes its database's catalog, or "" for any other. It needs only the parse
// tree, since event triggers use the tag before the statement is bound.
func CommandTag(node *pg.Node) string {
	if word := created(node); word != "" {
		return "CREATE " + word
	}
	switch n := node.Node.(type) {
	case *pg.Node_ImportForeignSchemaStmt:
		return ImportTag
	case *pg.Node_ReindexStmt:
		return "REINDEX"
	case *pg.Node_CreateTableAsStmt:
		switch {
		case n.CreateTableAsStmt.IsSelectInto:
			return "SELECT INTO"
		case n.CreateTableAsStmt.Objtype == pg.ObjectType_OBJECT_MATVIEW:
			return "CREATE MATERIALIZED VIEW"
		}
		return "CREATE TABLE AS"
	case *pg.Node_RefreshMatViewStmt:
		return "REFRESH MATERIALIZED VIEW"
	case *pg.Node_DropStmt:
		return "DROP " + objectWord(n.DropStmt.RemoveType)
	case *pg.Node_DropOwnedStmt:
		return "DROP OWNED"
	case *pg.Node_DropUserMappingStmt:
		return "DROP USER MAPPING"
	case *pg.Node_DropSubscriptionStmt:
		return "DROP SUBSCRIPTION"
	case *pg.Node_ReassignOwnedStmt:
		return "REASSIGN OWNED"
	case *pg.Node_CommentStmt:
		return ofDatabase(n.CommentStmt.Objtype, "COMMENT")
	case *pg.Node_SecLabelStmt:
		return ofDatabase(n.SecLabelStmt.Objtype, "SECURITY LABEL")
	case *pg.Node_GrantStmt:
		if n.GrantStmt.IsGrant {
			return ofDatabase(n.GrantStmt.Objtype, "GRANT")
		}
		return ofDatabase(n.GrantStmt.Objtype, "REVOKE")
	case *pg.Node_AlterDefaultPrivilegesStmt:
		return "ALTER DEFAULT PRIVILEGES"
	}
	if kind, ok := alteredKind(node); ok {
		return ofDatabase(kind, "ALTER "+objectWord(kind))
	}
	return ""
}

// ofDatabase excludes shared objects and event triggers.
func ofDatabase(kind pg.ObjectType, tag string) string {
	switch kind {
	case pg.ObjectType_OBJECT_DATABASE, pg.ObjectType_OBJECT_ROLE, pg.ObjectType_OBJECT_TABLESPACE, pg.ObjectType_OBJECT_PARAMETER_ACL, pg.ObjectType_OBJECT_EVENT_TRIGGER:
		return ""
	}
	return tag
}

// created returns the kind of object that a statement creates, as in its command tag.
func created(node *pg.Node) string {
	switch n := node.Node.(type) {
	case *pg.Node_CreateStmt:
		return "TABLE"
	case *pg.Node_ViewStmt:
		return "VIEW"
	case *pg.Node_IndexStmt:
		return "INDEX"
	case *pg.Node_CreateSeqStmt:
		return "SEQUENCE"
	case *pg.Node_CreateSchemaStmt:
		return "SCHEMA"
	case *pg.Node_CreateFunctionStmt:
		if n.CreateFunctionStmt.IsProcedure {
			return "PROCEDURE"
		}
		return "FUNCTION"
	case *pg.Node_CreateTrigStmt:
		return "TRIGGER"
	case *pg.Node_RuleStmt:
		return "RULE"
	case *pg.Node_CreatePolicyStmt:
		return "POLICY"
	case *pg.Node_CreateEnumStmt, *pg.Node_CompositeTypeStmt, *pg.Node_CreateRangeStmt:
		return "TYPE"
	case *pg.Node_CreateDomainStmt:
		return "DOMAIN"
	case *pg.Node_DefineStmt:
		return objectWord(n.DefineStmt.Kind)
	case *pg.Node_CreateForeignTableStmt:
		return "FOREIGN TABLE"
	case *pg.Node_CreateConversionStmt:
		return "CONVERSION"
	case *pg.Node_CreateAmStmt:
		return "ACCESS METHOD"
	case *pg.Node_CreateCastStmt:
		return "CAST"
	case *pg.Node_CreateStatsStmt:
		return "STATISTICS"
	case *pg.Node_CreateExtensionStmt:
		return "EXTENSION"
	case *pg.Node_CreateOpClassStmt:
		return "OPERATOR CLASS"
	case *pg.Node_CreateOpFamilyStmt:
		return "OPERATOR FAMILY"
	case *pg.Node_CreateFdwStmt:
		return "FOREIGN DATA WRAPPER"
	case *pg.Node_CreateForeignServerStmt:
		return "SERVER"
	case *pg.Node_CreateUserMappingStmt:
		return "USER MAPPING"
	case *pg.Node_CreatePublicationStmt:
		return "PUBLICATION"
	case *pg.Node_CreateSubscriptionStmt:
		return "SUBSCRIPTION"
	}
	return ""
}

// alteredKind returns the kind of object that an ALTER statement changes.
func alteredKind(node *pg.Node) (kind pg.ObjectType, ok bool) {
	switch n := node.Node.(type) {
	case *pg.Node_AlterTableStmt:
		return n.AlterTableStmt.Objtype, true
	case *pg.Node_RenameStmt:
		if r := n.RenameStmt; r.RenameType == pg.ObjectType_OBJECT_COLUMN || r.RenameType == pg.ObjectType_OBJECT_ATTRIBUTE {
			return r.RelationType, true
		}
		return n.RenameStmt.RenameType, true
	case *pg.Node_AlterObjectSchemaStmt:
		return n.AlterObjectSchemaStmt.ObjectType, true
	case *pg.Node_AlterObjectDependsStmt:
		return n.AlterObjectDependsStmt.ObjectType, true
	case *pg.Node_AlterOwnerStmt:
		return n.AlterOwnerStmt.ObjectType, true
	case *pg.Node_AlterSeqStmt:
		return pg.ObjectType_OBJECT_SEQUENCE, true
	case *pg.Node_AlterDomainStmt:
		return pg.ObjectType_OBJECT_DOMAIN, true
	case *pg.Node_AlterEnumStmt, *pg.Node_AlterTypeStmt:
		return pg.ObjectType_OBJECT_TYPE, true
	case *pg.Node_AlterFunctionStmt:
		return n.AlterFunctionStmt.Objtype, true
	case *pg.Node_AlterPolicyStmt:
		return pg.ObjectType_OBJECT_POLICY, true
	case *pg.Node_AlterOperatorStmt:
		return pg.ObjectType_OBJECT_OPERATOR, true
	case *pg.Node_AlterOpFamilyStmt:
		return pg.ObjectType_OBJECT_OPFAMILY, true
	case *pg.Node_AlterStatsStmt:
		return pg.ObjectType_OBJECT_STATISTIC_EXT, true
	case *pg.Node_AlterExtensionStmt, *pg.Node_AlterExtensionContentsStmt:
		return pg.ObjectType_OBJECT_EXTENSION, true
	case *pg.Node_AlterPublicationStmt:
		return pg.ObjectType_OBJECT_PUBLICATION, true
	case *pg.Node_AlterTsconfigurationStmt:
		return pg.ObjectType_OBJECT_TSCONFIGURATION, true
	case *pg.Node_AlterTsdictionaryStmt:
		return pg.ObjectType_OBJECT_TSDICTIONARY, true
	case *pg.Node_AlterFdwStmt:
		return pg.ObjectType_OBJECT_FDW, true
	case *pg.Node_AlterForeignServerStmt:
		return pg.ObjectType_OBJECT_FOREIGN_SERVER, true
	case *pg.Node_AlterUserMappingStmt:
		return pg.ObjectType_OBJECT_USER_MAPPING, true
	case *pg.Node_AlterSubscriptionStmt:
		return pg.ObjectType_OBJECT_SUBSCRIPTION, true
	}
	return 0, false
}
