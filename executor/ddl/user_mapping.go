package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
)

// mapUser creates, alters or drops a user mapping. The server's owner may change any mapping, and a user with USAGE on
// the server their own.
func (x objectDDL) mapUser(u *logical.MapUser) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	server, ok := x.Writer.Snapshot().Get(desc.ClassForeignServer, u.Server).(*desc.ForeignServer)
	if !ok {
		return ErrChanged
	}
	if on := privilege.Plain(server); !x.isOwner(server.Owner) {
		err := on.Owned(x.Writer.Snapshot(), x.User)
		if u.Role == x.User {
			err = on.Allows(x.Writer.Snapshot(), x.User, desc.Usage)
		}
		if err != nil {
			return err
		}
	}
	m := desc.UserMapping{Role: u.Role, Server: u.Server}
	if _, err := x.claimName(m.Lookup()); err != nil {
		return err
	}
	old, _ := x.Writer.Snapshot().Find(m.Lookup()).(*desc.UserMapping)
	there := "user mapping for \"" + u.Named + "\" %s for server \"" + server.Name + "\""
	switch {
	case u.Do == "CREATE" && old != nil && u.IfNotExists:
		x.notice(pgerr.DuplicateObject, there+", skipping", "already exists")
		return nil
	case u.Do == "CREATE" && old != nil:
		return pgerr.Newf(pgerr.DuplicateObject, there, "already exists")
	case u.Do != "CREATE" && old == nil && u.IfExists:
		x.notice(pgerr.SuccessfulCompletion, there+", skipping", "does not exist")
		return nil
	case u.Do != "CREATE" && old == nil:
		return pgerr.Newf(pgerr.UndefinedObject, there, "does not exist")
	case u.Do == "DROP":
		return x.Writer.Delete(x.Context, old.ID())
	case old != nil:
		m = *old
	}
	if err := u.Change(&m); err != nil {
		return err
	}
	if err := x.validateOptions(x.wrapper(server.OID), desc.ClassUserMapping, m.Options); err != nil {
		return err
	}
	if m.OID == 0 {
		var err error
		if m.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, &m)
}
