package ddl

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
)

// configure runs ALTER ROLE ... SET and ALTER DATABASE ... SET, which store a setting's default for a role, a database,
// both, or all sessions.
func (x roleDDL) configure(u *logical.Configure) error {
	snapshot, me := x.Writer.Snapshot(), x.currentRole()
	d, _ := snapshot.Get(desc.ClassDatabase, u.Database).(*desc.Database)
	if r := snapshot.Role(u.Role); u.Role != 0 {
		switch denied := x.mayManage(r, "alter"); {
		case me.Superuser:
		case denied != nil && r.OID != x.User:
			return denied
		case r.Superuser:
			return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter superusers")
		case !me.CreateRole && r.OID != x.User:
			return pgerr.New(pgerr.InsufficientPrivilege, "permission denied")
		}
		if d == nil && u.In == "" {
			list, err := x.changedSettings(r.Config, u)
			c := *r
			c.Config = list
			return x.put(&c, err)
		}
	}
	if u.In != "" {
		if d, _ = snapshot.Find(desc.Lookup{Class: desc.ClassDatabase, Name: u.In}).(*desc.Database); d == nil {
			return pgerr.Newf(pgerr.InvalidCatalogName, "database \"%s\" does not exist", u.In)
		}
	}
	switch {
	case d == nil && !me.Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter settings globally")
	case d == nil:
		c := *snapshot.Role(desc.Superuser)
		list, err := x.changedSettings(c.AllConfig, u)
		c.AllConfig = list
		return x.put(&c, err)
	}
	c := *d
	if u.Role == 0 {
		if err := privilege.Database(d).Owned(snapshot, x.User); err != nil {
			return err
		}
		list, err := x.changedSettings(d.Config, u)
		c.Config = list
		return x.put(&c, err)
	}
	key := oidText(u.Role)
	list, err := x.changedSettings(d.RoleConfig[key], u)
	if c.RoleConfig = maps.Clone(d.RoleConfig); len(list) == 0 {
		delete(c.RoleConfig, key)
	} else {
		maputil.Put(&c.RoleConfig, key, list)
	}
	return x.put(&c, err)
}

func (x roleDDL) storesObject(entry string) bool {
	return x.StoredObject != nil && x.StoredObject(entry) != ""
}

// changedSettings applies a SET or RESET to a list of name=value entries. RESET ALL keeps the entries that define
// objects such as resource groups, and the settings that the user may not change.
func (x roleDDL) changedSettings(list []string, u *logical.Configure) ([]string, error) {
	if u.Name == "" {
		return slices.DeleteFunc(slices.Clone(list), func(o string) bool {
			name, _, _ := strings.Cut(o, "=")
			_, err := x.CheckSetting(name, nil)
			return (x.currentRole().Superuser || err == nil) && !x.storesObject(o)
		}), nil
	}
	if u.Current {
		var err error
		if u.Value, _, err = x.Env.Settings.Get(u.Name, false); err != nil {
			return nil, err
		}
	}
	if u.Reset && len(list) == 0 { // with nothing to reset, even an unknown name is accepted
		return list, nil
	}
	value := &u.Value
	if u.Reset {
		value = nil
	}
	name, err := x.CheckSetting(u.Name, value)
	if err != nil {
		return nil, err
	}
	if name == desc.SessionUserChecked && !u.Reset && (u.Role != 0 || u.Database == 0 && u.In == "") {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "parameter \"%s\" cannot be set for a role", name).WithHint("Use ALTER DATABASE.")
	}
	// A list may have a setting under two names, if a node of release 0.5 has added the newer one.
	key, _ := desc.ParseSetting(name)
	matches := func(entry string) bool { stored, _ := desc.ParseSetting(entry); return strings.EqualFold(stored, key) }
	at := slices.IndexFunc(list, matches)
	list = slices.DeleteFunc(slices.Clone(list), matches)
	switch {
	case u.Reset:
		return list, nil
	case at < 0:
		at = len(list)
	}
	return slices.Insert(list, at, name+"="+u.Value), nil
}
