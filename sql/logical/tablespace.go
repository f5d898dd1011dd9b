package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreateTablespace creates a tablespace.
	CreateTablespace struct {
		desc.Tablespace // Owner defaults to the current user
		Location        string
	}

	// DropTablespace drops an empty tablespace.
	DropTablespace struct {
		Space   types.OID
		Missing string // describes the object that IF EXISTS skipped
	}

	// MoveAll moves all relations of a kind from one tablespace of the database to another.
	MoveAll struct {
		What     string // TABLE, INDEX, MATERIALIZED VIEW
		Kind     desc.RelKind
		From, To types.OID
		FromName string
		Owners   []types.OID // OWNED BY; nil means all owners
		NoWait   bool
	}
)

// Tag implements Utility.
func (*CreateTablespace) Tag() string { return "CREATE TABLESPACE" }

// Tag implements Utility.
func (*DropTablespace) Tag() string { return "DROP TABLESPACE" }

// Tag implements Utility.
func (m *MoveAll) Tag() string { return "ALTER " + m.What }
