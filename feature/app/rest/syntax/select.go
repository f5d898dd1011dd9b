package syntax

func (s *scanner) items(depth int) []Item {
	s.limit(depth, MaxDepth, "levels of embedding")
	return list(s, func() Item { return s.item(depth) })
}

func (s *scanner) item(depth int) (item Item) {
	if s.accept("*") {
		return Item{Star: true}
	}
	spread := s.accept("...")
	if item.Field = s.field(); item.Path == nil && !s.at("::") && s.accept(":") {
		item.Alias = item.Name
		item.Field = s.field()
	}
	switch {
	case item.Name == "count" && item.Path == nil && !spread && s.accept("()"):
		item.Name, item.Aggregate = "", "count"
	case item.Path == nil && (s.at("(") || s.at("!")):
		item.Embed = s.embed(item.Name, depth)
		item.Embed.Spread = spread
	case spread:
		s.fail(`"("`)
	default:
		item.Cast = s.cast()
		item.Aggregate = s.aggregate()
	}
	if item.Aggregate != "" {
		item.AggregateCast = s.cast()
	}
	return item
}

func (s *scanner) cast() string {
	if s.accept("::") {
		return s.name()
	}
	return ""
}

func (s *scanner) aggregate() string {
	if s.accept(".") {
		for _, name := range []string{"sum", "avg", "count", "max", "min"} {
			if s.accept(name + "()") {
				return name
			}
		}
		s.fail("sum(), avg(), count(), max() or min()")
	}
	return ""
}

func (s *scanner) embed(target string, depth int) *Embed {
	s.embeds++
	s.limit(s.embeds, MaxEmbeds, "embedded resources")
	e := &Embed{Target: target, Node: Node{Limit: NoLimit}}
	for s.accept("!") {
		if word := s.name(); word == "inner" || word == "left" {
			e.Inner = word == "inner"
		} else if e.Hint == "" {
			e.Hint = word
		}
	}
	if s.expect("("); !s.accept(")") {
		e.Select = s.items(depth + 1)
		s.expect(")")
	}
	return e
}

func (s *scanner) order() Order {
	o := Order{Field: s.field()}
	if o.Path == nil && s.accept("(") {
		o.Embed = o.Name
		o.Field = s.field()
		s.expect(")")
	}
	o.Descending = !s.accept(".asc") && s.accept(".desc")
	o.NullsFirst = s.accept(".nullsfirst")
	o.NullsLast = !o.NullsFirst && s.accept(".nullslast")
	return o
}
