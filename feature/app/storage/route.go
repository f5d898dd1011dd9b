package storage

import (
	"net/http"
	"strings"

	"datapunk/feature/app/api"
)

// route is an endpoint. Its prefix is followed by nothing, a bucket, or a bucket and a name.
type route struct {
	methods, prefix string
	operands        int
	operation       string // the value of storage.operation()
	serve           func(*request) error
	public          bool
}

// routes is searched in order, so a bucket named like a word of a prefix is reachable where the method differs.
var routes = []route{
	{"GET", "/bucket", 0, "storage.bucket.list", listBuckets, false},
	{"POST", "/bucket", 0, "storage.bucket.create", createBucket, false},
	{"GET", "/bucket", 1, "storage.bucket.get", getBucket, false},
	{"PUT", "/bucket", 1, "storage.bucket.update", updateBucket, false},
	{"DELETE", "/bucket", 1, "storage.bucket.delete", deleteBucket, false},
	{"POST", "/bucket", 2, "storage.bucket.empty", emptyBucket, false},

	{"GET HEAD", "/object/public", 2, "storage.object.get_public", download, true},
	{"GET HEAD", "/object/sign", 2, "storage.object.get_signed", downloadSigned, true},
	{"GET HEAD", "/object/authenticated", 2, "storage.object.get_authenticated", download, false},
	{"GET", "/object/info/public", 2, "storage.object.info_public", describeObject, true},
	{"GET", "/object/info/authenticated", 2, "object.get_authenticated_info", describeObject, false},
	{"GET", "/object/info", 2, "object.get_authenticated_info", describeObject, false},
	{"GET", "/object", 2, "storage.object.get_authenticated", download, false},
	{"HEAD", "/object", 2, "object.head_authenticated_info", download, false},

	{"POST", "/object/list", 1, "storage.object.list", listFolder, false},
	{"POST", "/object/list-v2", 1, "storage.object.list_v2", listPage, false},
	{"POST", "/object/move", 0, "storage.object.move", moveObject, false},
	{"POST", "/object/copy", 0, "storage.object.copy", copyObject, false},
	{"POST", "/object/sign", 1, "storage.object.sign_many", signDownloads, false},
	{"POST", "/object/sign", 2, "storage.object.sign", signDownload, false},
	{"POST", "/object/upload/sign", 2, "storage.object.sign_upload_url", signUpload, false},
	{"PUT", "/object/upload/sign", 2, "storage.object.upload_signed", uploadSigned, true},
	{"POST", "/object", 2, "storage.object.upload", uploadObject, false},
	{"PUT", "/object", 2, "storage.object.upload_update", uploadObject, false},
	{"DELETE", "/object", 1, "storage.object.delete_many", removeObjects, false},
	{"DELETE", "/object", 2, "storage.object.delete", removeObject, false},

	// The operand of these is the ID of an upload.
	{"OPTIONS", "/upload/resumable", 0, "storage.tus.options", describeTUS, true},
	{"POST", "/upload/resumable", 0, "storage.tus.upload.create", withTUS(createUpload), false},
	{"HEAD", "/upload/resumable", 1, "storage.tus.upload.get", withTUS(describeUpload), false},
	{"PATCH", "/upload/resumable", 1, "storage.tus.upload.part", withTUS(resumeUpload), false},
	{"DELETE", "/upload/resumable", 1, "storage.tus.upload.delete", withTUS(cancelUpload), false},
}

// unsupportedRoots are the parts of Supabase's protocol that are refused, with or without credentials.
var unsupportedRoots = map[string]string{
	"/render": "image transformation", "/s3": "the S3 protocol", "/iceberg": "an analytics bucket", "/vector": "a vector bucket",
	"/cdn": "a CDN", "/upload/resumable/sign": "a resumable upload to a signed URL",
}

func unsupportedFeature(path string) string {
	for root, feature := range unsupportedRoots {
		if strings.HasPrefix(path+"/", root+"/") {
			return feature
		}
	}
	return ""
}

func findRoute(method, path string) (found *route, bucket, name string) {
	for i, r := range routes {
		rest, matches := strings.CutPrefix(strings.TrimSuffix(path, "/")+"/", r.prefix+"/")
		if !matches || !strings.Contains(" "+r.methods+" ", " "+method+" ") || min(strings.Count(rest, "/"), 2) != r.operands {
			continue
		}
		bucket, name, _ = strings.Cut(strings.TrimSuffix(rest, "/"), "/")
		return &routes[i], bucket, name
	}
	return nil, "", ""
}

func isPublic(method, path string) bool {
	r, _, _ := findRoute(method, path)
	return r != nil && r.public || unsupportedFeature(path) != ""
}

func serve(w http.ResponseWriter, base *api.Request) error {
	if feature := unsupportedFeature(base.Path); feature != "" {
		return errUnsupported(feature)
	}
	route, bucket, name := findRoute(base.HTTP.Method, base.Path)
	if route == nil {
		return errNoRoute
	}
	r := &request{Request: base, w: w, ctx: base.HTTP.Context(), route: route, bucket: bucket, name: name, admin: findAdmin(base.Catalog), node: nodeOf(base.Host)}
	switch {
	case r.admin == 0:
		return api.NotPrepared("the schema storage, or a part of it,")
	case !validText(bucket):
		return errBucketName
	case route.operands == 2 && !validName(name):
		return errName(name)
	}
	return route.serve(r)
}
