package provider

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// object is a JSON object of Stripe's API. Its numbers are of type int64.
type object map[string]any

// add stores a new object. If id is "", it makes one up.
func (s *stripe) add(k *kind, id string) object {
	id = cmp.Or(id, newID(k.prefix))
	o := object{"id": id, "object": k.name, "created": time.Now().Unix(), "metadata": object{}}
	o.set(k.fields.withNulls(k.nulls))
	s.objects[id], s.things[id], s.created = o, s.subject, append(s.created, o)
	return o
}

// find returns nil if there is no object of a kind with the ID.
func (s *stripe) find(k *kind, id string) object {
	switch o := s.objects[id]; {
	case o == nil && k.seeded && id != "":
		return s.add(k, id)
	case o["object"] == k.name:
		if k == kindIntent || k == kindCharge {
			s.subject = cmp.Or(s.things[id], s.thing)
		}
		return o
	}
	return nil
}

func (o object) text(name string) string  { value, _ := o[name].(string); return value }
func (o object) number(name string) int64 { value, _ := o[name].(int64); return value }
func (o object) set(fields object)        { maps.Copy(o, fields) }

// withNulls returns a copy of an object in which the fields with some names, separated by spaces, are null.
func (o object) withNulls(names string) object {
	o = maps.Clone(o)
	for name := range strings.FieldsSeq(names) {
		o[name] = nil
	}
	return o
}

// take copies the metadata from a call, and those of the named parameters that are fields of the object.
func (o object) take(r *Request, names ...string) {
	for _, name := range names {
		if _, isField := o[name]; isField && r.params.Get(name) != "" {
			o[name] = r.params.Get(name)
		}
	}
	o["metadata"] = withParameters(o["metadata"], r, "metadata.")
}

// withParameters returns a copy of an object with the parameters whose names have a prefix. An empty value removes a
// field.
func withParameters(base any, r *Request, prefix string) object {
	o := object{}
	if base, ok := base.(object); ok {
		o.set(base)
	}
	for name := range r.params {
		if field, ok := strings.CutPrefix(name, prefix); ok && r.params.Get(name) == "" {
			delete(o, field)
		} else if ok {
			o[field] = r.params.Get(name)
		}
	}
	return o
}

// expand returns a copy of an object in which the ID at a path, such as latest_charge.customer, is replaced by the
// object that it names.
func (s *stripe) expand(o object, path string) object {
	field, rest, _ := strings.Cut(path, ".")
	o = maps.Clone(o)
	switch value := o[field].(type) {
	case string:
		if k := map[string]*kind{"customer": kindCustomer, "payment_method": kindMethod}[field]; k != nil {
			s.find(k, value)
		}
		if named := s.objects[value]; named != nil && field != "id" {
			o[field] = s.expand(named, rest)
		}
	case object:
		o[field] = s.expand(value, rest)
	case []object:
		expanded := slices.Clone(value)
		for i := range expanded {
			expanded[i] = s.expand(expanded[i], rest)
		}
		o[field] = expanded
	case nil:
		if field == "refunds" && o["object"] == kindCharge.name {
			refunds := newest(s.created, kindRefund, func(refund object) bool { return refund["charge"] == o["id"] })
			o[field] = object{"object": "list", "data": refunds, "has_more": false, "url": "/v1/refunds"}
		}
	}
	return o
}

// newest returns the objects of a kind that match, the newest first.
func newest(all []object, k *kind, matches func(object) bool) []object {
	found := []object{}
	for _, o := range slices.Backward(all) {
		if o["object"] == k.name && o["deleted"] == nil && matches(o) {
			found = append(found, o)
		}
	}
	return found
}

// listFilters are the parameters of a list that select by the field with the same name.
var listFilters = strings.Fields("charge collection_method customer email payment_intent status subscription type")

// listOptions matches the other parameters of a list that are simulated.
var listOptions = regexp.MustCompile(`^(limit|starting_after|price|created\.[gl]te?|expand(\..*)?)$`)

func list(k *kind) handler {
	return func(s *stripe, r *Request) *Reply {
		// Unknown filters are refused. If they were ignored, the list could have an object that Stripe would leave out.
		// The service might then skip a duplicate that it would create in production.
		for _, name := range slices.Sorted(maps.Keys(r.params)) {
			if !slices.Contains(listFilters, name) && !listOptions.MatchString(name) {
				return unmodeled(r, " with "+name)
			}
		}
		found := newest(s.created, k, func(o object) bool { return o.selectedBy(r) })
		return s.retrieve(r, page(r, "list", found, r.params.Get("starting_after")))
	}
}

// selectedBy reports whether an object passes the filters of a list.
func (o object) selectedBy(r *Request) bool {
	if o["object"] == kindSubscription.name && !o.subscriptionSelectedBy(r) {
		return false
	}
	differs := func(name string) bool {
		return r.params.Has(name) && o[name] != r.params.Get(name) && r.params.Get(name) != "all"
	}
	at := o.number("created")
	return !slices.ContainsFunc(listFilters, differs) &&
		at > r.integer("created.gt", at-1) && at >= r.integer("created.gte", at) &&
		at < r.integer("created.lt", at+1) && at <= r.integer("created.lte", at)
}

// page returns a part of a list, which begins after the object with an ID.
func page(r *Request, name string, all []object, after string) object {
	rest := all[slices.IndexFunc(all, func(o object) bool { return o["id"] == after })+1:]
	n := min(len(rest), int(max(1, r.integer("limit", 10))))
	return object{"object": name, "data": rest[:n], "has_more": n < len(rest), "url": r.URL.Path}
}

// searchClause matches a test for equality in Stripe's query language, such as metadata['order']:'7'.
var searchClause = regexp.MustCompile(`^(?:metadata\[['"](.+)['"]\]|(\w+)):['"]([^'"]*)['"]$`)

func search(k *kind) handler {
	return func(s *stripe, r *Request) *Reply {
		found := newest(s.created[:s.indexed], k, func(object) bool { return true })
		for clause := range strings.SplitSeq(r.params.Get("query"), " AND ") {
			match := searchClause.FindStringSubmatch(strings.TrimSpace(clause))
			if match == nil {
				return unmodeled(r, " with anything but tests for equality")
			}
			found = slices.DeleteFunc(found, func(o object) bool {
				if match[1] != "" {
					o = o["metadata"].(object)
				}
				return !strings.EqualFold(o.text(match[1]+match[2]), match[3])
			})
		}
		result := page(r, "search_result", found, r.params.Get("page"))
		if result["next_page"] = nil; result["has_more"] == true {
			shown := result["data"].([]object)
			result["next_page"] = shown[len(shown)-1]["id"]
		}
		return s.retrieve(r, result)
	}
}
