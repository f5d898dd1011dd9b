package privilege

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// nobody is a catalog without superusers and memberships.
type nobody struct{ catalog.Snapshot }

func (nobody) Role(types.OID) *desc.Role { return nil }
func (nobody) Database() types.OID       { return 0 }

func (nobody) MemoIncremental(_ any, _ []types.OID, update func(any, []desc.Object, []desc.Object) any) any {
	return update(nil, nil, nil)
}
func (nobody) Get(class, oid types.OID) desc.Object { return nil }

// TestGrants gives and takes the right to read, among the owner 1 and others. A step is "1>2" (1 gives 2), "1>2*" (with the option to
// give it on), "1x2" (1 takes it from 2), "1x2!" (with CASCADE).
func TestGrants(t *testing.T) {
	for _, c := range []struct{ steps, left, err string }{
		{"1>2", "1>2", ""},
		{"1>2 1x2", "", ""},
		{"1>2* 2>3", "1>2* 2>3", ""},
		{"1>2* 2>3 1x2", "1>2* 2>3", "dependent privileges exist"},
		{"1>2* 2>3 1x2!", "", ""},
		{"1>2* 1>4* 4>2* 2>3 1x2", "1>4* 4>2* 2>3", ""},
		{"1>2* 2>3* 3>4 1x2!", "", ""},
		{"1>2* 2>3* 3>2*", "1>2* 2>3*", "grant options cannot be granted back to your own grantor"},
		{"1>2 2x3", "1>2", ""},
	} {
		list, err := []desc.Grant(nil), error(nil)
		for _, step := range strings.Fields(c.steps) {
			g := desc.Grant{Grantor: types.OID(step[0] - '0'), Grantee: types.OID(step[2] - '0'), Privileges: desc.Select}
			next := list
			if strings.HasSuffix(step, "*") || step[1] == 'x' {
				g.Options = desc.Select
			}
			if step[1] == 'x' {
				next, err = Take(nobody{}, append([]desc.Grant(nil), list...), g, 1, strings.HasSuffix(step, "!"))
			} else {
				next, err = Give(nobody{}, append([]desc.Grant(nil), list...), g, 1)
			}
			if err != nil {
				break
			}
			list = next
		}
		var left []string
		for _, g := range list {
			text := fmt.Sprintf("%d>%d", g.Grantor, g.Grantee)
			if g.Options != 0 {
				text += "*"
			}
			left = append(left, text)
		}
		message := ""
		if err != nil {
			message = pgerr.Of(err).Message
		}
		if got := strings.Join(left, " "); got != c.left || message != c.err {
			t.Errorf("%s leaves %q, %q; want %q, %q", c.steps, got, message, c.left, c.err)
		}
	}
}
