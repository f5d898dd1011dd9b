// Package encryption is the SQL interface of encryption at rest (internal/crypt): status, rotation and metrics.
package encryption

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/crypt"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_encryption", Views: []ext.View{statusView}, Procedures: procedures, Metrics: []ext.MetricSet{metrics}})
}

var statusView = ext.View{OID: 15220, Name: "encryption_status", Grantee: ext.ReadAllStats, Rows: statusRows,
	Comment: "Encryption at rest on this node. The counts cover the files that hold data, including those in tablespaces.",
	Columns: []ext.Column{
		{Name: "enabled", Type: types.BoolType, Comment: "Whether the node has a key."},
		{Name: "key_id", Type: types.Text, Comment: "A fingerprint of the master key."},
		{Name: "rotated_at", Type: types.Timestamptz, Comment: "Since when the directory has had that key."},
		{Name: "data_key_id", Type: types.Text, Comment: "A fingerprint of the data key for new files."},
		{Name: "data_key_created_at", Type: types.Timestamptz, Comment: "When that key was generated."},
		{Name: "plaintext_files", Type: types.Int8, Comment: "Files that are not encrypted."},
		{Name: "encrypted_files", Type: types.Int8, Comment: "Files that are encrypted."},
		{Name: "old_key_files", Type: types.Int8, Comment: "Those of them that have an earlier data key."},
	}}

var procedures = []ext.Procedure{
	{OID: 15224, Name: "rotate_encryption_key", Run: rotate,
		Comment: "Reads this node's key file or command again, makes its first key the master key, and generates a new data key."},
	{OID: 15225, Name: "reencrypt", Run: reencrypt,
		Comment: "Rewrites this node's files of tables and indexes that have an earlier data key."},
}

var metrics = ext.MetricSet{Name: "datapunk_encryption", Rows: metricRows, Metrics: []ext.Metric{
	ext.Gauge.Named("enabled", "Whether the node encrypts its files."),
	ext.Gauge.Named("key_age_seconds", "Time since the master key was last changed."),
	ext.Gauge.Named("data_key_age_seconds", "Time since the data key was generated."),
}}

// keysOf returns the node's keyring, which is nil without encryption.
func keysOf(s ext.Session) (_ *crypt.Keyring, dir string) {
	dir = s.Host().Setting("data_directory")
	return crypt.Of(dir).Keys(), dir
}

func statusRows(s ext.Session, wanted func(string) bool) (_ []ext.Row, err error) {
	keys, dir := keysOf(s)
	row := ext.Row{false, nil, nil, nil, nil}
	if keys != nil {
		status := keys.Status()
		row = ext.Row{true, status.MasterID, status.MasterTime, status.DataID, status.DataTime}
	}
	var files crypt.Census
	if wanted("plaintext_files") || wanted("encrypted_files") || wanted("old_key_files") {
		files, err = keys.Count(s.Context(), dir)
	}
	return []ext.Row{append(row, files.Plaintext, files.Encrypted, files.OldKey)}, err
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	keys, _ := keysOf(s)
	if keys == nil {
		return []ext.Row{{false, nil, nil}}, nil
	}
	status, now := keys.Status(), s.Host().Now()
	return []ext.Row{{true, now.Sub(status.MasterTime), now.Sub(status.DataTime)}}, nil
}

func errDisabled() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is not encrypted").
		WithHint("Start it with --encryption-key-file or --encryption-key-command.")
}

func rotate(s ext.Session, _ ext.Row) error {
	keys, dir := keysOf(s)
	if keys == nil {
		return errDisabled()
	}
	if err := keys.Rotate(s.Context(), dir, s.Host().Now()); err != nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "could not rotate the encryption key: %v", err)
	}
	status := keys.Status()
	s.Host().Logf("encryption keys rotated by role %q: master key %s, data key %s", s.User().Name, status.MasterID, status.DataID)
	return nil
}

func reencrypt(s ext.Session, _ ext.Row) error {
	if keys, _ := keysOf(s); keys == nil {
		return errDisabled()
	}
	return engine.MonitorOf(s.Host()).Reencrypt(s.Context())
}
