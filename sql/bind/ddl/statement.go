package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Bind binds a statement that changes the catalog.
func (b *Binder) Bind(node *pg.Node) (logical.Utility, error) {
	return stack.Interruptible(b.Interrupt, func() (logical.Utility, error) { return b.statement(node) })
}

func (b *Binder) statement(node *pg.Node) (logical.Utility, error) {
	b.BeginDefinition(node)
	switch n := node.Node.(type) {
	case *pg.Node_CreateStmt:
		return b.createTable(n.CreateStmt)
	case *pg.Node_DropStmt:
		return b.drop(n.DropStmt)
	case *pg.Node_IndexStmt:
		return b.createIndex(n.IndexStmt)
	case *pg.Node_CreateSchemaStmt:
		return b.createSchema(n.CreateSchemaStmt)
	case *pg.Node_AlterTableStmt:
		return b.alterTable(n.AlterTableStmt)
	case *pg.Node_TruncateStmt:
		t := &logical.Truncate{Temp: b.TempSchema, Only: map[types.OID]bool{}, Cascade: n.TruncateStmt.Behavior == pg.DropBehavior_DROP_CASCADE, Restart: n.TruncateStmt.RestartSeqs}
		for _, r := range n.TruncateStmt.Relations {
			rel, err := b.Named(r.GetRangeVar())
			if err != nil {
				return nil, err
			}
			if !rel.IsTable() && !rel.Windowed() {
				return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", rel.Name)
			}
			if rel.OID < desc.FirstUser {
				return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
			}
			if t.Only[rel.OID] = !r.GetRangeVar().Inh; t.Only[rel.OID] && rel.Partition != nil {
				return nil, pgerr.New(pgerr.WrongObjectType, "cannot truncate only a partitioned table").
					WithHint("Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.")
			}
			t.Tables = append(t.Tables, rel.OID)
		}
		return t, nil
	case *pg.Node_CreateTrigStmt:
		return b.createTrigger(n.CreateTrigStmt)
	case *pg.Node_DefineStmt:
		return b.define(n.DefineStmt)
	case *pg.Node_AlterOperatorStmt:
		return b.alterOperator(n.AlterOperatorStmt)
	case *pg.Node_RuleStmt:
		return b.createRule(n.RuleStmt)
	case *pg.Node_CreatePolicyStmt:
		return b.createPolicy(n.CreatePolicyStmt)
	case *pg.Node_AlterPolicyStmt:
		return b.alterPolicy(n.AlterPolicyStmt)
	case *pg.Node_AlterCollationStmt:
		return b.refreshCollation(n.AlterCollationStmt)
	case *pg.Node_AlterTsdictionaryStmt:
		return b.alterSearchDictionary(n.AlterTsdictionaryStmt)
	case *pg.Node_AlterTsconfigurationStmt:
		return b.alterSearchConfig(n.AlterTsconfigurationStmt)
	case *pg.Node_CreateFdwStmt:
		return b.createWrapper(n.CreateFdwStmt)
	case *pg.Node_AlterFdwStmt:
		return b.alterWrapper(n.AlterFdwStmt)
	case *pg.Node_CreateForeignServerStmt:
		return b.createServer(n.CreateForeignServerStmt)
	case *pg.Node_AlterForeignServerStmt:
		return b.alterServer(n.AlterForeignServerStmt)
	case *pg.Node_CreateUserMappingStmt:
		m := n.CreateUserMappingStmt
		return b.mapUser("CREATE", m.User, m.Servername, m.Options, false, m.IfNotExists)
	case *pg.Node_AlterUserMappingStmt:
		m := n.AlterUserMappingStmt
		return b.mapUser("ALTER", m.User, m.Servername, m.Options, false, false)
	case *pg.Node_DropUserMappingStmt:
		m := n.DropUserMappingStmt
		return b.mapUser("DROP", m.User, m.Servername, nil, m.MissingOk, false)
	case *pg.Node_CreateForeignTableStmt:
		return b.createForeignTable(n.CreateForeignTableStmt)
	case *pg.Node_CreateTableSpaceStmt:
		return b.createTablespace(n.CreateTableSpaceStmt)
	case *pg.Node_AlterTableSpaceOptionsStmt:
		return b.alterTablespace(n.AlterTableSpaceOptionsStmt)
	case *pg.Node_DropTableSpaceStmt:
		return b.dropTablespace(n.DropTableSpaceStmt)
	case *pg.Node_AlterTableMoveAllStmt:
		return b.moveAll(n.AlterTableMoveAllStmt)
	case *pg.Node_CreatePlangStmt:
		return b.createLanguage(n.CreatePlangStmt)
	case *pg.Node_CreateAmStmt:
		return b.createAccessMethod(n.CreateAmStmt)
	case *pg.Node_CreateConversionStmt:
		return b.createConversion(n.CreateConversionStmt)
	case *pg.Node_CreateTransformStmt:
		return b.createTransform(n.CreateTransformStmt)
	case *pg.Node_SecLabelStmt:
		return b.securityLabel(n.SecLabelStmt)
	case *pg.Node_CreatePublicationStmt:
		return b.createPublication(n.CreatePublicationStmt)
	case *pg.Node_AlterPublicationStmt:
		return b.alterPublication(n.AlterPublicationStmt)
	case *pg.Node_CreateSubscriptionStmt:
		return b.createSubscription(n.CreateSubscriptionStmt)
	case *pg.Node_AlterSubscriptionStmt:
		return b.alterSubscription(n.AlterSubscriptionStmt)
	case *pg.Node_DropSubscriptionStmt:
		return b.dropSubscription(n.DropSubscriptionStmt)
	case *pg.Node_CreateEventTrigStmt:
		return b.createEventTrigger(n.CreateEventTrigStmt)
	case *pg.Node_AlterEventTrigStmt:
		return b.alterEventTrigger(n.AlterEventTrigStmt)
	case *pg.Node_CreateStatsStmt:
		return b.createStatistics(n.CreateStatsStmt)
	case *pg.Node_AlterStatsStmt:
		return b.alterStatistics(n.AlterStatsStmt)
	case *pg.Node_CreateCastStmt:
		return b.createCast(n.CreateCastStmt)
	case *pg.Node_CreateFunctionStmt:
		return b.createFunction(n.CreateFunctionStmt)
	case *pg.Node_AlterFunctionStmt:
		return b.alterFunction(n.AlterFunctionStmt)
	case *pg.Node_CreateEnumStmt:
		return b.createEnum(n.CreateEnumStmt)
	case *pg.Node_CreateDomainStmt:
		return withoutPosition(b.createDomain(n.CreateDomainStmt))
	case *pg.Node_AlterDomainStmt:
		return withoutPosition(b.alterDomain(n.AlterDomainStmt))
	case *pg.Node_CompositeTypeStmt:
		return withoutPosition(b.createComposite(n.CompositeTypeStmt))
	case *pg.Node_CreateRangeStmt:
		return b.createRange(n.CreateRangeStmt)
	case *pg.Node_AlterTypeStmt:
		return b.alterBaseType(n.AlterTypeStmt)
	case *pg.Node_AlterEnumStmt:
		return b.alterEnum(n.AlterEnumStmt)
	case *pg.Node_CreateSeqStmt:
		return b.createSequence(n.CreateSeqStmt)
	case *pg.Node_AlterSeqStmt:
		return b.alterSequence(n.AlterSeqStmt)
	case *pg.Node_ViewStmt:
		return b.createView(n.ViewStmt)
	case *pg.Node_RenameStmt:
		return b.rename(n.RenameStmt)
	case *pg.Node_AlterObjectSchemaStmt:
		return b.alterSchema(n.AlterObjectSchemaStmt)
	case *pg.Node_AlterOwnerStmt:
		return b.alterOwner(n.AlterOwnerStmt)
	case *pg.Node_GrantStmt:
		return b.grant(n.GrantStmt)
	case *pg.Node_AlterDefaultPrivilegesStmt:
		return b.alterDefaultPrivileges(n.AlterDefaultPrivilegesStmt)
	case *pg.Node_GrantRoleStmt:
		return b.grantRole(n.GrantRoleStmt)
	case *pg.Node_CreateRoleStmt:
		return b.createRole(n.CreateRoleStmt)
	case *pg.Node_AlterRoleStmt:
		return b.alterRole(n.AlterRoleStmt)
	case *pg.Node_AlterRoleSetStmt:
		return b.alterRoleSet(n.AlterRoleSetStmt)
	case *pg.Node_DropRoleStmt:
		return b.dropRole(n.DropRoleStmt)
	case *pg.Node_DropOwnedStmt:
		roles, err := b.roles(n.DropOwnedStmt.Roles)
		return &logical.DropOwned{Roles: roles, Cascade: n.DropOwnedStmt.Behavior == pg.DropBehavior_DROP_CASCADE}, err
	case *pg.Node_ReassignOwnedStmt:
		roles, err := b.roles(n.ReassignOwnedStmt.Roles)
		if err != nil {
			return nil, err
		}
		to, err := b.role(n.ReassignOwnedStmt.Newrole)
		return &logical.ReassignOwned{Roles: roles, To: to}, err
	case *pg.Node_CommentStmt:
		return b.comment(n.CommentStmt)
	case *pg.Node_CreatedbStmt:
		return b.createDatabase(n.CreatedbStmt)
	case *pg.Node_AlterDatabaseStmt:
		return b.alterDatabase(n.AlterDatabaseStmt)
	case *pg.Node_AlterDatabaseRefreshCollStmt: // the collation of a database has no version that could change
		u, err := b.alterDatabase(&pg.AlterDatabaseStmt{Dbname: n.AlterDatabaseRefreshCollStmt.Dbname})
		if err == nil {
			b.Noticef(pgerr.SuccessfulCompletion, "version has not changed")
		}
		return u, err
	case *pg.Node_AlterDatabaseSetStmt:
		db, err := b.database(n.AlterDatabaseSetStmt.Dbname)
		if err != nil {
			return nil, err
		}
		return b.configure(&logical.Configure{What: "DATABASE", Database: db.OID}, n.AlterDatabaseSetStmt.Setstmt)
	case *pg.Node_DropdbStmt:
		return b.dropDatabase(n.DropdbStmt)
	case *pg.Node_AlterExtensionStmt:
		return b.alterExtension(n.AlterExtensionStmt)
	case *pg.Node_AlterObjectDependsStmt:
		return b.dependOnExtension(n.AlterObjectDependsStmt)
	case *pg.Node_AlterExtensionContentsStmt:
		return b.alterMembers(n.AlterExtensionContentsStmt)
	case *pg.Node_CreateOpClassStmt:
		return withoutPosition(b.createOperatorClass(n.CreateOpClassStmt))
	case *pg.Node_CreateOpFamilyStmt:
		return withoutPosition(b.createOperatorFamily(n.CreateOpFamilyStmt))
	case *pg.Node_AlterOpFamilyStmt:
		return withoutPosition(b.alterOperatorFamily(n.AlterOpFamilyStmt))
	case *pg.Node_CreateExtensionStmt:
		return b.createExtension(n.CreateExtensionStmt)
	}
	return nil, pgerr.Unsupported("this form of %s", bind.StatementName(node))
}

func firstByte(s string) byte {
	if s == "" {
		return 0
	}
	return s[0]
}
