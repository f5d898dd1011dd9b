package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Utility binds a statement that changes the catalog.
func (b *Binder) Utility(node *pg.Node) (logical.Utility, error) {
	b.defining = true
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
			if !rel.IsTable() {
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
	case *pg.Node_ImportForeignSchemaStmt:
		return b.importSchema(n.ImportForeignSchemaStmt)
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
		return nil, label(n.SecLabelStmt)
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
		return placeless(b.createDomain(n.CreateDomainStmt))
	case *pg.Node_AlterDomainStmt:
		return placeless(b.alterDomain(n.AlterDomainStmt))
	case *pg.Node_CompositeTypeStmt:
		return placeless(b.createComposite(n.CompositeTypeStmt))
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
			b.notice(pgerr.SuccessfulCompletion, "version has not changed")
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
		return b.followExtension(n.AlterObjectDependsStmt)
	case *pg.Node_AlterExtensionContentsStmt:
		return b.alterMembers(n.AlterExtensionContentsStmt)
	case *pg.Node_CreateOpClassStmt:
		return placeless(b.createOperatorClass(n.CreateOpClassStmt))
	case *pg.Node_CreateOpFamilyStmt:
		return placeless(b.createOperatorFamily(n.CreateOpFamilyStmt))
	case *pg.Node_AlterOpFamilyStmt:
		return placeless(b.alterOperatorFamily(n.AlterOpFamilyStmt))
	case *pg.Node_CreateExtensionStmt:
		return b.createExtension(n.CreateExtensionStmt)
	}
	return nil, pgerr.Unsupported("this form of %s", statementName(node))
}

func (b *Binder) createSchema(n *pg.CreateSchemaStmt) (logical.Utility, error) {
	s := &logical.CreateSchema{Name: n.Schemaname, Owner: b.User, IfNotExists: n.IfNotExists}
	if n.Authrole == nil {
		return s, nil
	}
	owner, err := b.role(n.Authrole)
	if err != nil {
		return nil, err
	}
	if s.Owner = owner; s.Name == "" {
		s.Name = b.Catalog.Role(owner).Name
	}
	return s, nil
}

// statementName names an unsupported statement by its parse node.
func statementName(node *pg.Node) string {
	name := ""
	node.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		name = string(f.Name())
		return false
	})
	return strings.ToUpper(strings.ReplaceAll(strings.TrimSuffix(name, "_stmt"), "_", " "))
}

// creation finds the schema in which something new goes, and checks that the user may make it there.
func (b *Binder) creation(r *pg.RangeVar, temp bool) (types.OID, error) {
	schema, err := b.place(r, temp)
	if s := b.Catalog.Schema(schema); err == nil && s != nil && schema != b.TempSchema {
		err = privilege.Schema(s).Allows(b.Catalog, b.User, desc.Create)
	}
	return schema, err
}

// inTemp tells the name of something new that goes to the session's temporary schema.
func (b *Binder) inTemp(r *pg.RangeVar) bool {
	return r.Schemaname == "pg_temp" || r.Schemaname == "" && b.TempFirst != nil && b.TempFirst()
}

// place finds the schema in which something new goes.
// Temporary ones go to the session's own schema, for which 0 stands.
func (b *Binder) place(r *pg.RangeVar, temp bool) (types.OID, error) {
	if b.inTemp(r) {
		r = &pg.RangeVar{Schemaname: "pg_temp"}
	}
	b.WantsTemporary = !temp && r.Schemaname == "pg_temp" && b.TempSchema == 0
	if r.Schemaname != "" && !(temp && r.Schemaname == "pg_temp") {
		schema, err := b.schema(r.Schemaname, -1)
		if err == nil && temp {
			return 0, pgerr.New(pgerr.InvalidTableDefinition, "cannot create temporary relation in non-temporary schema")
		}
		return schema, err
	}
	if temp {
		return 0, nil
	}
	if s := b.currentSchema(); s != 0 {
		return s, nil
	}
	return 0, pgerr.New(pgerr.InvalidSchemaName, "no schema has been selected to create in")
}

// currentSchema is the first that search_path names, but for the temporary one; 0 if there is none.
func (b *Binder) currentSchema() types.OID {
	for _, s := range b.SearchPath {
		if s != b.TempSchema && (s != types.PgCatalog || b.NamesCatalog != nil && b.NamesCatalog()) {
			return s
		}
	}
	return 0
}

func first1(s string) byte {
	if s == "" {
		return 0
	}
	return s[0]
}

// drop binds DROP.
func (b *Binder) drop(n *pg.DropStmt) (logical.Utility, error) {
	u, err := b.dropped(n)
	if d, ok := u.(*logical.Drop); ok && len(d.Objects) == len(n.Objects) && !slices.Contains(ownNames, n.RemoveType) {
		for _, o := range n.Objects {
			d.Called = append(d.Called, writtenName(o))
		}
	}
	return u, err
}

// ownNames are the kinds of object that errors call by their own name, whatever the statement does.
var ownNames = []pg.ObjectType{pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_MATVIEW,
	pg.ObjectType_OBJECT_SEQUENCE, pg.ObjectType_OBJECT_TYPE, pg.ObjectType_OBJECT_DOMAIN, pg.ObjectType_OBJECT_TRIGGER}

