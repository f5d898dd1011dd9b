package scim

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/textutil"
	"datapunk/server/auth/provision"
)

// maxAttributes limits the bytes that are stored with a role, since the catalog is kept in memory.
const maxAttributes = 8 << 10

// writer runs a request that changes a resource.
type writer struct {
	*request
	*provision.Editor
	all resources // before the request
}

func (w writer) write() error {
	w.body = unqualified(w.body)
	if w.method == http.MethodPost {
		return w.create()
	}
	x := w.all.find(w.kind(), w.id)
	switch {
	case x == nil:
		return notFound()
	case w.method == http.MethodDelete:
		return w.remove(x)
	case w.method == http.MethodPut:
		return w.update(x, w.body)
	}
	o := x.render(w.base)
	if err := patch(o, elements(get(w.body, "Operations"))); err != nil {
		return err
	}
	return w.update(x, o)
}

// update is replace, except that a refused name or password does not keep a user active. Entra ID deletes a user by deactivating it
// and adding 32 characters to its name.
func (w writer) update(x *resource, o object) error {
	if active, err := strconv.ParseBool(fmt.Sprint(get(o, "active"))); x.kind != user || !x.Login || active || err != nil {
		return w.replace(x, o)
	}
	var refusal error
	err := w.session.Try(func() error {
		refusal = w.replace(x, o)
		return refusal
	})
	if refusal == nil || problemOf(refusal).status == http.StatusServiceUnavailable {
		return err
	}
	return w.Alter(x.Name, "NOLOGIN")
}

// nameIn returns the role name of a representation. SCIM's names are unique without regard to case.
func (w writer) nameIn(o object) (string, error) {
	name, ok := get(o, w.kind().nameAttribute()).(string)
	if !ok {
		return "", invalid("invalidValue", "%s is required", w.kind().nameAttribute())
	}
	if slices.ContainsFunc(w.all.list, func(x *resource) bool { return x.id != w.id && strings.EqualFold(x.Name, name) }) {
		return "", ext.Errorf("42710", "role %q already exists", name)
	}
	return name, provision.CheckName(name)
}

func (w writer) create() error {
	name, err := w.nameIn(w.body)
	if err != nil {
		return err
	}
	rows, err := w.session.System("SELECT gen_random_uuid()")
	if err != nil {
		return err
	}
	x := &resource{kind: w.kind(), id: rows[0].Text(0)}
	if err := w.Create(name, loginClause(x.kind == user), provision.Record{Owner: source, ID: string(x.kind) + "/" + x.id}); err != nil {
		return err
	}
	w.request.id, x.Role.Role = x.id, provision.Find(w.Catalog, name)
	return w.replace(x, w.body)
}

func loginClause(login bool) string {
	if login {
		return "LOGIN"
	}
	return "NOLOGIN"
}

// guard refuses a change that could pass on a role which an administrator has made privileged. Taking access away needs no guard.
func (w writer) guard(x *resource) error {
	if provision.IsPrivileged(w.Catalog, x.Role.Role) {
		return ext.Errorf("42501", "role %q is privileged, so SCIM can only take access to it away", x.Name)
	}
	return nil
}

func (w writer) alterGuarded(x *resource, clause string) error {
	if err := w.guard(x); err != nil {
		return err
	}
	return w.Alter(w.Catalog.Role(x.OID).Name, clause)
}

// replace makes a role match a representation.
func (w writer) replace(x *resource, o object) error {
	name, err := w.nameIn(o)
	if err == nil && name != x.Name {
		err = w.alterGuarded(x, "RENAME TO "+ext.QuoteName(name))
	}
	if err == nil && x.kind == user {
		err = w.setLogin(x, name, o)
	} else if err == nil {
		err = w.setMembers(x, name, elements(get(o, "members")))
	}
	if err != nil {
		return err
	}
	derived := []string{"id", "schemas", "meta", "password", "active", "groups", "members", strings.ToLower(x.kind.nameAttribute())}
	maps.DeleteFunc(o, func(name string, value any) bool {
		return value == nil || slices.Contains(derived, strings.ToLower(splitPath(name)[0]))
	})
	now := w.session.Host().Now().UTC().Format(time.RFC3339)
	created, _ := asObject(x.render("")["meta"])["created"].(string)
	o["meta"] = object{"created": cmp.Or(created, now), "lastModified": now}
	record := provision.RecordOf(w.Catalog, x.Role.Role)
	if record.Attributes = []byte(textutil.JSON(o)); len(record.Attributes) > maxAttributes {
		return invalid("invalidValue", "the attributes exceed %d bytes", maxAttributes)
	}
	return w.Save(name, record)
}

func (w writer) setLogin(x *resource, name string, o object) error {
	if value := get(o, "password"); value != nil {
		password, ok := value.(string)
		if !ok || strings.ContainsRune(password, 0) {
			return invalid("invalidValue", "password must be text")
		}
		if err := w.alterGuarded(x, "PASSWORD "+ext.QuoteLiteral(password)); err != nil {
			return err
		}
	}
	value := get(o, "active")
	switch active, err := strconv.ParseBool(fmt.Sprint(value)); { // Entra ID sends "False"
	case value == nil, err == nil && active == x.Login:
		return nil
	case err != nil:
		return invalid("invalidValue", "active must be true or false")
	case active:
		return w.alterGuarded(x, "LOGIN")
	}
	return w.Alter(name, "NOLOGIN")
}

func (w writer) setMembers(g *resource, name string, members []any) error {
	added := map[*resource]bool{}
	for _, member := range members {
		id, _ := get(asObject(member), "value").(string)
		if w.all.byID[id] == nil {
			return invalid("invalidValue", "member %.100q does not exist", id)
		}
		added[w.all.byID[id]] = true
	}
	for _, x := range w.all.list {
		if added[x] == slices.Contains(x.groups, g) {
			continue
		}
		roles := slices.DeleteFunc(provision.RecordOf(w.Catalog, x.Role.Role).Grants[source], func(role string) bool { return role == name })
		if added[x] {
			if err := w.guard(g); err != nil {
				return err
			}
			roles = append(roles, name)
		}
		if err := w.SetMemberships(provision.Memberships{Member: x.OID, Source: source, Roles: roles}); err != nil {
			return err
		}
	}
	return nil
}

// remove drops a role. One on which objects depend is disabled, and left to the administrator.
func (w writer) remove(x *resource) error {
	if err := w.setMembers(x, x.Name, nil); err != nil {
		return err
	}
	if dropped, err := w.Drop(x.Role); dropped || err != nil {
		return err
	}
	record := provision.RecordOf(w.Catalog, x.Role.Role)
	record.Owner, record.ID, record.Attributes = source+" deleted", "", nil
	return w.Save(x.Name, record)
}
