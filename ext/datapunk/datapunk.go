// Package datapunk declares the views and procedures of the built-in schema that every server has.
// docs/reference/datapunk-schema.md is generated from the declarations.
package datapunk

import (
	"time"

	"datapunk/ext"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk", Views: append(views, fdwCapabilities, raftGroups), Procedures: append(procedures, recoverGroups),
		Metrics: append(groupMetrics, scrubberMetrics), BuiltinFunctions: functions})
}

// Admin performs the operations that need more of the node than ext.Host offers, for one statement. Package server/command/admin implements
// it. An omitted argument is the zero value. Rows have the columns of the view of the method's name.
type Admin interface {
	Backup(target string, keep time.Duration) error
	CheckRetention(literal string) error
	RestoreTable(Restore) error
	RestoreDatabase(Restore) error
	Undrop(Restore) error
	Activate() error
	TakeOverArchive(target string) error
	ArchiveStatus() ([]ext.Row, error)
	Backups() ([]ext.Row, error)

	SettingsHistory() ([]ext.Row, error)
	RevertSetting(id int64) error

	Token(valid time.Duration) error
	RemoveNode(node string) error
	RotateCertificates() error
	Drain(node string) error
	Undrain(node string) error
	Nodes() ([]ext.Row, error)
	QuorumStatus() ([]ext.Row, error)
	Health() ([]ext.Row, error)

	RaftGroups() ([]ext.Row, error)
	RecoverGroups(acceptLoss bool) error
	GroupMetrics() ([]ext.Row, error)
	ShardMetrics() ([]ext.Row, error)

	Check() error
	RepairIndex(name string) error
	AcknowledgeFindings() error
	ScrubberMetrics() ([]ext.Row, error)
	Corruption() ([]ext.Row, error)
	Segments(wanted func(column string) bool) ([]ext.Row, error)
	Compression(relation types.OID) ([]ext.Row, error)
}

// Restore has the arguments of a point-in-time recovery.
type Restore struct {
	Name, NewName, Source string
	AsOf                  time.Time
	AcceptLoss            bool
}

// Session is implemented by the server's ext.Session.
type Session interface {
	Admin() Admin
}

func admin(s ext.Session) Admin { return s.(Session).Admin() }

func column(name string, t *types.Type, comment string) ext.Column {
	return ext.Column{Name: name, Type: t, Comment: comment}
}

func optional(name string, t *types.Type, comment string) ext.Parameter {
	return ext.Parameter{Name: name, Type: t, Comment: comment}
}

func required(name string, t *types.Type, comment string) ext.Parameter {
	return ext.Parameter{Name: name, Type: t, Comment: comment, Required: true}
}
