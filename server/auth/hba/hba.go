// Package hba reads who may connect, from where, and how he proves who he is: pg_hba.conf and pg_ident.conf, in PostgreSQL's form.
package hba

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Rules are those of pg_hba.conf, of which the first that fits counts, and the user name maps of pg_ident.conf.
type Rules struct {
	File string
	List []*Rule
	Maps []*Mapping
}

// Read reads the two files; without the second one there are no maps. What is wrong with a single line is in it.
func Read(file, maps string) (*Rules, error) {
	r := &Rules{File: file}
	list, err := expandedLines(file)
	if err != nil {
		return nil, err
	}
	for _, l := range list {
		r.List = append(r.List, rule(l))
	}
	r.Maps, err = ReadMaps(maps)
	return r, err
}

// Problems say which lines cannot be used.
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

// Client is who wants to connect.
type Client struct {
	Address        netip.Addr // zero of a unix socket
	Encrypted      bool
	User, Database string
	// Root is the database that Database is a branch of, or "". Its rules apply too.
	Root   string
	Member func(role string) bool // whether the user is in a role, or is it
	// IgnoreCase applies to user name maps, except for their regular expressions.
	IgnoreCase bool
}

// Find is the first rule that fits, nil if there is none.
func (r *Rules) Find(ctx context.Context, c Client) *Rule {
	for _, x := range r.List {
		if x.Problem == "" && x.fits(ctx, c) {
			return x
		}
	}
	return nil
}

func (r *Rule) fits(ctx context.Context, c Client) bool {
	local := !c.Address.IsValid()
	if local != (r.Kind == "local") || r.Kind == "hostssl" && !c.Encrypted || r.Kind == "hostgssenc" || r.Kind == "hostnossl" && c.Encrypted {
		return false
	}
	return slices.ContainsFunc(r.databases, c.asks) && slices.ContainsFunc(r.users, c.named) && (local || r.from(ctx, c.Address))
}

// asks tells whether a word of a rule means the client's database.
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

// named tells whether a word of a rule means the client's role.
func (c *Client) named(w word) bool {
	if group, is := strings.CutPrefix(w.text, "+"); is && !w.quoted {
		return c.Member(group)
	}
	return w.is("all") || w.matches(c.User)
}

// from tells whether an address is among those that a rule is about.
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

// called tells whether a machine has a name, or one in a domain (.example.com): its address has to lead to the name, and the name to it.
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