func (b *Binder) dropped(n *pg.DropStmt) (logical.Utility, error) {
	d := &logical.Drop{Cascade: n.Behavior == pg.DropBehavior_DROP_CASCADE}
	k, relation := kinds[n.RemoveType]
	d.What = k.word
	want := k.kind
	switch {
	case relation:
	case n.RemoveType == pg.ObjectType_OBJECT_SCHEMA:
		d.What = "SCHEMA"
		for _, o := range n.Objects {
			name := o.GetString_().GetSval()
			oid := b.findSchema(name)
			if oid == 0 {
				if !n.MissingOk {
					return nil, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
				}
				d.Missing = append(d.Missing, "schema \""+name+"\"")
				continue
			}
			d.Objects = append(d.Objects, desc.ID{Class: desc.ClassSchema, OID: oid})
		}
		return d, nil
	case n.RemoveType == pg.ObjectType_OBJECT_TYPE, n.RemoveType == pg.ObjectType_OBJECT_DOMAIN:
		return b.dropTypes(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_TRIGGER:
		return b.dropTrigger(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_OPERATOR:
		return b.dropOperators(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_STATISTIC_EXT:
		return b.dropStatistics(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_COLLATION:
		return b.dropCollations(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_TSCONFIGURATION, n.RemoveType == pg.ObjectType_OBJECT_TSDICTIONARY, n.RemoveType == pg.ObjectType_OBJECT_TSTEMPLATE,
		n.RemoveType == pg.ObjectType_OBJECT_TSPARSER, n.RemoveType == pg.ObjectType_OBJECT_CONVERSION, n.RemoveType == pg.ObjectType_OBJECT_ACCESS_METHOD:
		return b.dropSearch(d, n)
	case fixedKinds[n.RemoveType] != 0:
		return b.dropFixed(d, n)
	case plainKinds[n.RemoveType] != 0:
		return b.dropPlain(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_RULE:
		return b.dropRule(n)
	case n.RemoveType == pg.ObjectType_OBJECT_POLICY:
		return b.dropPolicy(n)
	case classWords[n.RemoveType] != "":
		return b.dropClasses(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_CAST:
		return b.dropCasts(d, n)
	case routineWords[n.RemoveType] != "":
		return b.dropFunctions(d, n)
	case n.RemoveType == pg.ObjectType_OBJECT_EXTENSION:
		d.What = "EXTENSION"
		for _, o := range n.Objects {
			name := o.GetString_().GetSval()
			switch x := b.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}); {
			case x != nil:
				d.Objects = append(d.Objects, x.ID())
			case n.MissingOk:
				d.Missing = append(d.Missing, "extension \""+name+"\"")
			default:
				return nil, pgerr.Newf(pgerr.UndefinedObject, "extension \"%s\" does not exist", name)
			}
		}
		return d, nil
	default:
		return nil, pgerr.Unsupported("DROP of %s", objectWord(n.RemoveType))
	}
	if n.Concurrent {
		switch {
		case len(n.Objects) > 1:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
		case d.Cascade:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
		}
	}
	word := strings.ToLower(k.word)
	for _, o := range n.Objects {
		parts := names(o.GetList().Items)
		r := &pg.RangeVar{Relname: parts[len(parts)-1], Inh: true, Location: -1}
		if len(parts) > 1 {
			r.Schemaname = parts[len(parts)-2]
		}
		rel, err := b.findRelation(r)
		if err != nil {
			return nil, err
		}
		if rel == nil {
			if r.Schemaname != "" {
				if _, err := b.schema(r.Schemaname, -1); err != nil {
					if !n.MissingOk {
						return nil, err
					}
					d.Missing = append(d.Missing, "schema \""+r.Schemaname+"\"")
					continue
				}
			}
			if !n.MissingOk {
				code := pgerr.UndefinedTable
				if want == desc.Index || want == desc.ForeignTable {
					code = pgerr.UndefinedObject
				}
				return nil, pgerr.Newf(code, "%s \"%s\" does not exist", word, r.Relname)
			}
			what := word
			if want == desc.Table {
				what = "table"
			}
			d.Missing = append(d.Missing, what+" \""+r.Relname+"\"")
			continue
		}
		if rel.Kind != want {
			e := pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not %s %s", rel.Name, article(word), word)
			for _, other := range kinds {
				if other.kind == rel.Kind {
					e.WithHint("Use DROP %s to remove %s %s.", other.word, article(strings.ToLower(other.word)), strings.ToLower(other.word))
				}
			}
			return nil, e
		}
		if rel.OID < desc.FirstUser {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
		}
		if n.Concurrent && rel.Index != nil && rel.Persistence != desc.Temp && b.Catalog.Relation(rel.Index.Table).Partition != nil {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot drop partitioned index \"%s\" concurrently", rel.Name)
		}
		d.Objects = append(d.Objects, rel.ID())
		d.Concurrently = n.Concurrent && rel.Persistence != desc.Temp
	}
	return d, nil
}

func article(word string) string {
	if word == "index" {
		return "an"
	}
	return "a"
}
