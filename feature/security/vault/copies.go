package vault

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/ext"
	"datapunk/feature/internal/copies"
	"datapunk/internal/pgerr"
)

// checkCopies refuses to encrypt a column whose plaintext would stay in another relation. Its rows have been converted already.
func checkCopies(s ext.Session, c catalog.Snapshot, t *desc.Relation, column string) error {
	list := derived.Copies(c, t, column)
	for _, other := range t.Columns {
		if other.Generated && slices.Contains(token.Columns(other.Default), t.Number(column)) {
			list = append(list, derived.Copies(c, t, other.Name)...)
		}
	}
	for _, r := range list {
		remedy, err := plaintextIn(s, c, r, t)
		if err != nil {
			return err
		} else if remedy != "" {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot encrypt column \"%s\" because %s may have its plaintext", column, ext.QualifiedName(c, r)).
				WithHint("%s", remedy)
		}
	}
	return nil
}

// plaintextIn returns how to remove a table's plaintext from a copy, or "" if that has none. It brings incremental views up to date.
func plaintextIn(s ext.Session, c catalog.Snapshot, r, t *desc.Relation) (remedy string, err error) {
	if r.View == nil {
		rows := copies.ErrorRows{Table: r}
		_, possible, err := rows.Of(s, c, t)
		if err != nil {
			return "", err
		}
		if found, err := rows.Exist(s, possible); !found {
			return "", err
		}
		return "Retry or delete the rejected rows first.", nil
	}
	switch retained, err := copies.Retained(s, c, r); {
	case retained || err != nil:
		return "Resetting the view's parameter " + desc.KeepDroppedParameter + " discards what it has saved of dropped chunks.", err
	case r.View.Empty:
		return "", nil
	case r.Maintenance() == desc.Manual:
		return "Empty it with REFRESH MATERIALIZED VIEW ... WITH NO DATA, and refresh it afterwards.", nil
	}
	return "", s.As(r.Owner, func() error {
		_, err := s.Run(ext.Query{SQL: "SELECT pg_datapunk.catch_up($1::oid::regclass)", Args: []any{r.OID}})
		return err
	})
}
