package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// Applications compare the codes and messages with those of Supabase.
var (
	errNoRoute    = api.Errorf(http.StatusNotFound, "InvalidRequest", "Route not found")
	errNoBucket   = api.Errorf(http.StatusNotFound, "NoSuchBucket", "Bucket not found")
	errNoObject   = api.Errorf(http.StatusNotFound, "NoSuchKey", "Object not found")
	errNoContent  = api.Errorf(http.StatusNotFound, "NoSuchKey", "The object has a row, but its content was not uploaded to this database")
	errNoUpload   = api.Errorf(http.StatusNotFound, "NoSuchUpload", "Upload not found")
	errBucketName = api.Errorf(http.StatusBadRequest, "InvalidBucketName", "Bucket name invalid")
	errNotEmpty   = api.Errorf(http.StatusConflict, "ResourceNotEmpty", "The bucket you tried to delete is not empty")
	errTooLarge   = api.Errorf(http.StatusRequestEntityTooLarge, "EntityTooLarge", "The object exceeded the maximum allowed size")
	errSignature  = api.Errorf(http.StatusBadRequest, "InvalidSignature", "Invalid signature")
	errExpired    = api.Errorf(http.StatusBadRequest, "ExpiredToken", "The provided token has expired.")
	errSkipped    = api.Errorf(http.StatusForbidden, "AccessDenied", "A trigger has skipped the row")
	errOffset     = api.Errorf(http.StatusConflict, "ResourceLocked", "The upload is not at this offset")
)

// errorLabels has the member "error" of a response where it differs from the code.
var errorLabels = map[string]string{"NoSuchBucket": "Bucket not found", "NoSuchKey": "not_found", "AccessDenied": "Unauthorized",
	"KeyAlreadyExists": "Duplicate", "BucketAlreadyExists": "Duplicate", "EntityTooLarge": "Payload too large", "InvalidMimeType": "invalid_mime_type"}

var duplicateCodes = map[string]string{"bucketid_objname": "KeyAlreadyExists", "buckets_pkey": "BucketAlreadyExists", "bname": "BucketAlreadyExists"}

func errInvalid(format string, args ...any) error {
	return api.Errorf(http.StatusBadRequest, "InvalidRequest", format, args...)
}

func errName(name string) error {
	return api.Errorf(http.StatusBadRequest, "InvalidKey", "Invalid key: %.200s", name)
}

func errType(mimetype string) error {
	return api.Errorf(http.StatusUnsupportedMediaType, "InvalidMimeType", "mime type %.200s is not supported", mimetype)
}

func errUnsupported(feature string) error {
	return api.Errorf(http.StatusNotImplemented, "FeatureNotEnabled", "%s is not supported", feature)
}

// errBody describes a failure to read the request's body.
func errBody(err error) error {
	if e := api.ErrorOf(err, api.Identity{}); e.Code != string(pgerr.InternalError) {
		return err
	}
	return errInvalid("could not read the body: %v", err)
}

func writeError(w http.ResponseWriter, _ *http.Request, e *api.Error, cause error) {
	status, code, message := e.Status, e.Code, e.Message
	sqlError, _ := errors.AsType[*pgerr.Error](cause)
	switch {
	case code == string(pgerr.InsufficientPrivilege):
		status, code = http.StatusForbidden, "AccessDenied"
	case code == string(pgerr.UniqueViolation) && sqlError != nil && duplicateCodes[sqlError.Constraint] != "":
		code, message = duplicateCodes[sqlError.Constraint], "The resource already exists"
	case strings.HasPrefix(code, "PGRST3"):
		code = "InvalidJWT"
		w.Header().Set("WWW-Authenticate", "Bearer")
	case status == http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "1")
	}
	body := map[string]string{"statusCode": strconv.Itoa(status), "code": code, "error": cmp.Or(errorLabels[code], code), "message": message}
	if e.Hint != nil {
		body["hint"] = fmt.Sprint(e.Hint)
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}
