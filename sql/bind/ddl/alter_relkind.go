package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// allowedRelKinds has, for each ALTER action that only some kinds of relation allow, its name in PostgreSQL's errors and those
// relkinds.
var allowedRelKinds = map[pg.AlterTableType]struct{ name, kinds string }{
	pg.AlterTableType_AT_AddColumn:                 {"ADD COLUMN", "rcf"},
	pg.AlterTableType_AT_ColumnDefault:             {"ALTER COLUMN ... SET DEFAULT", "rvf"},
	pg.AlterTableType_AT_AddIdentity:               {"ALTER COLUMN ... ADD IDENTITY", "rvf"},
	pg.AlterTableType_AT_SetIdentity:               {"ALTER COLUMN ... SET", "rvf"},
	pg.AlterTableType_AT_DropIdentity:              {"ALTER COLUMN ... DROP IDENTITY", "rvf"},
	pg.AlterTableType_AT_SetNotNull:                {"ALTER COLUMN ... SET NOT NULL", "rf"},
	pg.AlterTableType_AT_DropNotNull:               {"ALTER COLUMN ... DROP NOT NULL", "rf"},
	pg.AlterTableType_AT_SetExpression:             {"ALTER COLUMN ... SET EXPRESSION", "rf"},
	pg.AlterTableType_AT_DropExpression:            {"ALTER COLUMN ... DROP EXPRESSION", "rf"},
	pg.AlterTableType_AT_SetStatistics:             {"ALTER COLUMN ... SET STATISTICS", "rmif"},
	pg.AlterTableType_AT_SetOptions:                {"ALTER COLUMN ... SET", "rmf"},
	pg.AlterTableType_AT_ResetOptions:              {"ALTER COLUMN ... RESET", "rmf"},
	pg.AlterTableType_AT_SetStorage:                {"ALTER COLUMN ... SET STORAGE", "rmf"},
	pg.AlterTableType_AT_SetCompression:            {"ALTER COLUMN ... SET COMPRESSION", "rm"},
	pg.AlterTableType_AT_DropColumn:                {"DROP COLUMN", "rcf"},
	pg.AlterTableType_AT_AddConstraint:             {"ADD CONSTRAINT", "rf"},
	pg.AlterTableType_AT_AlterConstraint:           {"ALTER CONSTRAINT", "r"},
	pg.AlterTableType_AT_ValidateConstraint:        {"VALIDATE CONSTRAINT", "rf"},
	pg.AlterTableType_AT_DropConstraint:            {"DROP CONSTRAINT", "rf"},
	pg.AlterTableType_AT_AlterColumnType:           {"ALTER COLUMN ... SET DATA TYPE", "rcf"},
	pg.AlterTableType_AT_ClusterOn:                 {"CLUSTER ON", "rm"},
	pg.AlterTableType_AT_DropCluster:               {"SET WITHOUT CLUSTER", "rm"},
	pg.AlterTableType_AT_SetLogged:                 {"SET LOGGED", "rS"},
	pg.AlterTableType_AT_SetUnLogged:               {"SET UNLOGGED", "rS"},
	pg.AlterTableType_AT_SetRelOptions:             {"SET", "rvmi"},
	pg.AlterTableType_AT_ResetRelOptions:           {"RESET", "rvmi"},
	pg.AlterTableType_AT_EnableTrig:                {"ENABLE TRIGGER", "rf"},
	pg.AlterTableType_AT_EnableAlwaysTrig:          {"ENABLE ALWAYS TRIGGER", "rf"},
	pg.AlterTableType_AT_EnableReplicaTrig:         {"ENABLE REPLICA TRIGGER", "rf"},
	pg.AlterTableType_AT_DisableTrig:               {"DISABLE TRIGGER", "rf"},
	pg.AlterTableType_AT_EnableTrigAll:             {"ENABLE TRIGGER ALL", "rf"},
	pg.AlterTableType_AT_DisableTrigAll:            {"DISABLE TRIGGER ALL", "rf"},
	pg.AlterTableType_AT_EnableTrigUser:            {"ENABLE TRIGGER USER", "rf"},
	pg.AlterTableType_AT_DisableTrigUser:           {"DISABLE TRIGGER USER", "rf"},
	pg.AlterTableType_AT_EnableRule:                {"ENABLE RULE", "r"},
	pg.AlterTableType_AT_DisableRule:               {"DISABLE RULE", "r"},
	pg.AlterTableType_AT_EnableReplicaRule:         {"ENABLE REPLICA RULE", "r"},
	pg.AlterTableType_AT_EnableAlwaysRule:          {"ENABLE ALWAYS RULE", "r"},
	pg.AlterTableType_AT_AddInherit:                {"INHERIT", "rf"},
	pg.AlterTableType_AT_DropInherit:               {"NO INHERIT", "rf"},
	pg.AlterTableType_AT_AddOf:                     {"OF", "r"},
	pg.AlterTableType_AT_DropOf:                    {"NOT OF", "r"},
	pg.AlterTableType_AT_ReplicaIdentity:           {"REPLICA IDENTITY", "rm"},
	pg.AlterTableType_AT_EnableRowSecurity:         {"ENABLE ROW SECURITY", "r"},
	pg.AlterTableType_AT_DisableRowSecurity:        {"DISABLE ROW SECURITY", "r"},
	pg.AlterTableType_AT_ForceRowSecurity:          {"FORCE ROW SECURITY", "r"},
	pg.AlterTableType_AT_NoForceRowSecurity:        {"NO FORCE ROW SECURITY", "r"},
	pg.AlterTableType_AT_AttachPartition:           {"ATTACH PARTITION", "ri"},
	pg.AlterTableType_AT_DetachPartition:           {"DETACH PARTITION", "r"},
	pg.AlterTableType_AT_GenericOptions:            {"OPTIONS", "f"},
	pg.AlterTableType_AT_AlterColumnGenericOptions: {"ALTER COLUMN ... OPTIONS", "f"},
	pg.AlterTableType_AT_SetTableSpace:             {"SET TABLESPACE", "rmiI"},
	pg.AlterTableType_AT_SetAccessMethod:           {"SET ACCESS METHOD", "rm"},
}

// checkRelKind rejects an action that a relation of this kind does not allow.
func checkRelKind(rel *desc.Relation, action pg.AlterTableType) error {
	p, ok := allowedRelKinds[action]
	if !ok || strings.IndexByte(p.kinds, byte(rel.Kind)) >= 0 {
		return nil
	}
	return pgerr.Newf(pgerr.WrongObjectType, "ALTER action %s cannot be performed on relation \"%s\"", p.name, rel.Name).
		WithDetail("This operation is not supported for %s.", bind.RelKindPlurals[rel.Kind])
}
