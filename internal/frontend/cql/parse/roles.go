package parse

import "slices"

func (p *parser) roleName() string {
	if p.tok.kind == tokenString && p.tok.value() != "" && len(p.tok.text) <= nameMax {
		return p.next().value()
	}
	return p.name()
}

// userName keeps the case of a word, as Cassandra does after USER.
func (p *parser) userName() string {
	t := p.tok
	if name := p.roleName(); t.kind != tokenWord {
		return name
	}
	return t.text
}

func (p *parser) userOptions() (o RoleOptions) {
	if p.accept("WITH") {
		o.Hashed = p.accept("HASHED")
		p.expect("PASSWORD")
		o.Password = &p.literalOf(String).Text
	}
	if super := p.accept("SUPERUSER"); super || p.accept("NOSUPERUSER") {
		o.Superuser = &super
	}
	return o
}

func (p *parser) roleOptions() (o RoleOptions) {
	for more := p.accept("WITH"); more; more = p.accept("AND") {
		p.lacks(roleOptions, "OPTIONS")
		switch {
		case o.Password == nil && p.accept("PASSWORD", "="):
			o.Password = &p.literalOf(String).Text
		case o.Password == nil && p.accept("HASHED", "PASSWORD", "="):
			o.Password, o.Hashed = &p.literalOf(String).Text, true
		case o.Login == nil && p.accept("LOGIN", "="):
			o.Login = new(p.literalOf(Boolean).Text == "true")
		case o.Superuser == nil && p.accept("SUPERUSER", "="):
			o.Superuser = new(p.literalOf(Boolean).Text == "true")
		case p.accept("ACCESS"):
			p.access()
		default:
			p.noneOf("PASSWORD, LOGIN or SUPERUSER, each at most once")
		}
	}
	return o
}

// access reads TO ALL DATACENTERS or FROM ALL CIDRS, which hold for every role.
func (p *parser) access() {
	places := "CIDRS"
	if !p.accept("FROM") {
		p.expect("TO")
		places = "DATACENTERS"
	}
	p.lacks(networkRights, places)
	p.expect("ALL", places)
}

func (p *parser) grant(revoke bool, preposition string) Statement {
	if p.after(p.tok).is(preposition) {
		role := p.roleName()
		p.next()
		return &GrantRole{Revoke: revoke, Role: role, Member: p.roleName()}
	}
	s := &Grant{Revoke: revoke, Permissions: p.permissions()}
	p.expect("ON")
	s.On = p.resource()
	p.expect(preposition)
	s.Role = p.roleName()
	return s
}

// permissions returns each once; nil for ALL.
func (p *parser) permissions() []Permission {
	if p.accept("ALL") {
		p.accept("PERMISSIONS")
		return nil
	}
	all := separated(p, ",", p.permission)
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *parser) permission() Permission {
	for _, may := range []Permission{MayCreate, MayAlter, MayDrop, MaySelect, MayModify} {
		if p.accept(string(may)) {
			if !p.accept("PERMISSION") {
				p.accept("PERMISSIONS")
			}
			return may
		}
	}
	p.lacks(otherPermissions, "AUTHORIZE", "DESCRIBE", "EXECUTE", "UNMASK", "SELECT_MASKED")
	p.noneOf("ALL, CREATE, ALTER, DROP, SELECT or MODIFY")
	return ""
}

func (p *parser) resource() Resource {
	if p.acceptKeyspace() {
		return Resource{Keyspace: p.name()}
	}
	if t := p.after(p.tok); t.isName() || t.kind == tokenString || t.is("MBEANS") { // else these words name tables
		p.lacks(otherResources, "ROLE", "FUNCTION", "MBEAN", "MBEANS")
		if p.accept("ALL") {
			p.lacks(otherResources, "ROLES", "FUNCTIONS", "MBEANS", "TABLES")
			p.expect("KEYSPACES")
			return Resource{}
		}
	}
	p.acceptTable()
	table := p.qualified()
	return Resource{table.Keyspace, table.Name}
}

func (p *parser) list() Statement {
	switch {
	case p.accept("USERS"):
		return &ListRoles{Users: true}
	case p.accept("ROLES"):
		return &ListRoles{Of: p.ofRole(), NoRecursive: p.accept("NORECURSIVE")}
	}
	s := &ListPermissions{Permissions: p.permissions()}
	if p.accept("ON") {
		s.On = new(p.resource())
	}
	s.Of, s.NoRecursive = p.ofRole(), p.accept("NORECURSIVE")
	return s
}

func (p *parser) ofRole() string {
	if p.accept("OF") {
		return p.roleName()
	}
	return ""
}
