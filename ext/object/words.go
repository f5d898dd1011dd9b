package object

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/mention"
)

// wordFilter spares DDL the parsing of texts that cannot name what it has changed. A nil filter passes all.
type wordFilter map[string]bool

func separatesWords(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '_' }

// changedWords returns a filter for the old names of the changed relations, routines and types.
func (ch *change) changedWords() wordFilter {
	const mayBeTruncated = 60 // bytes
	words := wordFilter{}
	for _, id := range ch.Changed {
		if !ch.matters(id) {
			continue
		}
		names := []string{mention.NameOf(ch.Before, id).Name}
		if after := ch.After.Relation(id.OID); after != nil && ch.start.Find(after.Lookup()) != nil { // see newName
			names = append(names, mention.NameOf(ch.Before, ch.start.Find(after.Lookup()).ID()).Name)
		}
		for _, name := range names {
			word := strings.ToLower(name)
			if id.Class == desc.ClassSchema || len(name) >= mayBeTruncated || strings.ContainsFunc(word, separatesWords) {
				return nil
			}
			words[word] = true
		}
	}
	return words
}

func (f wordFilter) passes(sql string) bool {
	sql = strings.ToLower(sql)
	for word := range strings.FieldsFuncSeq(sql, separatesWords) {
		if f[word] {
			return true
		}
	}
	return f == nil || strings.Contains(sql, `u&"`)
}
