package ddl

import "datapunk/catalog/desc"

// Each kind of object has a type, such as tableDDL, that groups the functions for it. These types have no state of their own:
// each is a view of the Executor through the three layers editor, describer and authorizer.

// pending is what one step of a statement leaves for a later one. It lasts for one call of an exported method of Executor.
type pending struct {
	// dependents is not nil between saveDependents and rebuildDependents.
	dependents *dependents
	// nullColumns are the columns that the statement has added, and that are null in all rows.
	nullColumns []desc.ID
}

func (x *Executor) editor() editor         { return editor{x} }
func (x *Executor) authorizer() authorizer { return authorizer{describer{editor{x}}, new(pending)} }

func (x authorizer) tables() tableDDL            { return tableDDL{x} }
func (x authorizer) views() viewDDL              { return viewDDL{x} }
func (x authorizer) sequences() sequenceDDL      { return sequenceDDL{x} }
func (x authorizer) indexes() indexDDL           { return indexDDL{x} }
func (x authorizer) constraints() constraintDDL  { return constraintDDL{x} }
func (x authorizer) foreignKeys() foreignKeyDDL  { return foreignKeyDDL{x} }
func (x authorizer) inheritance() inheritanceDDL { return inheritanceDDL{x} }
func (x authorizer) alterations() alterDDL       { return alterDDL{x} }
func (x authorizer) rebuilds() rebuildDDL        { return rebuildDDL{x} }
func (x authorizer) storage() storageDDL         { return storageDDL{x} }
func (x authorizer) triggers() triggerDDL        { return triggerDDL{x} }
func (x authorizer) drops() dropDDL              { return dropDDL{x} }
func (x authorizer) userTypes() typeDDL          { return typeDDL{x} }
func (x authorizer) functions() functionDDL      { return functionDDL{x} }
func (x authorizer) operators() operatorDDL      { return operatorDDL{x} }
func (x authorizer) objects() objectDDL          { return objectDDL{x} }
func (x authorizer) extensions() extensionDDL    { return extensionDDL{x} }
func (x authorizer) comments() commentDDL        { return commentDDL{x} }
func (x authorizer) grants() grantDDL            { return grantDDL{x} }
func (x authorizer) roles() roleDDL              { return roleDDL{x} }
func (x authorizer) owners() ownerDDL            { return ownerDDL{x} }
func (x authorizer) databases() databaseDDL      { return databaseDDL{x} }
func (x authorizer) tablespaces() tablespaceDDL  { return tablespaceDDL{x} }
func (x authorizer) renames() renameDDL          { return renameDDL{x} }
func (x authorizer) catalogRows() catalogRowDDL  { return catalogRowDDL{x} }
