// Package featurestore is a feature store with the semantics and the HTTP routes of Feast. A feature view is an ordinary view with a
// security label, so the catalog takes care of its privileges, renames, dumps and lineage, and no value is ever copied.
package featurestore

import (
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/types"
)

func init() {
	texts, jsonb := types.BuiltinNamed("_text"), types.BuiltinNamed("jsonb")
	name := ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The new view, optionally with its schema."}
	references := ext.Parameter{Name: "features", Type: texts, Required: true, Comment: "References of the form view:feature or view:*."}
	fullNames := ext.Parameter{Name: "full_feature_names", Type: types.BoolType, Comment: "Name the results view__feature."}
	replace := ext.Parameter{Name: "or_replace", Type: types.BoolType, Comment: "Replace the view, as CREATE OR REPLACE VIEW does."}
	ext.Register(ext.Extension{
		Name:           "datapunk_feature",
		LabelProviders: []ext.LabelProvider{{Name: provider, Check: checkLabel}},
		Routes:         api.Service{Name: "feast", Root: "/feast", Serve: serve}.Routes(),
		BuiltinFunctions: []ext.BuiltinFunction{
			{OID: 15086, Name: "create_feature_view", Grantee: ext.Public, Returns: ext.Regclass, Impl: ext.CalendarFunction(createFeatureView),
				Comment: "Creates a feature view over a table or view.",
				Parameters: []ext.Parameter{name,
					{Name: "source", Type: ext.Regclass, Required: true, Comment: "The relation with the history of the features."},
					{Name: "entity", Type: types.Text, Required: true, Comment: "The columns that identify an entity, separated by commas."},
					{Name: "ts", Type: types.Text, Required: true, Comment: "The column with the event time."},
					{Name: "features", Type: texts, Comment: "The feature columns; by default all others."},
					{Name: "created", Type: types.Text, Comment: "The column whose highest value wins among rows of the same event time."},
					{Name: "ttl", Type: types.IntervalType, Comment: "How long a row is valid; by default forever."},
					replace}},
			{OID: 15087, Name: "create_training_view", Grantee: ext.Public, Returns: ext.Regclass, Impl: ext.Function(createTrainingView),
				Comment: "Creates a view that joins each row of a relation with the features that were valid at its time.",
				Parameters: []ext.Parameter{name,
					{Name: "spine", Type: ext.Regclass, Required: true, Comment: "The relation with entities, times and labels."},
					references,
					{Name: "ts", Type: types.Text, Comment: "The spine's time column; by default event_timestamp."},
					{Name: "keep", Type: texts, Comment: "The spine's columns in the result; by default all."},
					fullNames, replace}},
			{OID: 15088, Name: "get_online_features", Grantee: ext.Public, Returns: jsonb, Impl: ext.Function(getOnlineFeatures),
				Comment: "Returns the current features of an entity as an object.",
				Parameters: []ext.Parameter{references,
					{Name: "entity", Type: jsonb, Required: true, Comment: "An object with the values of the entity columns."},
					fullNames}},
		},
		Views: []ext.View{{OID: 15089, Name: "feature_views", Grantee: ext.Public, Rows: listViews, Comment: "The feature views of this database.",
			Columns: []ext.Column{
				{Name: "name", Type: ext.Regclass, Comment: "The view."},
				{Name: "entity", Type: texts, Comment: "The columns that identify an entity."},
				{Name: "ts", Type: types.Text, Comment: "The column with the event time."},
				{Name: "created", Type: types.Text, Comment: "The column that breaks ties."},
				{Name: "features", Type: texts, Comment: "The feature columns."},
				{Name: "ttl", Type: types.IntervalType, Comment: "How long a row is valid."},
			}}},
	})
}
