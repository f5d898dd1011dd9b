// Package hba parses pg_hba.conf and pg_ident.conf, which decide who may connect, from where, and by which authentication
// method.
package hba

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// Rules has the rules of pg_hba.conf, of which the first match applies, and the user name maps of pg_ident.conf.
type Rules struct {
	File string
	List []*Rule
	Maps []*Mapping
}

// Read parses the two files. If the second is missing, there are no maps. An invalid line is recorded in its Problem field.
func Read(file, maps string) (*Rules, error) {
	r := &Rules{File: file}
	list, err := expandedLines(file)
	if err != nil {
		return nil, err
	}
	r.List = sliceutil.Map(list, rule)
	r.Maps, err = ReadMaps(maps)
	return r, err
}

// Problems returns a message for each invalid line.
func (r *Rules) Problems() (list []string) {
	for _, x := range r.List {
		if x.Problem != "" {
			list = append(list, fmt.Sprintf("%s (line %d of configuration file \"%s\")", x.Problem, x.Line, x.File))
		}
	}
	for _, m := range r.Maps {
		if m.Problem != "" {
			list = append(list, fmt.Sprintf("%s (line %d of configuration file \"%s\")", m.Problem, m.Line, m.File))
		}
	}
	if len(r.List) == 0 {
		list = append(list, fmt.Sprintf("configuration file \"%s\" contains no entries", r.File))
	}
	return list
}

// Client describes a connection attempt.
type Client struct {
	Address        netip.Addr // zero for a Unix socket
	Encrypted      bool
	User, Database string
	// Root is the database that Database is a branch of, or "". Its rules apply too.
	Root   string
	Member func(role string) bool // reports whether the user is the role, or a member of it
	// IgnoreCase applies to user name maps, except for their regular expressions.
	IgnoreCase bool
}

// Find returns the first matching rule, or nil.
func (r *Rules) Find(ctx context.Context, c Client) *Rule {
	return sliceutil.First(r.List, func(x *Rule) bool { return x.Problem == "" && x.fits(ctx, c) })
}

func (r *Rule) fits(ctx context.Context, c Client) bool {
	local := !c.Address.IsValid()
	if local != (r.Kind == "local") || r.Kind == "hostssl" && !c.Encrypted || r.Kind == "hostgssenc" || r.Kind == "hostnossl" && c.Encrypted {
		return false
	}
	return slices.ContainsFunc(r.databases, c.asks) && slices.ContainsFunc(r.users, c.named) && (local || r.from(ctx, c.Address))
}

// asks reports whether a word of a rule matches the client's database.
func (c *Client) asks(w word) bool {
	switch {
	case w.is("all"):
		return true
	case w.is("sameuser"):
		return c.User == cmp.Or(c.Root, c.Database)
	case w.is("samerole"), w.is("samegroup"):
		return c.Member(cmp.Or(c.Root, c.Database))
	}
	return (w.matches(c.Database) || c.Root != "" && w.matches(c.Root)) && !w.is("replication")
}

// named reports whether a word of a rule matches the client's role.
func (c *Client) named(w word) bool {
	if group, is := strings.CutPrefix(w.text, "+"); is && !w.quoted {
		return c.Member(group)
	}
	return w.is("all") || w.matches(c.User)
}

// from reports whether the rule matches a client's address.
func (r *Rule) from(ctx context.Context, client netip.Addr) bool {
	client = client.Unmap().WithZone("")
	switch {
	case r.Address == "all":
		return true
	case r.network.IsValid():
		return r.contains(client)
	case r.Address != "samehost" && r.Address != "samenet":
		return called(ctx, r.Address, client)
	}
	own, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && (p.Addr().WithZone("") == client || r.Address == "samenet" && p.Contains(client))
	})
}

// called reports whether a client's address has a host name, or one in a domain (.example.com). The reverse lookup must be
// confirmed by a forward lookup.
func called(ctx context.Context, name string, client netip.Addr) bool {
	names, err := net.DefaultResolver.LookupAddr(ctx, client.String())
	if err != nil {
		return false
	}
	for _, n := range names {
		n = strings.ToLower(strings.TrimSuffix(n, "."))
		want := strings.ToLower(name)
		if n != want && (!strings.HasPrefix(want, ".") || !strings.HasSuffix(n, want)) {
			continue
		}
		back, err := net.DefaultResolver.LookupNetIP(ctx, "ip", n)
		if err == nil && slices.ContainsFunc(back, func(a netip.Addr) bool { return a.Unmap() == client }) {
			return true
		}
	}
	return false
}
