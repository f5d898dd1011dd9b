package scim

import "maps"

// discover answers the endpoints of RFC 7644, 4.
func (r *request) discover() (object, error) {
	describe := func(resourceType, path string, o object) object {
		o["schemas"], o["meta"] = []any{core + resourceType}, object{"resourceType": resourceType, "location": r.base + r.endpoint + path}
		return o
	}
	if r.endpoint == "ServiceProviderConfig" && r.id == "" {
		yes, no := object{"supported": true}, object{"supported": false}
		return describe(r.endpoint, "", object{"patch": yes, "changePassword": yes, "sort": no, "etag": no,
			"filter": object{"supported": true, "maxResults": maxResults}, "bulk": object{"supported": false, "maxOperations": 0, "maxPayloadSize": 0},
			"authenticationSchemes": []any{object{"type": "oauthbearertoken", "name": "Bearer token", "description": "The password of " + roleSetting}}}), nil
	}
	var list []object
	for _, name := range []string{string(user), string(group)} {
		switch r.endpoint {
		case "ResourceTypes":
			list = append(list, describe("ResourceType", "/"+name, object{"id": name, "name": name, "endpoint": "/" + name + "s", "schema": core + name}))
		case "Schemas":
			list = append(list, describe("Schema", "/"+core+name, object{"id": core + name, "name": name, "attributes": kind(name).attributes()}))
		}
	}
	for _, o := range list {
		if o["id"] == r.id {
			return o, nil
		}
	}
	if list == nil || r.id != "" {
		return nil, notFound()
	}
	return r.page(list)
}

// attribute describes a writable string, but for the differences.
func attribute(name string, differences object, sub ...object) object {
	o := object{"name": name, "type": "string", "multiValued": false, "required": false, "caseExact": false, "mutability": "readWrite",
		"returned": "default", "uniqueness": "none"}
	if maps.Copy(o, differences); sub != nil {
		o["type"], o["subAttributes"] = "complex", sub
	}
	return o
}

func (k kind) attributes() []object {
	many, boolean := object{"multiValued": true}, object{"type": "boolean"}
	name := attribute(k.nameAttribute(), object{"required": true, "uniqueness": "server"})
	value, display := attribute("value", nil), attribute("display", object{"mutability": "readOnly"})
	if k == group {
		return []object{name, attribute("members", many, value, display)}
	}
	return []object{name, attribute("active", boolean), attribute("displayName", nil),
		attribute("password", object{"mutability": "writeOnly", "returned": "never"}),
		attribute("name", nil, attribute("formatted", nil), attribute("givenName", nil), attribute("familyName", nil)),
		attribute("emails", many, value, attribute("type", nil), attribute("primary", boolean)),
		attribute("groups", object{"multiValued": true, "mutability": "readOnly"}, value, display)}
}
