package functions

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/types"
)

// A branch begins with copies of its parent's secrets, which its functions must not get. So a secret that is set in a branch records it.
const branchMigration = "ALTER TABLE datapunk_functions.secrets ADD IF NOT EXISTS branch oid"

// secretScope returns the OID of the session's database if it is a branch, and whether secrets can record that yet.
func secretScope(s ext.Session) (branch types.OID, recorded bool, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return 0, false, err
	}
	if d, _ := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); d != nil && d.Root != 0 {
		branch = d.OID
	}
	e, _ := c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}).(*desc.Extension)
	return branch, e != nil && e.Migrations > 0, nil
}

// ownSecrets returns the names and values of the secrets that the database's functions get.
func ownSecrets(s ext.Session) ([]ext.Row, error) {
	switch branch, recorded, err := secretScope(s); {
	case err != nil:
		return nil, err
	case branch == 0:
		return ext.SystemIfInstalled(s, extension, "SELECT name, value FROM datapunk_functions.secrets ORDER BY 1")
	case recorded:
		return s.System("SELECT name, value FROM datapunk_functions.secrets WHERE branch = $1::oid ORDER BY 1", branch)
	}
	return nil, nil
}

func storeSecret(s ext.Session, name, value string) error {
	branch, recorded, err := secretScope(s)
	if err != nil {
		return err
	}
	// The alias makes the logs hide this statement's parameters: see sql/redact.
	const store = `INSERT INTO datapunk_functions.secrets AS set_function_secret VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value`
	switch _, err = s.System(store, name, value); {
	case err != nil || branch == 0:
	case !recorded:
		err = ext.Errorf("55000", "a branch cannot have secrets until all nodes are upgraded")
	default:
		_, err = s.System("UPDATE datapunk_functions.secrets SET branch = $2::oid WHERE name = $1", name, branch)
	}
	return err
}

// Prepare deletes the secrets that a branch has inherited.
func Prepare(s ext.Session) error {
	branch, recorded, err := secretScope(s)
	switch {
	case err != nil || branch == 0:
	case recorded:
		_, err = s.System("DELETE FROM datapunk_functions.secrets WHERE branch IS DISTINCT FROM $1::oid", branch)
	default:
		_, err = ext.SystemIfInstalled(s, extension, "DELETE FROM datapunk_functions.secrets")
	}
	api.InvalidateAtEnd(s)
	return err
}
