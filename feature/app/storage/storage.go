// Package storage keeps the files of applications, and serves them at /storage/v1 as the clients of Supabase expect.
//
// A file is a row of storage.objects, which users may write, and a row of storage.contents with its storage.chunks, which they may not.
//
// Invariants:
//
//	S1  Only contents.object_id leads from an object to bytes. Its foreign key detaches the content when the object is deleted.
//	S2  The chunks of a finished upload never change, so a download needs no snapshot.
//	S3  Chunks that no object has are attached again only by their own upload, so the sweep can delete them in many transactions.
//	S4  No session is held while a client sends or receives.
package storage

import (
	"embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

const (
	extension   = "datapunk_storage"
	adminRole   = "supabase_storage_admin"
	sizeSetting = "datapunk.storage_max_file_size"
)

//go:embed *.control datapunk_storage--*.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Start: start, Jobs: listJobs, Health: health, Metrics: metrics,
		Routes: api.Service{Name: "storage", Root: "/storage/v1", Serve: serve, Public: isPublic, WriteError: writeError}.Routes(),
		Kinds:  []ext.ObjectKind{{Name: "secret of file storage", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "datapunk_storage.secrets"}}},
		Settings: []ext.Setting{{Name: sizeSetting, Kind: "integer", Default: "5242880", Unit: "kB", Min: 1, Max: 1 << 30, Context: "sighup",
			About: "Sets the maximum size of a file that is uploaded to /storage/v1."}},
		Procedures: []ext.Procedure{
			{OID: 15801, Name: "sweep_storage", Run: sweepNow, Comment: "Frees the content of deleted files and interrupted uploads, in transactions of its own."},
			{OID: 15802, Name: "revoke_signed_urls", Run: revokeSignedURLs, Comment: "Replaces the key of the signed URLs of file storage, so that all become invalid."}}})
}
