// Package filestore connects files to the catalog: it finds the foreign server for an s3:// URL, and scans files as foreign tables.
package filestore

import (
	"context"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// FindEndpoint chooses among the servers of s3_fdw that a role may use the one with the longest scope for a URL. Their owner has to be
// the role or a superuser, so that nobody can divert the data of others by creating a server.
func FindEndpoint(host ext.Host, s catalog.Snapshot, role types.OID, url string) (*s3.Endpoint, error) {
	var best []*desc.ForeignServer
	longest := 0
	for o := range s.All(desc.ClassForeignServer) {
		server := o.(*desc.ForeignServer)
		switch n := scopeLength(fdw.ParseOptions(server.Options), url); {
		case n < longest || !usable(s, role, server):
		case n > longest:
			best, longest = []*desc.ForeignServer{server}, n
		default:
			best = append(best, server)
		}
	}
	switch len(best) {
	case 0:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "no foreign server is available for \"%s\"", url).
			WithHint("Create a server of the extension s3_fdw, and grant USAGE on it.")
	case 1:
		return EndpointOf(host, s.Get(desc.ClassDatabase, s.Database()).(*desc.Database).Name, fdw.DescribeServer(s, best[0]), role, url)
	}
	return nil, pgerr.Newf(pgerr.DuplicateObject, "servers \"%s\" and \"%s\" both apply to \"%s\"", best[0].Name, best[1].Name, url).
		WithHint("Give them different values of the option scope.")
}

func usable(s catalog.Snapshot, role types.OID, server *desc.ForeignServer) bool {
	_, wrapper := catalog.WrapperOf(s, server.OID)
	handler, _ := s.Get(desc.ClassProc, wrapper.Handler).(*desc.Function)
	held, _ := privilege.Held(s, role, server.Owner, privilege.Plain(server).Class, server.Grants)
	return handler != nil && handler.Source == "s3_fdw_handler" && held&desc.Usage != 0 &&
		(server.Owner == role || privilege.Superuser(s, server.Owner))
}

// scopeLength returns the length of a server's scope, or -1 if a URL is outside it.
func scopeLength(server fdw.Options, url string) int {
	scope, _ := server.Get("scope")
	if scope = strings.TrimRight(scope, "/"); scope != "" && !strings.HasPrefix(url+"/", scope+"/") {
		return -1
	}
	return len(scope)
}

// EndpointOf returns how a role accesses a URL through a server of s3_fdw.
func EndpointOf(host ext.Host, database string, server *fdw.Server, role types.OID, url string) (e *s3.Endpoint, err error) {
	if scopeLength(server.Options, url) < 0 {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "\"%s\" is outside the scope of server \"%s\"", url, server.Name)
	}
	style, _ := server.Options.Get("url_style")
	mapping, err := secret.Mapping(context.Background(), host, database, server, role) // a store outlives its statement
	if err != nil {
		return nil, err
	}
	e = &s3.Endpoint{VirtualHost: style == "vhost"}
	e.URL, _ = server.Options.Get("endpoint")
	e.Region, _ = server.Options.Get("region")
	e.AccessKey, _ = mapping.Get("access_key_id")
	e.SecretKey, _ = mapping.Get("secret_access_key")
	e.SessionToken, _ = mapping.Get("session_token")
	e.Provider = s3.Provider{Source: mapping.Or("credentials", ""), RoleARN: mapping.Or("role_arn", ""), ExternalID: mapping.Or("external_id", ""),
		STS: server.Options.Or("sts_endpoint", "")}
	if e.Provider.RoleARN != "" && e.Provider.STS == "" {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "option \"role_arn\" needs option \"sts_endpoint\" on server \"%s\"", server.Name)
	}
	if e.Provider.Source != "" {
		if err := checkNodeCredentials(host, database, server); err != nil {
			return nil, err
		}
	}
	e.Client, err = host.HTTPClient(server.Owner)
	return e, err
}

// checkNodeCredentials makes sure that superusers have decided who gets the node's own keys, by the validator of the mapping, and where
// those are used, by the options of the server.
func checkNodeCredentials(host ext.Host, database string, server *fdw.Server) error {
	s, err := host.Catalog(database)
	if err != nil {
		return err
	}
	validated := false
	if s.Get(desc.ClassForeignServer, server.OID) != nil {
		_, wrapper := catalog.WrapperOf(s, server.OID)
		validator, _ := s.Get(desc.ClassProc, wrapper.Validator).(*desc.Function)
		validated = validator != nil && validator.Source == "s3_fdw_validator"
	}
	if !validated || !privilege.Superuser(s, server.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "server \"%s\" cannot use the node's credentials", server.Name).
			WithDetail("It has to be committed, belong to a superuser, and have the validator of s3_fdw.")
	}
	return nil
}
